"""Local identity providers for tests: an OAuth issuer on loopback, and MIT's KDC."""

import base64
import http.server
import json
import os
import shutil
import socket
import ssl
import subprocess
import threading
import time
import urllib.parse

import toolchains
from leash import on_leash
from ottla import free_port

ISSUER, AUDIENCE, REALM = "https://issuer.example", "kafka", "OTTLA.TEST"
CLIENT_SECRET = "client secret/1"
# Algorithm: (curve, bytes of a coordinate).
CURVES = {"ES256": ("P-256", 32), "ES384": ("P-384", 48), "ES512": ("P-521", 66)}


def encode(data):
    data = data if isinstance(data, bytes) else json.dumps(data).encode()
    return base64.urlsafe_b64encode(data).rstrip(b"=").decode()


def openssl(*words, data=b""):
    return subprocess.run(["openssl", *words], input=data, capture_output=True, check=True).stdout


def claims_of(user, **changes):
    """A claim whose value is None is left out."""
    now = int(time.time())
    claims = {"sub": user, "iss": ISSUER, "aud": AUDIENCE, "iat": now - 5, "exp": now + 900}
    return {name: value for name, value in {**claims, **changes}.items() if value is not None}


def unsigned_token(user, **changes):
    return f"{encode({'alg': 'none'})}.{encode(claims_of(user, **changes))}."


