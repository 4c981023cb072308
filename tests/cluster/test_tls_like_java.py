#!/usr/bin/env python3
"""Ottla decides on stores, chains, host names, keys and suites as Kafka's SslFactory does."""

import os
import sys
from unittest import mock

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
from tls_workshop import AUTHORITY, NO_IDS, REJECTED, SECRET, store, trust, workshop

TAGS = {"*": "slow"}

REQUIRED = {"ssl.client.auth": "required"}
REQUESTED = {"ssl.client.auth": "requested"}
TLS_1_2 = {"ssl.enabled.protocols": "TLSv1.2"}
NO_HOST_CHECK = {"ssl.endpoint.identification.algorithm": ""}
LEAF = "basicConstraints=CA:FALSE"
EXPLICIT_CURVE = "ec -pkeyopt ec_paramgen_curve:P-256 -pkeyopt ec_param_enc:explicit"
PROXY = "proxyCertInfo=language:id-ppl-inheritAll"
LEGACY = "-provider legacy -provider default"
MUTUAL = "CN=localhost to CN=localhost"
ALICE = "CN=alice to CN=localhost"
ANONYMOUS = "ANONYMOUS to CN=localhost"


def prepare(shop):
    """An authority, a server and a client; returns the settings of the last two."""
    shop.issue("ca", extensions=AUTHORITY)
    server = shop.pem(shop.issue("localhost", "ca")) | shop.trusting("ca") | REQUIRED
    return server, shop.pem(shop.issue("alice", "ca")) | shop.trusting("ca")


def mutual(shop, name, settings):
    """Both sides have the same stores, as the nodes of a cluster often do."""
    shop.check(name, settings | REQUIRED, settings, MUTUAL)


def faulty(shop, name, settings, ottla=None):
    """Java cannot use the settings on either side; `ottla` is its outcome if that differs."""
    good = shop.pem("localhost") | shop.trusting("ca")
    shop.check(name + ", server", settings | REQUIRED, good, REJECTED, listener=ottla)
    shop.check(name + ", client", good | REQUIRED, settings, REJECTED, tool=ottla)


def leaf(shop, by, *chain, **how):
    return shop.pem(shop.issue("leaf", by, **{"subject": "/CN=localhost", **how}), *chain)


def keytool_store(shop, kind, algorithm, key_password=SECRET):
    """The steps of Kafka's documentation."""
    path = f"{kind}-{algorithm.split()[0]}-{shop.count}.store"
    own = f"-keystore {path} -storetype {kind} -alias localhost -keypass {key_password}"
    shop.keytool(f"-genkeypair {own} -keyalg {algorithm} -dname CN=localhost")
    shop.keytool(f"-certreq {own} -file request")
    shop.openssl("x509 -req -CA ca.crt -CAkey ca.key -in request -out signed -CAcreateserial")
    shop.keytool(f"-importcert -keystore {path} -storetype {kind} -alias CARoot -file ca.crt")
    shop.keytool(f"-importcert {own} -file signed")
    return store(path, kind, key_password=key_password)


def merged(shop, kind, **identities):
    """A store with a key for each alias."""
    path = f"merged-{shop.count}.{kind}"
    for alias, name in identities.items():
        shop.pkcs12(name, options=f"-name {alias}")
        source = f"-srckeystore {name}.p12 -srcstorepass {SECRET}"
        shop.keytool(f"-importkeystore {source} -destkeystore {path} -deststoretype {kind}")
    return store(path, kind)


def encrypted(shop, options):
    shop.openssl(f"pkcs8 -topk8 -in localhost.key -passout pass:sesame -out secret {options}")
    path = shop.write("secret.pem", shop.read("secret", "localhost.crt"))
    return store(path, "PEM", key_password="sesame") | shop.trusting("ca")


def host_case(shop, names, host, is_covered, subject="/CN=other", **differences):
    server = leaf(shop, "ca", subject=subject, extensions=names and "subjectAltName=" + names)
    outcome = "ANONYMOUS to " + ",".join(reversed(subject.split("/")[1:]))
    differences = {side: outcome for side in differences}
    java = outcome if is_covered else REJECTED
    shop.check(f"{names} {subject} {host}", server, shop.trusting("ca"), java, host, **differences)


