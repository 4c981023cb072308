"""A certificate authority for tests, made with the openssl and keytool commands."""

import functools
import os
import shutil
import ssl
import subprocess

import toolchains

PASSWORD = "stöpsel 1"  # of PKCS#12 stores that openssl writes
JAVA_PASSWORD = "store-secret"
JAVA_KEY_PASSWORD = "key-secret"
LOOPBACK = "DNS:localhost,IP:127.0.0.1"
EC_KEY = ("-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes")


def run(program, *words):
    if shutil.which(program) is None:
        raise toolchains.missing(f"{program} is not installed")
    subprocess.run([program, *words], check=True, capture_output=True, stdin=subprocess.DEVNULL)


@functools.cache
def expired_validity():
    """Asks the command, because Python's ssl module may use another release of OpenSSL."""
    version = subprocess.check_output(["openssl", "version"], text=True).split()[1]
    if tuple(map(int, version.split(".")[:2])) >= (3, 4):  # it rejects an end before the start
        return ["-not_before", "20200101000000Z", "-not_after", "20200102000000Z"]
    return ["-days", "-1"]


class Identity:
    """A key and its certificate chain as PEM files, and the other formats on demand."""

    def __init__(self, folder, name):
        self.stem = os.path.join(folder, name)
        self.key, self.certificate = self.stem + ".key", self.stem + ".crt"
        self.chain, self.pem = self.stem + ".chain", self.stem + ".pem"

    def pkcs12(self, password=PASSWORD, *options):
        path = self.stem + ".p12"
        files = ("-inkey", self.key, "-in", self.chain, "-out", path)
        run("openssl", "pkcs12", "-export", *files, "-passout", "pass:" + password, *options)
        return path

    def jks(self):
        """With a key password that differs from the store's."""
        path = self.stem + ".jks"
        source = ("-srckeystore", self.pkcs12(JAVA_PASSWORD, "-name", "own"), "-srcalias", "own")
        target = ("-destkeystore", path, "-deststoretype", "JKS", "-destkeypass", JAVA_KEY_PASSWORD)
        passwords = ("-srcstorepass", JAVA_PASSWORD, "-deststorepass", JAVA_PASSWORD)
        run("keytool", "-importkeystore", "-noprompt", *source, *target, *passwords)
        return path

    def encrypted_key(self, password):
        path = self.stem + ".encrypted"
        run(
            "openssl",
            "pkcs8",
            "-topk8",
            "-in",
            self.key,
            "-out",
            path,
            "-passout",
            "pass:" + password,
        )
        return path


def read(path):
    with open(path) as file:
        return file.read()


class Authority(Identity):
    """A root, or with `parent` an intermediate authority."""

    def __init__(self, folder, name="ca", parent=None):
        super().__init__(folder, name)
        self.folder, self.parent = folder, parent
        usage = "keyUsage=critical,digitalSignature,keyCertSign,cRLSign"  # Python 3.13 requires it
        self.make(self, parent, "/CN=" + name, 2, "basicConstraints=critical,CA:TRUE", usage)

    @staticmethod
    def make(identity, issuer, subject, days, *extensions):
        request = identity.stem + ".csr"
        naming = ("-subj", subject, "-utf8", *(f"-addext={one}" for one in extensions))
        run("openssl", "req", "-new", *EC_KEY, "-keyout", identity.key, "-out", request, *naming)
        signer = (
            ("-CA", issuer.certificate, "-CAkey", issuer.key) if issuer else ("-key", identity.key)
        )
        files = ("-in", request, "-out", identity.certificate, "-copy_extensions", "copy")
        validity = expired_validity() if days < 0 else ["-days", str(days)]
        run("openssl", "x509", "-req", *files, *signer, *validity)
        chain = read(identity.certificate) + (read(issuer.chain) if issuer else "")
        for path, text in ((identity.chain, chain), (identity.pem, read(identity.key) + chain)):
            with open(path + ".new", "w") as file:
                file.write(text)
            os.replace(path + ".new", path)

    def issue(self, name, subject=None, hosts=LOOPBACK, days=2):
        """With days=-1 the certificate has expired."""
        identity = Identity(self.folder, name)
        self.make(identity, self, subject or "/CN=" + name, days, "subjectAltName=" + hosts)
        return identity

    def trust_store(self, kind):
        """kind: JKS or PKCS12, as keytool writes them."""
        path = f"{self.stem}.trust.{kind.lower()}"
        store = ("-keystore", path, "-storetype", kind, "-storepass", JAVA_PASSWORD)
        run("keytool", "-importcert", "-noprompt", "-file", self.certificate, *store)
        return path

    def client_context(self, identity=None):
        """For Python's ssl module."""
        context = ssl.create_default_context(cafile=self.certificate)
        if identity is not None:
            context.load_cert_chain(identity.chain, identity.key)
        return context
