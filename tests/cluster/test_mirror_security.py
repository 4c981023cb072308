#!/usr/bin/env python3
"""A mirror's logins, secrets, rights and ACLs."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import acls
import cases
import metrics
from acls import ALTER, CLUSTER, CLUSTER_ACTION, GROUP, READ, TOPIC, acl
from client import Client, batch, wait_for
from deployment import GUEST, Deployment
from http_api import Api
from mirroring import SMALL, Mirror, commit
from ottla import Broker
from secured import MECHANISMS, PASSWORD, secured


def test_every_login_works_and_its_secrets_stay_hidden():
    source = secured()
    settings = acls.AUTHORIZER | metrics.listener()
    with Broker(settings, env=source.kdc.env) as target, Client(source.broker.port) as client:
        client.create_topic("open")
        mirror = Mirror(target)

        def connect(command, listener, *login, code=0, **more):
            words = ("--command-config", source.properties(listener, *login, **more))
            return mirror.run(command, "--from", source.server(listener), *words, code=code)

        assert "uthentication" in connect("create", "TLSLOGIN", "PLAIN", is_wrong=True, code=1)
        token_file = {"sasl.oauthbearer.token.endpoint.url": f"file:{target.own_dir}/token"}
        assert "from a file" in connect("alter", "LOGIN", "OAUTHBEARER", code=1, **token_file)
        no_login = {"sasl.jaas.config": None}
        assert "needs sasl.jaas" in connect("alter", "LOGIN", "PLAIN", code=1, **no_login)
        logins = [("TLSLOGIN", mechanism) for mechanism in MECHANISMS]
        for login in (*logins, ("MUTUAL", None, source.authority.issue("alice"))):
            connect("alter", *login)
            mirror.wait_end("open", 0, client.produce("open", 0, batch([b"v"]))[1] + 1)
        with source.expecting_renewal():
            connect("alter", "BRIEF", "PLAIN", **{"linger.ms": 5})
        target.restart()
        mirror.wait_end("open", 0, client.produce("open", 0, batch([b"v"]))[1] + 1)
        log = target.log_tail(10000)
        assert '"operation":"alter"' in log and "does not use the client setting linger.ms" in log
        with Client(target.port) as local:
            described = local.call("DescribeMirrors", 0)
        shown = (log, described, Api(target).get("/mirrors/m"), metrics.Scrape(target).text)
        assert PASSWORD not in str(shown)


def test_alter_on_the_cluster_is_the_only_right_needed():
    with Broker(SMALL | acls.AUTHORIZER) as source, Deployment(has_login=True) as target:
        theirs, ours = Client(source.port), target.connect()
        theirs.create_topic("t", 3)
        theirs.produce("t", 0, batch([b"v"]))
        commit(theirs, "g", "t", 1)
        copied = [acl("app", READ, TOPIC, "t"), acl("app", READ, GROUP, "g")]
        acls.grant(theirs, *copied, acl("other", CLUSTER_ACTION, CLUSTER))
        guest = Api(target[2], GUEST)
        definition = {"name": "m", "source": source.bootstrap, "acls": True}
        for call in (
            ("POST", "/mirrors", definition),
            ("GET", "/mirrors"),
            ("DELETE", "/mirrors/m"),
        ):
            assert guest.error(*call) == (403, "CLUSTER_AUTHORIZATION_FAILED")
        own = [acl(GUEST, ALTER, CLUSTER), acl("local", READ, TOPIC, "t")]
        acls.grant(ours, *own)
        acls.wait_acls(target[2], own)
        guest.post("/mirrors", **definition)
        acls.wait_acls(target[1], own + copied)
        acls.revoke(theirs, resourceTypeFilter=GROUP)
        guest.post("/mirrors/m/promote")
        wait_for("the promotion", lambda: guest.get("/mirrors/m")["state"] == "promoted")
        acls.wait_acls(target[1], own + copied[:1])
        assert target.api("GET", "/groups/g")["lag"] == 0


if __name__ == "__main__":
    cases.main("cluster", globals())