def test_one_case_of_each_kind():
    with workshop() as shop:
        server, client = prepare(shop)
        anchors = shop.trusting("ca")
        mutual(shop, "JCEKS", keytool_store(shop, "JCEKS", "EC", "key-secret") | anchors)
        mutual(shop, "RC4", encrypted(shop, f"-v1 PBE-SHA1-RC4-128 {LEGACY}"))
        mutual(shop, "weak", leaf(shop, "ca", key="rsa:1024", options="-sha1") | anchors)
        tiny = leaf(shop, "ca", key="rsa:768") | anchors
        shop.check("tiny key", server, tiny, REJECTED)
        shop.issue("twin", subject="/CN=localhost", extensions=AUTHORITY)
        mutual(shop, "one subject", leaf(shop, "twin", extensions=NO_IDS) | shop.trusting("twin"))
        shop.pkcs12("localhost", "ca")
        shop.check("key entry", server | trust("localhost.p12", "PKCS12"), client, REJECTED)
        shop.issue("bob", "twin")
        shop.check("choice", server, merged(shop, "JKS", a="bob", b="alice") | anchors, ALICE)
        suites = "SSL_RSA_WITH_3DES_EDE_CBC_SHA,TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256"
        mutual(shop, "suites", server | {"ssl.cipher.suites": suites})
        host_case(shop, "DNS:*.headless", "kafka-0.headless", True)
    return f"{shop.count} cases"


def test_java_stores():
    with workshop() as shop:
        server, client = prepare(shop)
        anchors = shop.trusting("ca")
        for kind in ("JKS", "JCEKS", "PKCS12"):
            own = keytool_store(shop, kind, "RSA", SECRET if kind == "PKCS12" else "key-secret")
            path = own["ssl.keystore.location"]
            shop.keytool(f"-importcert -keystore trust.{kind} -storetype {kind} -file ca.crt")
            mutual(shop, kind, own | trust(f"trust.{kind}", kind))
            mutual(shop, kind + " as both stores", own | trust(path, kind))
            faulty(shop, "wrong password", own | anchors | store(path, kind, "wrong"))
            faulty(shop, "wrong trust password", own | trust(path, kind, "wrong"))
            unprotected = trust(f"trust.{kind}", kind, None)
            expect = faulty if kind == "PKCS12" else mutual
            expect(shop, kind + " without a password", own | unprotected)
            unneeded = server | unprotected | {"ssl.client.auth": "none"}
            shop.check(kind + " that is not needed", unneeded, anchors, ANONYMOUS)
            keyless = store(f"trust.{kind}", kind) | anchors
            shop.check("a client without a key", server | REQUESTED, keyless, ANONYMOUS)
            other = {"ssl.keystore.type": "PKCS12" if kind == "JKS" else "JKS"}
            if kind == "JCEKS":
                faulty(shop, "another type", own | anchors | other, MUTUAL)
            else:
                mutual(shop, "another type", own | anchors | other)
            ours = MUTUAL if kind == "PKCS12" else None
            wrong = own | anchors | {"ssl.key.password": "wrong"}
            faulty(shop, "wrong key password", wrong, ours)
            if kind != "JKS":
                words = f"-keystore {path} -storetype {kind} -keypass {own['ssl.key.password']}"
                for alias in ("a", "z"):
                    shop.keytool(f"-genseckey {words} -alias {alias} -keyalg AES -keysize 128")
                mutual(shop, kind + " with secret keys", own | trust(path, kind))
            with open(shop.folder / path, "ab") as file:
                file.write(b"\n")
            mutual(shop, kind + " with a line end", own | anchors)
            shop.keytool(f"-delete -keystore trust.{kind} -storetype {kind} -alias mykey")
            empty = server | trust(f"trust.{kind}", kind)
            shop.check("empty, required", empty, client, REJECTED)
            shop.check("empty, requested", empty | REQUESTED, anchors, ANONYMOUS)
        shop.keytool("-importcert -keystore jks -storetype JKS -file ca.crt")
        mutual(shop, "JKS read as JCEKS", server | trust("jks", "JCEKS"))
    return f"{shop.count} cases"


