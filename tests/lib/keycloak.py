"""A real Keycloak on loopback, with the realm that docs/reference/logins.md describes."""

import json
import os
import shutil
import signal
import subprocess
import tempfile
import urllib.parse
import urllib.request
from pathlib import Path

import toolchains
from client import wait_for
from cluster import children
from identity_providers import AUDIENCE
from jobs import log_path
from leash import on_leash
from ottla import free_port

VERSION = "26.7.3"
CLIENT, SECRET = "console", "a secret/with:signs"
PUBLIC_CLIENT = "plain"  # without a secret, and without the mapper of the audience
COMMAND_CLIENT = "cli"  # public, with the device grant
TOKEN_S = 20


def distribution():
    """Its first start builds it, so that is done once."""
    with toolchains.cached("keycloak-" + VERSION, []) as (folder, is_new):
        home = Path(folder, "keycloak-" + VERSION)
        if is_new:
            artifact = f"-Dartifact=org.keycloak:keycloak-quarkus-dist:{VERSION}:tar.gz"
            words = ["mvn", "-q", "-B", "dependency:copy", artifact, "-DoutputDirectory=" + folder]
            toolchains.run(words, cwd=folder)
            (archive,) = Path(folder).glob("*.tar.gz")
            toolchains.run(["tar", "-xzf", archive, "-C", folder])
            archive.unlink()
            toolchains.run([home / "bin/kc.sh", "build", "--db=dev-file"])
    return home


def mapper(kind, **config):
    config = {key.replace("_", "."): value for key, value in config.items()}
    return {"name": kind, "protocol": "openid-connect", "protocolMapper": kind, "config": config}


def realm(members):
    """`members` has the groups of each user, whose password is its name."""
    groups = mapper(
        "oidc-group-membership-mapper",
        claim_name="groups",
        full_path="true",
        access_token_claim="true",
        id_token_claim="true",
    )
    audience = mapper(
        "oidc-audience-mapper", included_custom_audience=AUDIENCE, access_token_claim="true"
    )
    common = {
        "redirectUris": ["http://127.0.0.1/*"],  # any port, because it is loopback
        "directAccessGrantsEnabled": True,
        "attributes": {"pkce.code.challenge.method": "S256"},
    }
    device = {
        "attributes": common["attributes"] | {"oauth2.device.authorization.grant.enabled": "true"}
    }
    device |= {"clientId": COMMAND_CLIENT, "publicClient": True}
    person = {"enabled": True, "firstName": "A", "lastName": "B", "realmRoles": ["offline_access"]}
    return {
        "realm": "main",
        "enabled": True,
        "accessTokenLifespan": TOKEN_S,
        "revokeRefreshToken": True,
        "groups": [{"name": name[1:]} for name in sorted(set().union(*members.values()))],
        "users": [
            person
            | {"username": name, "email": name + "@example.com", "groups": list(own)}
            | {"credentials": [{"type": "password", "value": name}]}
            for name, own in members.items()
        ],
        "clients": [
            common | {"clientId": CLIENT, "secret": SECRET, "protocolMappers": [groups, audience]},
            common | {"clientId": PUBLIC_CLIENT, "publicClient": True, "protocolMappers": [groups]},
            common | device | {"protocolMappers": [groups, audience]},
        ],
    }


class Keycloak:
    def __init__(self, members):
        self.scratch = tempfile.TemporaryDirectory(
            prefix="ottla-keycloak-", ignore_cleanup_errors=True
        )
        self.home = shutil.copytree(distribution(), Path(self.scratch.name, "home"))
        Path(self.home, "data/import").mkdir(parents=True)
        Path(self.home, "data/import/main-realm.json").write_text(json.dumps(realm(members)))
        port = free_port()
        self.origin = f"http://127.0.0.1:{port}"
        self.issuer = self.origin + "/realms/main"
        options = ["--optimized", "--import-realm", "--cache=local", "--hostname=" + self.origin]
        options += ["--http-enabled=true", "--http-host=127.0.0.1", f"--http-port={port}"]
        env = {"KC_BOOTSTRAP_ADMIN_USERNAME": "root", "KC_BOOTSTRAP_ADMIN_PASSWORD": "root"}
        env["JAVA_OPTS_APPEND"] = "-XX:TieredStopAtLevel=1"
        java = Path(self.home, "java")  # kc.sh starts it as a child, which must end with it
        java.write_text('#!/bin/sh\nexec setpriv --pdeathsig KILL java "$@"\n')
        java.chmod(0o755)
        env["JAVA"] = str(java)
        with open(log_path("console", "keycloak"), "w") as log:
            self.process = subprocess.Popen(
                [self.home / "bin/kc.sh", "start", *options],
                env=os.environ | env,
                stdout=log,
                stderr=log,
                preexec_fn=on_leash(),
            )
        wait_for("Keycloak", self.is_up, 400, 0.5)

    def is_up(self):
        assert self.process.poll() is None, "Keycloak has ended"
        try:
            return self.token_of("master", "admin-cli", "root")
        except OSError:
            return False

    def send(self, method, path, data, headers):
        request = urllib.request.Request(self.origin + path, data, headers, method=method)
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open(request, timeout=120) as response:
            return json.loads(response.read() or "null")

    def token_of(self, name, client, user, **more):
        form = {"grant_type": "password", "client_id": client, "username": user, "password": user}
        path = f"/realms/{name}/protocol/openid-connect/token"
        data = urllib.parse.urlencode(form | more).encode()
        return self.send("POST", path, data, {})["access_token"]

    def token(self, user):
        return self.token_of("main", CLIENT, user, client_secret=SECRET)

    def admin(self, method, path, body=None):
        headers = {"Authorization": "Bearer " + self.token_of("master", "admin-cli", "root")}
        headers["Content-Type"] = "application/json"
        data = None if body is None else json.dumps(body).encode()
        return self.send(method, "/admin/realms/main" + path, data, headers)

    def user_path(self, user):
        return "/users/" + self.admin("GET", "/users?exact=true&username=" + user)[0]["id"]

    def remove_member(self, user, group):
        group_id = self.admin("GET", "/group-by-path" + group)["id"]
        self.admin("DELETE", f"{self.user_path(user)}/groups/{group_id}")

    def rotate_key(self):
        key = {"providerId": "rsa-generated", "providerType": "org.keycloak.keys.KeyProvider"}
        self.admin("POST", "/components", key | {"name": "next", "config": {"priority": ["200"]}})

    def pause(self):
        (java,) = children(self.process.pid)
        os.kill(java, signal.SIGSTOP)

    def kill(self):
        self.process.kill()
        self.process.wait()
        self.scratch.cleanup()
