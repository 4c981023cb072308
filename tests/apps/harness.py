"""Builds and runs the applications of this layer, and reads their results with kcat.

Each application is a folder with a pom.xml and Java sources. Its libraries are resolved by Maven,
and its classes compiled, once for each version of these files.
"""

import os
import re
import subprocess
import sys
from pathlib import Path

HERE = Path(__file__).resolve().parent
sys.path.insert(0, str(HERE.parent / "lib"))

import cases
import toolchains
from client import Client, wait_for
from jobs import log_path
from kcat import kcat
from leash import on_leash

LAYER = "apps"
WAIT_S = 120
JAVA = ["java", "-Xmx512m", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1"]


def documented(heading, language):
    """The only code block in this language in a section of the guide to Streams and Connect."""
    page = (HERE.parents[1] / "docs/guide/streams-and-connect.md").read_text()
    text = page.split(f"\n## {heading}\n")[1].split("\n## ")[0]
    (block,) = re.findall(rf"^```{language}\n(.*?)^```", text, re.M | re.S)
    return block


def libraries(application, pom_name="pom.xml"):
    """The folder with the application's jars."""
    pom = HERE / application / pom_name
    try:
        with toolchains.cached(f"app-{application}-jars", [pom]) as (folder, new):
            if new:
                goal = ["dependency:copy-dependencies", "-DincludeScope=runtime"]
                toolchains.run(["mvn", "-q", "-B", "-f", pom, *goal, "-DoutputDirectory=" + folder])
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why
    return folder


def java_command(application, main_class, *arguments):
    jars = libraries(application) + "/*"
    sources = sorted((HERE / application).glob("*.java"))
    inputs = [*sources, HERE / application / "pom.xml"]
    with toolchains.cached(f"app-{application}-classes", inputs) as (classes, new):
        if new and sources:
            options = ["-proc:none", "-parameters", "-d", classes, "-cp", jars]
            subprocess.run(["javac", *options, *sources], check=True)
    return [*JAVA, "-cp", f"{classes}:{jars}", main_class, *map(str, arguments)]


def old_java_command(application, main_class, *arguments):
    """The same class with the libraries of pom-old.xml, on the Java of their time."""
    jars, home = libraries(application, "pom-old.xml") + "/*", toolchains.java_17()
    source = HERE / application / (main_class.split(".")[-1] + ".java")
    inputs = [source, source.with_name("pom-old.xml")]
    with toolchains.cached(f"app-{application}-old-{source.stem}", inputs) as (classes, new):
        if new:
            options = ["-proc:none", "-parameters", "--release", "17", "-d", classes, "-cp", jars]
            subprocess.run(["javac", *options, source], check=True)
    opened = [f"--add-opens=java.base/java.{one}=ALL-UNNAMED" for one in ("lang", "util")]
    java = [f"{home}/bin/java", *JAVA[1:], *opened]
    return [*java, "-cp", f"{classes}:{jars}", main_class, *map(str, arguments)]


class Application:
    """A process that runs until the end of the with block, which kills it with SIGKILL."""

    def __init__(self, name, command):
        self.name, self.log = name, Path(log_path(LAYER, f"{name}-{os.getpid()}"))
        with self.log.open("wb") as log:
            self.process = subprocess.Popen(
                command, stdin=subprocess.DEVNULL, stdout=log, stderr=log, preexec_fn=on_leash()
            )

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        self.process.kill()
        self.process.wait()
        if kind is not None:
            print(f"{self.log} ends with:\n{self.output()[-3000:]}")

    def output(self):
        return self.log.read_text(errors="replace")

    def wait_for(self, what, condition):
        """The first true result of the condition; the application must keep running."""

        def check():
            assert self.process.poll() is None, f"{self.name} exited: {self.process.returncode}"
            return condition()

        return wait_for(what, check, WAIT_S, 0.3)

    def finish(self):
        """Waits for exit status 0 and returns the output."""
        status = self.process.wait(WAIT_S)
        assert status == 0, f"{self.name} exited with status {status}"
        return self.output()


def create_topics(broker, *names, partitions=3):
    with Client(broker.port) as client:
        for name in names:
            client.create_topic(name, partitions)


def write(bootstrap, topic, values):
    kcat(bootstrap, "-P", "-t", topic, "-X", "sticky.partitioning.linger.ms=0", lines=values)


def read(bootstrap, topic, isolation="read_committed", form="%s", options=()):
    """The records up to the end of the topic at this isolation level; none if it is absent."""
    if f'topic "{topic}"' not in "".join(kcat(bootstrap, "-L")):
        return []
    settings = ["-X", "isolation.level=" + isolation, "-X", "fetch.wait.max.ms=10", *options]
    return kcat(bootstrap, "-C", "-t", topic, "-e", "-q", "-f", form + r"\n", *settings)


def wait_for_values(application, bootstrap, topic, expected):
    """Waits until all expected values are committed. Each must appear once, and no other."""

    def complete():
        values = read(bootstrap, topic)
        return values if set(values) >= set(expected) else None

    values = application.wait_for(f"{len(expected)} records in {topic}", complete)
    assert sorted(values) == sorted(expected), f"{topic}: {len(values)} records: {values[:200]}"


def crash(broker):
    broker.kill9()
    broker.start()