def test_openssl_stores():
    with workshop() as shop:
        server, client = prepare(shop)
        anchors = shop.trusting("ca")
        for options in (
            "",
            "-legacy",
            "-legacy -descert",
            "-legacy -keypbe PBE-SHA1-RC4-128 -certpbe PBE-SHA1-RC4-40",
            "-legacy -keypbe PBE-SHA1-RC2-128 -certpbe PBE-SHA1-RC2-128",
            "-keypbe AES-128-CBC -certpbe AES-128-CBC -macalg sha512",
            "-certpbe NONE -name Broker",
            "-nomac",
            "-noiter -nomaciter",
        ):
            mutual(shop, options, shop.pkcs12("localhost", "ca", options=options) | anchors)
        mutual(shop, "no password", shop.pkcs12("localhost", password="") | anchors)
        plain = shop.pkcs12("localhost", options="-keypbe NONE")
        faulty(shop, "a plain key", plain | anchors, MUTUAL)
        shop.openssl(f"pkcs12 -export -nokeys -in ca.crt -out ca.p12 -passout pass:{SECRET}")
        faulty(shop, "unmarked certificates", server | trust("ca.p12", "PKCS12"), MUTUAL)
        for scheme in ("SHA1-3DES", "SHA1-RC4-128", "SHA1-RC4-40", "SHA1-RC2-40", "MD5-DES"):
            settings = encrypted(shop, f"-v1 PBE-{scheme} {LEGACY}")
            mutual(shop, scheme, settings)
            faulty(shop, scheme + ", wrong", settings | {"ssl.key.password": "wrong"})
        faulty(shop, "PBES2", encrypted(shop, "-v2 aes-256-cbc"), MUTUAL)
        for cipher in ("des3", "aes128", "aes256"):
            shop.openssl(f"ec -in localhost.key -{cipher} -passout pass:sesame -out old")
            old = store(shop.write("old.pem", shop.read("old", "localhost.crt")), "PEM")
            faulty(shop, cipher, old | anchors | {"ssl.key.password": "sesame"}, MUTUAL)
            faulty(shop, cipher, old | anchors | {"ssl.key.password": "wrong"})
        shop.pkcs12("localhost", "ca")
        shop.openssl(f"pkcs12 -in localhost.p12 -nodes -passin pass:{SECRET} -out bags.pem")
        mutual(shop, "bag attributes", store("bags.pem", "PEM") | anchors)
        text = shop.read("localhost.key", "localhost.crt")
        for name, changed in (
            ("four dashes", text.replace("-----", "----")),
            ("an old label", text.replace(" CERTIFICATE", " X509 CERTIFICATE")),
            ("a header", text.replace("N CERTIFICATE-----\n", "N CERTIFICATE-----\nA: b\n")),
            ("Windows", text.replace("\n", "\r\n")),
        ):
            mutual(shop, name, store(shop.write("changed.pem", changed), "PEM") | anchors)
        inline = {
            "ssl.keystore.type": "PEM",
            "ssl.truststore.type": "PEM",
            "ssl.keystore.key": shop.read("localhost.key").replace("\n", " "),
            "ssl.keystore.certificate.chain": shop.read("localhost.crt", "ca.crt"),
            "ssl.truststore.certificates": shop.read("ca.crt"),
        }
        mutual(shop, "text", inline)
        shop.check("no key", shop.trusting("ca"), client, REJECTED)
    return f"{shop.count} cases"


