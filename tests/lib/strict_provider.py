"""An OpenID Connect provider that rejects what the specifications and large providers forbid.

It signs in one person without a page. A token request must have exactly one client credential,
PKCE is required, a code or refresh token works once, and the device flow has a pending state.
Like Auth0, it gives an opaque token without `audience`. Like Google, it gives a refresh token only
for `access_type=offline`.

Its `habit` may be one more provider's rule:
- "entra": a refresh must repeat the application's own scope.
- "narrow": it grants only `openid`, and a refresh may ask for no more.
- "dex": the device endpoint reads the client only from the form, and checks it at the confirmation.
"""

import base64
import hashlib
import http.server
import json
import secrets
import threading
import time
import urllib.parse

from identity_providers import AUDIENCE, encode
from ottla import free_port

PUBLIC, CONFIDENTIAL, SECRET = "cli", "console", "a secret/with:signs"
PARAMETERS = f"audience={AUDIENCE},access_type=offline"
DEVICE_GRANT = "urn:ietf:params:oauth:grant-type:device_code"


class RejectedError(Exception):
    pass


def require(condition, error, description):
    if not condition:
        raise RejectedError({"error": error, "error_description": description})


def fields(text):
    pairs = urllib.parse.parse_qsl(text, strict_parsing=bool(text))
    require(len(pairs) == len(dict(pairs)), "invalid_request", "A parameter is repeated.")
    return dict(pairs)


class StrictProvider(http.server.ThreadingHTTPServer):
    def __init__(self, key, lifetime_s=900):
        super().__init__(("127.0.0.1", free_port()), Request)
        self.url = f"http://127.0.0.1:{self.server_port}"
        self.key, self.lifetime_s = key, lifetime_s
        self.grants = {}  # the request behind each code and refresh token that is still valid
        self.refreshes = 0
        self.habit = None
        self.lock = threading.Lock()
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def document(self):
        paths = {"jwks_uri": "/jwks", "authorization_endpoint": "/authorize"}
        paths |= {"token_endpoint": "/token", "device_authorization_endpoint": "/device"}
        return {"issuer": self.url} | {name: self.url + path for name, path in paths.items()}

    def grant(self, request):
        code = secrets.token_urlsafe()
        self.grants[code] = request
        return code

    def begin(self, request):
        require(request.get("code_challenge_method") == "S256", "invalid_request", "PKCE lacks.")
        require("openid" in request["scope"].split(), "invalid_scope", "No openid.")
        return self.grant(request)

    def tokens(self, request, user="ann"):
        now = int(time.time())
        times = {"iss": self.url, "iat": now, "exp": now + self.lifetime_s}
        access = self.key.token(user, **times, groups=["staff"])
        result = {"access_token": access if request.get("audience") == AUDIENCE else "opaque"}
        own = {"aud": request["client_id"], "nonce": request.get("nonce")}
        result["id_token"] = self.key.token(user, **times, **own)
        if request.get("access_type") == "offline":
            result["refresh_token"] = self.grant(request)
        return result

    def check_scopes(self, request, scopes):
        if self.habit == "entra":
            own = {one for one in request["scope"].split() if one.startswith("api://")}
            require(own <= set(scopes), "invalid_request", "AADSTS90009")
        if self.habit == "narrow":
            require(set(scopes) <= {"openid"}, "invalid_scope", "It was not granted.")

    def redeem(self, client, form):
        kind = form["grant_type"]
        if kind == "client_credentials":
            return self.tokens(form | {"client_id": client}, "application")
        code = form[{"authorization_code": "code", DEVICE_GRANT: "device_code"}.get(kind, kind)]
        request = self.grants.get(code, {})
        require(request.get("client_id") == client, "invalid_grant", "The grant is not valid.")
        require(not request.pop("is_pending", False), "authorization_pending", "Not confirmed.")
        if kind == "refresh_token":
            self.check_scopes(request, form.get("scope", "").split())
        del self.grants[code]
        if kind == "refresh_token":
            self.refreshes += 1
            return self.tokens(request)
        challenge = encode(hashlib.sha256(form["code_verifier"].encode()).digest())
        require(challenge == request["code_challenge"], "invalid_grant", "Another verifier.")
        is_same = form.get("redirect_uri") == request.get("redirect_uri")
        require(is_same, "invalid_grant", "Another redirect.")
        return self.tokens(request)


class Request(http.server.BaseHTTPRequestHandler):
    def respond(self, status, body, **headers):
        data = json.dumps(body).encode()
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(data)}).items():
            self.send_header(name, str(value))
        self.end_headers()
        self.wfile.write(data)

    def do_GET(self):
        path, _, query = self.path.partition("?")
        if path == "/authorize":
            request = fields(query)
            back = {"code": self.server.begin(request), "state": request["state"]}
            self.respond(
                302, {}, Location=f"{request['redirect_uri']}?{urllib.parse.urlencode(back)}"
            )
        elif path == "/jwks":
            self.respond(200, {"keys": [self.server.key.jwk]})
        else:
            self.respond(200, self.server.document())

    def client(self, form):
        basic = self.headers["Authorization"]
        is_single = (basic is None) == ("client_id" in form)
        require(is_single, "invalid_request", "Cannot supply multiple client credentials.")
        if self.server.habit == "dex" and self.path == "/device":
            return form.get("client_id") if form.get("client_secret") == SECRET else None
        if basic is None:
            require(form["client_id"] == PUBLIC, "invalid_client", "The client needs its secret.")
            return PUBLIC
        login = [urllib.parse.unquote(one) for one in base64.b64decode(basic[6:]).split(b":", 1)]
        require(login == [CONFIDENTIAL, SECRET], "invalid_client", "The secret is wrong.")
        return CONFIDENTIAL

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        try:
            form = fields(body)
            client = self.client(form)
            with self.server.lock:
                if self.path == "/device":
                    code = self.server.begin(form | {"client_id": client, "is_pending": True})
                    result = {"device_code": code, "user_code": "ABCD-EFGH", "interval": 1}
                    result["verification_uri"] = self.server.url + "/activate"
                else:
                    result = self.server.redeem(client, form)
            self.respond(200, result)
        except RejectedError as error:
            self.respond(400, error.args[0])

    def log_message(self, *_):
        pass
