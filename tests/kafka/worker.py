"""Builds the Java harness, and runs test classes in a JVM that is reused between them.

The JVM has its own network, process and mount namespaces. So the ports and host names in Kafka's
tests reach nothing else, and its nodes and their bounded tmpfs end with it.

It exchanges lines of tab-separated cells with runner/Runner.java:

    > CLASS LOG_FILE
    < next TEST                     > run | skip
    < note KIND TEXT                for the next result: crash, inapplicable or wording
    < result TEST STATUS MESSAGE
    < end clean | leaked            whether clients are still running
"""

import contextlib
import os
import subprocess
import tempfile
import threading
import time
from dataclasses import dataclass, field
from pathlib import Path

import toolchains
from ottla import REFERENCE, TOP

HERE = Path(__file__).resolve().parent
SILENCE_S = 600
CHEAP_JVM = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-XX:-UsePerfData"]
JAVA = [
    *("java", "-ea", "-Xmx1g", "-Xmn128m", "-Xss2m", *CHEAP_JVM),
    *("-XX:+UnlockDiagnosticVMOptions", "-XX:-BytecodeVerificationRemote"),
    *("-XX:+DisplayVMOutputToStderr", "-Xlog:disable", "-XX:ReservedCodeCacheSize=128m"),
    "--add-opens=java.base/java.lang=ALL-UNNAMED",
    "--add-opens=java.base/java.util=ALL-UNNAMED",
    "--add-opens=java.security.jgss/sun.security.krb5=ALL-UNNAMED",
    "-Djava.net.preferIPv4Stack=true",
    f"-Dlog4j2.configurationFile={HERE}/core/log4j2.properties",
    *(f"-Dkeystore.pkcs12.{use}IterationCount=1" for use in ("keyPbe", "certPbe", "mac")),
]
# Followed by an empty folder and a command.
ISOLATED = [
    *("setpriv", "--pdeathsig=KILL", "unshare", *(["--map-root-user"] if os.getuid() else [])),
    *("--net", "--pid", "--mount-proc", "--fork", "--kill-child", "sh", "-c"),
    'ip link set lo up && mount -t tmpfs -o size=2g none "$0" && cd "$0" && exec "$@"',
]


@dataclass
class Result:
    test: str  # empty for the class as a whole
    status: str  # JUnit's SUCCESSFUL, FAILED or ABORTED
    message: str = ""
    notes: dict = field(default_factory=dict)
    seconds: float = 0


def isolation_error():
    """Why this machine cannot create the namespaces; empty if it can."""
    with tempfile.TemporaryDirectory() as folder:
        done = subprocess.run([*ISOLATED, folder, "true"], capture_output=True, text=True)
    return f"needs namespaces: {done.stderr}" if done.returncode else ""


def jars_of(suite):
    pom = HERE / suite / "pom.xml"
    with toolchains.cached(f"kafka-tests-{suite}-jars", [pom]) as (folder, is_new):
        if is_new:
            options = " ".join([os.environ.get("MAVEN_OPTS", ""), CHEAP_JVM[0]])
            goal = ["dependency:copy-dependencies", f"-DoutputDirectory={folder}"]
            env = {**os.environ, "MAVEN_OPTS": options}
            toolchains.run(["mvn", "-q", "-B", "-f", pom, *goal], env=env)
    # The KDC's jar bundles old versions of other libraries.
    jars = sorted(Path(folder).glob("*.jar"), key=lambda jar: ("apacheds" in jar.name, jar))
    return ":".join(map(str, jars))


def class_path(suite):
    """Of "core" or "streams". Every warning of the compiler about our sources is an error."""
    jars, sources = jars_of(suite), list(HERE.glob("runner/*.java"))
    if suite == "core" or not REFERENCE:
        sources += HERE.glob(f"{suite}/*.java")
    inputs = [*sources, HERE / suite / "pom.xml"]
    with toolchains.cached(f"kafka-tests-{suite}", inputs) as (folder, is_new):
        path = f"{folder}:{jars}"
        if is_new:
            javac = ["javac", *(f"-J{option}" for option in CHEAP_JVM), "-proc:none"]
            javac += ["-Xlint:all,-path,-classfile", "-Werror", "-cp", jars, "-d", folder]
            subprocess.run([*javac, *sources], check=True)
            service = Path(folder, "META-INF/services/org.junit.jupiter.api.extension.Extension")
            service.parent.mkdir(parents=True)
            service.write_text("ottla.Runner$Selection\n")
            if suite == "core":
                subprocess.run(["java", *CHEAP_JVM, "-cp", path, "ottla.Patch", folder], check=True)
    return path


class Worker:
    """Used by one thread, whose end kills the JVM."""

    def __init__(self):
        self.process, self.path, self.resources = None, None, contextlib.ExitStack()

    def start(self, path):
        self.close()
        folder = self.resources.enter_context(tempfile.TemporaryDirectory(prefix="ottla-kafka-"))
        program = os.path.abspath(os.environ.get("OTTLA_BIN") or f"{TOP}/build/ottla")
        command = [*ISOLATED, folder, *JAVA, f"-Djava.io.tmpdir={folder}"]
        # Mockito would attach its agent through /tmp/.java_pid1, which all these JVMs share.
        command += [f"-javaagent:{jar}" for jar in path.split(":") if "byte-buddy-agent" in jar]
        command += [] if REFERENCE else [f"-Dottla.program={program}"]
        self.process = subprocess.Popen(
            [*command, "ottla.Runner"],
            env={**os.environ, "CLASSPATH": path},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            errors="replace",
        )
        self.resources.enter_context(self.process)
        self.resources.callback(self.process.kill)
        self.path = path

    def close(self):
        if self.path:
            with contextlib.suppress(subprocess.TimeoutExpired):
                self.process.communicate(timeout=10)  # an idle JVM exits at the end of its input
        self.resources.close()
        self.path = None

    def send(self, *cells):
        print(*cells, sep="\t", file=self.process.stdin, flush=True)

    def receive(self):
        watchdog = threading.Timer(SILENCE_S, self.process.kill)
        watchdog.start()
        line = self.process.stdout.readline()
        watchdog.cancel()
        return line.rstrip("\n").split("\t") if line else None

    def run(self, path, name, log, is_wanted):
        """Yields the results of the class's tests that is_wanted(test) accepts, and its own."""
        if path != self.path:
            self.start(path)
        self.send(name, log)
        notes, started = {}, time.monotonic()
        while cells := self.receive():
            match cells:
                case ["next", test]:
                    started = time.monotonic()
                    self.send("run" if is_wanted(test) else "skip")
                case ["note", kind, text]:
                    notes[kind] = text
                case ["result", test, status, message]:
                    yield Result(test, status, message, notes, time.monotonic() - started)
                    notes = {}
                case ["end", state]:
                    if state != "clean":
                        self.close()
                    yield Result("", "SUCCESSFUL", notes=notes)
                    return
        self.close()
        yield Result("", "FAILED", f"the JVM exited, or was silent for {SILENCE_S} s")