def test_strength():
    with workshop() as shop:
        server, _ = prepare(shop)
        anchors = shop.trusting("ca")
        for key in (
            "rsa:1024",
            "rsa:3072",
            "ec -pkeyopt ec_paramgen_curve:P-384",
            "ed25519",
            "pss",
        ):
            leaf(shop, "ca", key=key)
            mutual(shop, key, shop.pkcs12("leaf") | anchors)
            mutual(shop, key + ", TLS 1.2", shop.pkcs12("leaf") | anchors | TLS_1_2)
        for key, root_digest, digest, java in (
            ("rsa:2048", "sha1", "sha1", MUTUAL),
            ("rsa:1024", "sha256", "sha256", MUTUAL),
            ("rsa:2048", "md5", "sha256", MUTUAL),
            ("rsa:2048", "sha256", "sha256 -sigopt rsa_padding_mode:pss", MUTUAL),
            ("rsa:2048", "sha256", "md5", REJECTED),
            ("rsa:768", "sha256", "sha256", REJECTED),
        ):
            shop.issue("root", extensions=AUTHORITY, key=key, options="-" + root_digest)
            own = leaf(shop, "root", "root", options="-" + digest) | shop.trusting("root", "ca")
            name = f"{key} root with {root_digest}, signing with {digest}"
            shop.check(name + ", client", server | shop.trusting("root"), own, java)
            shop.check(name + ", server", own, own, ANONYMOUS if java == MUTUAL else java)
        own = leaf(shop, "ca", options="-sha224") | anchors
        mutual(shop, "SHA-224", own | TLS_1_2)
        shop.check("SHA-224, TLS 1.3", server, own, None, listener=MUTUAL, tool=REJECTED)
        for key in ("rsa:512", "rsa:1000"):
            own = leaf(shop, "ca", key=key) | anchors
            shop.check(key + " client", server | TLS_1_2, own, REJECTED)
            shop.check(key + " server", own | TLS_1_2, anchors, REJECTED)
    return f"{shop.count} cases"


def test_dsa_and_diffie_hellman():
    with workshop() as shop:
        shop.require_suite("TLS_DHE_DSS_WITH_AES_128_GCM_SHA256")
        server, _ = prepare(shop)
        anchors = shop.trusting("ca")
        for size in (1024, 2048):
            own = keytool_store(shop, "JKS", f"DSA -keysize {size}") | anchors
            mutual(shop, f"DSA {size}", own | TLS_1_2)
            shop.check("DSA client", server, own | {"ssl.protocol": "TLSv1.2"}, MUTUAL)
            shop.check("DSA client, TLS 1.3", server, own, REJECTED)
            shop.check("DSA server, TLS 1.3", own, anchors, REJECTED, listener=ANONYMOUS)
        shop.openssl("dsaparam -out dsa.parameters 2048")
        shop.issue("root", extensions=AUTHORITY, key="dsa:dsa.parameters")
        mutual(shop, "a DSA root", leaf(shop, "root") | shop.trusting("root") | TLS_1_2)
        suite = {"ssl.cipher.suites": "TLS_DHE_RSA_WITH_AES_256_CBC_SHA256"}
        mutual(shop, "DHE", leaf(shop, "ca", key="rsa:2048") | anchors | suite)
    return f"{shop.count} cases"


def both_sides(shop, name, own, anchors, is_accepted):
    """The chain is a client's and then a server's; the other side is faultless."""
    server = shop.pem("localhost") | anchors | REQUIRED
    java = MUTUAL if is_accepted else REJECTED
    shop.check(name + ", client", server, own | shop.trusting("ca"), java)
    shop.check(name + ", server", own, anchors, ANONYMOUS if is_accepted else REJECTED)