class SigningKey:
    """A key pair for a JWS algorithm; an RSA key also signs with the other RS and PS ones."""

    def __init__(self, folder, key_id, algorithm="ES256", bits=2048):
        self.algorithm, self.path = algorithm, os.path.join(folder, key_id + ".signing")
        if algorithm in CURVES:
            curve, size = CURVES[algorithm]
            point = self.generate("EC", "-pkeyopt", "ec_paramgen_curve:" + curve)[-2 * size :]
            parts = {"x": encode(point[:size]), "y": encode(point[size:])}
            self.jwk = {"kty": "EC", "crv": curve, **parts}
        elif algorithm == "EdDSA":
            self.jwk = {"kty": "OKP", "crv": "Ed25519", "x": encode(self.generate("ED25519")[-32:])}
        else:
            public = self.generate("RSA", "-pkeyopt", f"rsa_keygen_bits:{bits}")
            self.jwk = {"kty": "RSA", "n": encode(public[-5 - bits // 8 : -5]), "e": "AQAB"}
        self.jwk |= {"kid": key_id, "use": "sig"}

    def generate(self, kind, *options):
        """Returns the public key in DER, which ends with its numbers."""
        openssl("genpkey", "-algorithm", kind, *options, "-out", self.path)
        return openssl("pkey", "-in", self.path, "-pubout", "-outform", "DER")

    def sign(self, text, algorithm):
        if algorithm == "EdDSA":
            with open(self.path + ".input", "wb") as out:
                out.write(text)
            return openssl("pkeyutl", "-sign", "-rawin", "-inkey", self.path, "-in", out.name)
        pss = ("-sigopt", "rsa_padding_mode:pss", "-sigopt", "rsa_pss_saltlen:digest")
        words = ("-sha" + algorithm[2:], "-sign", self.path, *(pss if algorithm[0] == "P" else ()))
        signature = openssl("dgst", *words, data=text)
        if algorithm not in CURVES:
            return signature
        numbers = signature[3 if signature[1] > 127 else 2 :]
        r, s = numbers[2 : 2 + numbers[1]], numbers[4 + numbers[1] :]
        size = CURVES[algorithm][1]
        return b"".join(int.from_bytes(n, "big").to_bytes(size, "big") for n in (r, s))

    def token(self, user, algorithm=None, header=None, **changes):
        algorithm = algorithm or self.algorithm
        header = {"alg": algorithm, "kid": self.jwk["kid"], **(header or {})}
        text = f"{encode(header)}.{encode(claims_of(user, **changes))}"
        return f"{text}.{encode(self.sign(text.encode(), algorithm))}"


class Issuer(http.server.ThreadingHTTPServer):
    """Serves /jwks, and /token for any client id with CLIENT_SECRET. `reply` replaces both.
    With `bearer`, a GET needs that token. Its discovery document has no usable sign-in."""

    def __init__(self, keys, identity=None):
        super().__init__(("127.0.0.1", free_port()), IssuerRequest)
        self.keys, self.reply, self.requests, self.bearer = keys, None, [], None
        self.url = f"http{'s' if identity else ''}://127.0.0.1:{self.server_port}"
        if identity is not None:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            context.load_cert_chain(identity.pem)
            self.socket = context.wrap_socket(self.socket, server_side=True)
        threading.Thread(target=self.serve_forever, daemon=True).start()

    def jwks(self):
        return json.dumps({"keys": [key.jwk for key in self.keys]})


class IssuerRequest(http.server.BaseHTTPRequestHandler):
    def respond(self, status, text, form=None):
        status, text = self.server.reply or (status, text)
        self.server.requests.append((self.path, form))
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text.encode())

    def do_GET(self):
        server = self.server
        document = {"issuer": ISSUER, "jwks_uri": server.url + "/jwks"}
        document["authorization_endpoint"] = "javascript:alert(1)"
        pages = {"/jwks": server.jwks(), "/.well-known/openid-configuration": json.dumps(document)}
        if server.bearer and self.headers["Authorization"] != "Bearer " + server.bearer:
            self.respond(403, "")
        else:
            self.respond(200 if self.path in pages else 404, pages.get(self.path, ""))

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"])).decode()
        form = dict(urllib.parse.parse_qsl(body))
        user, secret = base64.b64decode(self.headers["Authorization"][6:]).decode().split(":", 1)
        if secret == CLIENT_SECRET and form["grant_type"] == "client_credentials":
            self.respond(200, json.dumps({"access_token": self.server.keys[0].token(user)}), form)
        else:
            self.respond(401, '{"error": "invalid_client"}', form)

    def log_message(self, *_):
        pass


KRB5_CONF = """[libdefaults]
default_realm = {realm}
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
rdns = false
qualify_shortname = ""
udp_preference_limit = 1
[kdcdefaults]
kdc_listen = 127.0.0.1:{port}
kdc_tcp_listen = 127.0.0.1:{port}
[realms]
{realm} = {{
  kdc = 127.0.0.1:{port}
  database_name = {folder}/principals
  key_stash_file = {folder}/stash
}}
[logging]
kdc = FILE:{folder}/kdc.log
"""


class Kdc:
    """A realm in the folder. Programs that use it need `env`. It ends with this process."""

    def __init__(self, folder):
        self.folder, self.config = folder, os.path.join(folder, "krb5.conf")
        port = free_port()
        with open(self.config, "w") as out:
            out.write(KRB5_CONF.format(realm=REALM, port=port, folder=folder))
        self.env = {"KRB5_CONFIG": self.config, "KRB5RCACHEDIR": folder}
        self.run("kdb5_util", "create", "-s", "-P", "master")
        self.process = subprocess.Popen(
            [self.program("krb5kdc"), "-n"],
            env=self.own_env(),
            stderr=subprocess.DEVNULL,
            preexec_fn=on_leash(),
        )
        end = time.monotonic() + 30
        while not self.accepts(port):
            assert self.process.poll() is None and time.monotonic() < end, "the KDC did not start"
            time.sleep(0.02)

    @staticmethod
    def accepts(port):
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    @staticmethod
    def program(name):
        path = shutil.which(name, path="/usr/sbin:/usr/bin")
        if path is None:
            raise toolchains.missing(f"{name} is not installed")
        return path

    def own_env(self):
        return {**self.env, "KRB5_KDC_PROFILE": self.config}

    def run(self, name, *words):
        command = [self.program(name), *words]
        subprocess.run(command, env=self.own_env(), check=True, capture_output=True)

    def keytab(self, principal, name=None):
        """Creates the principal, or gives it a new key."""
        path = os.path.join(self.folder, (name or principal).replace("/", "_") + ".keytab")
        self.run("kadmin.local", "-q", f"addprinc -randkey +requires_preauth {principal}")
        self.run("kadmin.local", "-q", f"ktadd -k {path} {principal}")
        return path