# OpenSSL 3.0 leaks the policy constraints of a certificate without policies.
@mock.patch.dict(os.environ, LSAN_OPTIONS="detect_leaks=0")
def test_authorities():
    policy = AUTHORITY + "\npolicyConstraints=requireExplicitPolicy:0"
    with workshop() as shop:
        prepare(shop)
        for extensions, options, as_root, as_intermediate in (
            (AUTHORITY, "", True, True),
            ("", "", True, False),
            (LEAF, "", False, False),
            ("subjectKeyIdentifier=hash", "", False, False),
            ("keyUsage=keyCertSign", "", False, False),
            (AUTHORITY + "\nkeyUsage=digitalSignature", "", False, False),
            (AUTHORITY + "\nextendedKeyUsage=codeSigning", "", True, True),
            (AUTHORITY + "\n1.2.3.4=critical,ASN1:NULL", "", True, False),
            (AUTHORITY + "\nnameConstraints=permitted;DNS:localhost", "", True, True),
            (AUTHORITY + "\nnameConstraints=permitted;DNS:example.org", "", True, False),
            (AUTHORITY + "\nnameConstraints=excluded;DNS:localhost", "", True, False),
            (policy, "", True, False),
            (AUTHORITY, "-days -1", True, False),
        ):
            name = f"{extensions!r} {options}"
            shop.issue("root", extensions=extensions, options=options)
            both_sides(shop, "root " + name, leaf(shop, "root"), shop.trusting("root"), as_root)
            shop.issue("middle", "ca", extensions=extensions, options=options)
            own = leaf(shop, "middle", "middle")
            both_sides(shop, "intermediate " + name, own, shop.trusting("ca"), as_intermediate)
        shop.issue("middle", "ca", extensions=policy + "\ncertificatePolicies=1.2.3")
        own = leaf(shop, "middle", "middle", extensions="certificatePolicies=1.2.3")
        both_sides(shop, "a required policy", own, shop.trusting("ca"), True)
        shop.issue("short", "ca", extensions=AUTHORITY + ",pathlen:0")
        shop.issue("middle", "short", extensions=AUTHORITY)
        own = leaf(shop, "middle", "middle", "short")
        both_sides(shop, "too long", own, shop.trusting("ca"), False)
        both_sides(shop, "too long for the anchor", own, shop.trusting("short"), True)
    return f"{shop.count} cases"


def test_chains():
    with workshop() as shop:
        server, client = prepare(shop)
        anchors = shop.trusting("ca")
        shop.issue("upper", "ca", extensions=AUTHORITY)
        shop.issue("lower", "upper", extensions=AUTHORITY)
        own = leaf(shop, "lower", "lower", "upper", "ca")
        for name in ("ca", "upper", "lower"):
            both_sides(shop, "trusting " + name, own, shop.trusting(name), True)
        both_sides(shop, "trusting another leaf", own, shop.trusting("alice"), False)
        shop.check("trusting the server", own, shop.trusting("leaf"), ANONYMOUS)
        pinning = server | shop.trusting("leaf")
        shop.check("trusting the client", pinning, own | anchors, REJECTED, tool=MUTUAL)
        mutual(shop, "unordered", shop.pkcs12("leaf", "ca", "alice", "upper", "lower") | anchors)
        unordered = shop.pem("leaf", "upper", "lower") | anchors
        faulty(shop, "unordered PEM", unordered, MUTUAL)
        both_sides(shop, "a gap", shop.pem("leaf", "lower"), anchors, False)
        both_sides(shop, "a filled gap", shop.pem("leaf"), shop.trusting("ca", "lower"), True)
        both_sides(shop, "signed by a leaf", leaf(shop, "alice", "alice"), anchors, False)
        both_sides(shop, "expired", leaf(shop, "ca", options="-days -1"), anchors, False)
        for extensions in ("", LEAF, NO_IDS + "\n" + LEAF):
            for options in ("-days 2", "-days -1"):
                own = leaf(shop, None, extensions=extensions, options=options)
                mutual(shop, f"self-signed {extensions!r} {options}", own | shop.trusting("leaf"))
        shop.issue("twin", subject="/CN=ca", extensions=AUTHORITY)
        own = leaf(shop, "twin")
        both_sides(shop, "a namesake of the root", own, anchors, False)
        both_sides(shop, "with its own root", shop.pem("leaf", "twin"), anchors, False)
        for order in (("ca", "twin"), ("twin", "ca")):
            both_sides(shop, f"roots {order}", own, shop.trusting(*order), True)
        same = {"subject": "/CN=localhost", "extensions": f"{AUTHORITY}\n{NO_IDS}"}
        shop.issue("middle", shop.issue("root", **same), **same)
        both_sides(shop, "one subject", leaf(shop, "middle", "middle"), shop.trusting("root"), True)
        both_sides(shop, "one subject, forged", leaf(shop, None), shop.trusting("root"), False)
        shop.issue("renewed", subject="/CN=ca", extensions=AUTHORITY, key="ca.key")
        both_sides(shop, "a renewed root", leaf(shop, "ca", "ca"), shop.trusting("renewed"), True)
        own = leaf(shop, "ca", extensions="authorityKeyIdentifier=keyid,issuer:always")
        both_sides(shop, "another serial number", own, shop.trusting("renewed"), False)
        shop.issue("cross", "ca", subject="/CN=ca", extensions=AUTHORITY, key="twin.key")
        both_sides(shop, "cross-signed", leaf(shop, "twin", "cross"), anchors, True)
        for extensions, as_client, as_server in (
            ("extendedKeyUsage=serverAuth", False, True),
            ("extendedKeyUsage=clientAuth", True, False),
            ("extendedKeyUsage=anyExtendedKeyUsage", True, True),
            ("keyUsage=digitalSignature", True, True),
            ("keyUsage=keyEncipherment,keyAgreement", False, False),
            ("nsCertType=server", False, True),
            ("1.2.3.4=critical,ASN1:NULL", False, False),
            (AUTHORITY, True, True),
        ):
            own = leaf(shop, "ca", extensions=extensions) | anchors
            shop.check(extensions, server, own, MUTUAL if as_client else REJECTED)
            shop.check(extensions, own, anchors, ANONYMOUS if as_server else REJECTED)
        shop.issue("leaf", subject="/CN=localhost", extensions="extendedKeyUsage=serverAuth")
        mutual(shop, "a trusted leaf's purpose", shop.pem("leaf") | shop.trusting("leaf"))
        for kind in ("PKCS12", "JKS", "JCEKS"):
            shop.pkcs12("localhost", "ca")
            source = f"-srckeystore localhost.p12 -srcstorepass {SECRET}"
            shop.keytool(f"-importkeystore {source} -destkeystore k.{kind} -deststoretype {kind}")
            entry = trust(f"k.{kind}", kind)
            shop.check(kind + " key entry, its holder", server, client | entry, ALICE)
            shop.check(kind + " key entry, a client", server | entry, client, REJECTED)
            shop.check(kind + " key entry, a server", leaf(shop, "ca"), entry, REJECTED)
    return f"{shop.count} cases"


def test_extensions_that_openssl_reads_differently():
    with workshop() as shop:
        prepare(shop)
        anchors = shop.trusting("ca")
        for extensions, is_accepted in (
            ("crlDistributionPoints=critical,URI:file:///none", False),
            ("nsCertType=critical,client,server", False),
            ("noCheck=critical,ignored", False),
            ("sbgp-ipAddrBlock=critical,IPv4:10.0.0.0/8", False),
            ("sbgp-ipAddrBlock=IPv4:10.0.0.0/8\nsbgp-autonomousSysNum=AS:64512", True),
            ("certificatePolicies=1.2.3,1.2.3", True),
            ("basicConstraints=critical,DER:0500", False),
            ("proxyCertInfo=critical,language:id-ppl-inheritAll", False),
            (PROXY, True),
            (PROXY + "\nsubjectAltName=DNS:localhost", True),
        ):
            own = leaf(shop, "ca", extensions=extensions)
            both_sides(shop, extensions, own, anchors, is_accepted)
        own = leaf(shop, "alice", "alice", subject="/CN=alice/CN=localhost", extensions=PROXY)
        both_sides(shop, "a proxy that a client has issued", own, anchors, False)
        shop.issue("root", extensions="nsCertType=sslCA")
        both_sides(shop, "a Netscape root", leaf(shop, "root"), shop.trusting("root"), False)
        shop.issue("root", extensions=AUTHORITY, key=EXPLICIT_CURVE)
        both_sides(shop, "an explicit curve", leaf(shop, "root"), shop.trusting("root"), False)
    return f"{shop.count} cases"


def test_only_the_anchor_is_exempt():
    names = AUTHORITY + "\nnameConstraints=permitted;DNS:"
    with workshop() as shop:
        prepare(shop)
        anchors = shop.trusting("ca")
        for upper in ("localhost", "example.org"):
            shop.issue("root", extensions=names + upper)
            for lower in ("localhost", "example.org"):
                shop.issue("middle", "root", extensions=names + lower)
                own = leaf(shop, "middle", "middle", extensions="subjectAltName=DNS:localhost")
                name = f"{lower} below {upper}"
                both_sides(shop, name, own, shop.trusting("root"), lower == "localhost")
        shop.issue("middle", "ca")
        both_sides(shop, "a version 1 anchor", leaf(shop, "middle"), shop.trusting("middle"), True)
        shop.issue("middle", "ca", subject="/CN=ca")
        both_sides(shop, "version 1, self-issued", leaf(shop, "middle", "middle"), anchors, True)
        shop.issue("lower", "middle", subject="/CN=ca")
        own = leaf(shop, "lower", "lower", "middle")
        both_sides(shop, "version 1, twice", own, anchors, False)
        shop.issue("middle", "ca", extensions=AUTHORITY)
        shop.pkcs12("ca", options="-name ca")
        files = "-keystore ca.p12 -alias ca -infile middle.csr -outfile middle.crt -rfc"
        shop.keytool(f"-gencert {files} -ext bc:c -startdate +1d")
        own = leaf(shop, "middle", "middle")
        both_sides(shop, "a future intermediate", own, anchors, False)
        both_sides(shop, "a future anchor", own, shop.trusting("middle"), True)
        same = {"subject": "/CN=localhost", "extensions": f"{AUTHORITY}\n{NO_IDS}"}
        anchors = shop.trusting(shop.issue("root", **same))
        for fault in ({"options": "-days -1"}, {"extensions": f"{LEAF}\n{NO_IDS}"}):
            shop.issue("middle", "root", **same | fault)
            own = leaf(shop, "middle", "middle", extensions=NO_IDS)
            both_sides(shop, f"one subject, {fault}", own, anchors, False)
    return f"{shop.count} cases"


def test_host_names():
    with workshop() as shop:
        prepare(shop)
        for names, host, is_covered in (
            ("DNS:*.headless", "a.headless", True),
            ("DNS:*.headless", "a.b.headless", False),
            ("DNS:*.headless", "headless", False),
            ("DNS:*.*.svc", "a.b.svc", True),
            ("DNS:a.*.svc", "a.b.svc", True),
            ("DNS:kafka-*.svc", "kafka-0.svc", True),
            ("DNS:k*a*0.svc", "kafka-0.svc", True),
            ("DNS:k*a*1.svc", "kafka-0.svc", False),
            ("DNS:kafka*.svc", "kafka.svc", True),
            ("DNS:kafka-*", "kafka-0", False),
            ("DNS:kafka.*", "kafka.svc", False),
            ("DNS:*", "localhost", False),
            ("DNS:other,DNS:LocalHost", "localhost", True),
            ("IP:127.0.0.1", "127.0.0.1", True),
            ("IP:127.0.0.2", "127.0.0.1", False),
            ("DNS:127.0.0.1", "127.0.0.1", False),
        ):
            host_case(shop, names, host, is_covered)
        for names, subject, host, is_covered in (
            ("", "/CN=localhost", "localhost", True),
            ("", "/CN=*.headless", "a.headless", True),
            ("", "/CN=127.0.0.1", "127.0.0.1", False),
            ("", "/CN=other/CN=localhost", "localhost", True),
            ("", "/CN=localhost/CN=other", "localhost", False),
            ("", "/O=localhost", "localhost", False),
            ("IP:127.0.0.1", "/CN=localhost", "localhost", True),
            ("DNS:other", "/CN=localhost", "localhost", False),
        ):
            host_case(shop, names, host, is_covered, subject)
        host_case(shop, "DNS:kafka_1", "kafka_1", False, tool=True)
        unchecked = shop.trusting("ca") | NO_HOST_CHECK
        shop.check("no check", shop.pem("localhost"), unchecked, ANONYMOUS, "elsewhere")
        shop.check("no valid server name", shop.pem("localhost"), unchecked, ANONYMOUS, "kafka_1")
    return f"{shop.count} cases"


def test_choice_of_a_key():
    pkix = {"ssl.keymanager.algorithm": "PKIX"}
    with workshop() as shop:
        server, client = prepare(shop)
        anchors = shop.trusting("ca")
        shop.issue("foreign", extensions=AUTHORITY)
        shop.issue("eve", "foreign")
        shop.issue("bob", "ca")
        shop.issue("rsa", "ca", key="rsa:2048")
        shop.issue("old", "ca", options="-days -1")
        for kind in ("JKS", "PKCS12"):
            for identities, options, user in (
                ({"a": "eve", "b": "alice"}, {}, "alice"),
                ({"b": "eve", "a": "alice"}, TLS_1_2, "alice"),
                ({"b": "bob", "a": "alice"}, {}, "alice"),
                ({"a": "bob", "p": "alice"}, {}, "alice"),
                ({"Client": "bob", "kafka": "alice", "localhost": "eve"}, {}, "alice"),
                ({"a": "rsa", "b": "bob"}, {}, "bob"),
                ({"a": "rsa", "b": "bob"}, TLS_1_2, "bob"),
                ({"a": "old", "b": "bob", "c": "eve"}, pkix, "bob"),
            ):
                own = merged(shop, kind, **identities) | anchors | options
                name = f"{kind} {identities} {options}"
                shop.check(name, server, own, f"CN={user} to CN=localhost")
                if "eve" not in identities.values():
                    shop.check(name, own, anchors | NO_HOST_CHECK, f"ANONYMOUS to CN={user}")
        shop.check("no fitting key", server | REQUESTED, shop.pem("eve") | anchors, ANONYMOUS)
        shop.check("no fitting key, required", server, shop.pem("eve") | anchors, REJECTED)
        rsa_only = {"ssl.cipher.suites": "TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256"} | NO_HOST_CHECK
        both = merged(shop, "JKS", a="bob", b="rsa")
        shop.check("an RSA client", both, client | rsa_only | TLS_1_2, "ANONYMOUS to CN=rsa")
        shop.issue("a.svc", "ca")
        shop.issue("b.svc", "ca")
        named = merged(shop, "PKCS12", a="a.svc", b="b.svc") | pkix
        for host in ("a.svc", "b.svc"):
            shop.check("by server name", named, anchors, f"ANONYMOUS to CN={host}", host)
    return f"{shop.count} cases"


def test_suites_and_versions():
    suites, versions = "ssl.cipher.suites", "ssl.enabled.protocols"
    good = "TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384"
    disabled = (
        "SSL_RSA_WITH_3DES_EDE_CBC_SHA",
        "SSL_RSA_WITH_RC4_128_SHA",
        "TLS_ECDH_RSA_WITH_AES_256_GCM_SHA384",
        "TLS_RSA_WITH_NULL_SHA256",
        "TLS_DH_anon_WITH_AES_128_GCM_SHA256",
    )
    with workshop() as shop:
        prepare(shop)
        own = shop.pem(shop.issue("localhost", "ca", key="rsa:2048")) | shop.trusting("ca")
        for name in disabled:
            mutual(shop, name, own | {suites: f"{name}, {good}"})
            faulty(shop, name + " alone", own | {suites: name})
        for name in (
            "TLS_AES_128_GCM_SHA256",
            "TLS_CHACHA20_POLY1305_SHA256," + good,
            "TLS_ECDHE_RSA_WITH_AES_128_CBC_SHA,TLS_EMPTY_RENEGOTIATION_INFO_SCSV",
            "TLS_RSA_WITH_AES_128_CBC_SHA",
        ):
            shop.check(name + ", server", own | {suites: name}, own, ANONYMOUS)
            shop.check(name + ", client", own, own | {suites: name}, ANONYMOUS)
        for names in ("TLSv1.2,TLSv1.1,TLSv1", "SSLv3, TLSv1.3"):
            mutual(shop, names, own | {versions: names})
        faulty(shop, "old versions", own | {versions: "TLSv1,TLSv1.1"})
        capped = own | {"ssl.protocol": "TLSv1.2"}
        shop.check("ssl.protocol, client", own | {versions: "TLSv1.3"}, capped, REJECTED)
        shop.check("ssl.protocol, server", capped, own | {versions: "TLSv1.3"}, ANONYMOUS)
        shop.check("no common version", own | TLS_1_2, own | {versions: "TLSv1.3"}, REJECTED)
        faulty(shop, "no suite for it", own | {versions: "TLSv1.3", suites: good})
        unknown = own | {suites: "ROT13," + good}
        faulty(shop, "an unknown suite", unknown, MUTUAL)
    return f"{shop.count} cases"


if __name__ == "__main__":
    cases.main("cluster", globals())
