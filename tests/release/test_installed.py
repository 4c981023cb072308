#!/usr/bin/env python3
"""The archive, packages, image and chart of a release, each installed in a container."""

import json
import os
import shutil
import subprocess
import sys
import tarfile

import dist  # puts the modules below on the path
from dist import artifact

import cases
import engine
import nodes
import tutorial
from chart_release import NODE_PORTS, ON, Release
from client import wait_for
from context import MACHINES
from engine import Container, podman, run
from ottla import answers
from terminal import BASH, Terminal

WITH_RPM = "localhost/ottla:rpm"
SERVER = "/usr/bin/ottla server /etc/ottla/server.properties"
QEMU = "/usr/bin/qemu-aarch64-static"
MOUNTS = (f"--volume={dist.FOLDER}:/dist:ro", f"--volume={QEMU}:{QEMU}:ro")
AS_OTTLA = "exec setpriv --reuid=ottla --regid=ottla --clear-groups"


def image(architecture):
    return f"localhost/released:{architecture}"


def prepare():
    for architecture in MACHINES:
        pulled = podman("pull", "--arch", architecture, f"oci-archive:{artifact('*.oci.tar')}")
        podman("tag", pulled.split()[-1], image(architecture))
    nodes.install(image("amd64"))
    steps = "apt-get update -qq && apt-get install -y -qq --no-install-recommends rpm libssl3"
    engine.write("/run/context/Dockerfile", f"FROM {engine.BASE}\nRUN {steps}\n")
    engine.build(WITH_RPM, "/run/context")


def serves(container):
    def is_up():
        assert engine.inspect(container.id)["State"]["Running"], container.log()
        return answers(9092)

    wait_for("the broker", is_up, 120, 0.5)
    dist.round_trip("127.0.0.1:9092")
    engine.check_console()


def after(script):
    command = ("bash", "-ec", f"{script}; {AS_OTTLA} {SERVER}")
    return Container("--network=host", *MOUNTS, image=WITH_RPM, command=command)


def test_the_tutorial_with_only_the_archive():
    """In a minimal Debian, without a network or root."""
    archive = artifact("ottla-*-linux-amd64.tar.gz")
    options = ("--network=none", "--user=nobody", f"--volume={archive}:/tmp/{archive.name}:ro")
    words = ("podman", "run", "--rm", "-it", "--workdir=/tmp", *options, engine.BASE, *BASH)
    with Terminal(words) as terminal:
        terminal.run(tutorial.FROM_ARCHIVE[0])
        tutorial.follow(terminal)


def test_the_debian_package():
    with after("dpkg -i /dist/*_amd64.deb") as container:
        serves(container)
        container.shell("test -d /var/lib/ottla/t-0")


def test_the_rpm():
    """Debian's rpm knows no installed package, so it cannot resolve the dependencies."""
    needs = run("rpm", "-qp", "--requires", str(artifact("*.x86_64.rpm"))).stdout
    assert "libc.so.6(GLIBC_2.34)(64bit)" in needs and "libssl.so.3" in needs, needs
    with after("rpm -i --nodeps /dist/*.x86_64.rpm") as container:
        serves(container)
        container.shell("""rpm --verify --nodeps ottla
            echo num.partitions=3 >>/etc/ottla/server.properties
            rpm -U --force --nodeps /dist/*.x86_64.rpm
            grep -q ^num.partitions=3 /etc/ottla/server.properties
            rpm -e ottla
            test -d /var/lib/ottla/t-0 -a ! -e /usr/bin/ottla""")


def test_the_packages_for_arm64():
    """They are installed by this machine's tools, and run on the libraries of the arm64 image."""
    libraries = f"--mount=type=image,source={image('arm64')},destination=/arm64"
    for install in (
        "dpkg -i --force-architecture --force-depends /dist/*_arm64.deb",
        "rpm -i --nodeps --ignorearch /dist/*.aarch64.rpm",
    ):
        command = ("bash", "-ec", f"{install}; {AS_OTTLA} {QEMU} -L /arm64 {SERVER}")
        options = ("--network=host", libraries, *MOUNTS)
        with Container(*options, image=WITH_RPM, command=command) as container:
            serves(container)


def test_the_image():
    with Container("-p", "9092:9092", "-p", "9404:9404", image=image("amd64")) as container:
        serves(container)
        container.shell("ottla container-health; grep -q Apache /usr/share/doc/ottla/LICENSE")
        container.shell("grep -q uthash /usr/share/doc/ottla/NOTICES.txt")
        labels = engine.inspect(image("amd64"))["Labels"]
        own = {name.rpartition(".")[2]: value for name, value in labels.items()}
        version = f"ottla {own['version']} (commit {own['revision'][:8]})\n"
        assert (container.shell("ottla --version"), own["licenses"]) == (version, "Apache-2.0")


def test_the_image_for_arm64():
    """Its entry point runs in a chroot, because the engine has no emulator."""
    assert engine.inspect(image("arm64"))["Architecture"] == "arm64"
    name = podman("create", "--arch=arm64", "--pull=never", image("arm64")).split()[-1]
    root = podman("mount", name).strip()
    shutil.copy("/etc/hosts", root + "/etc")
    script = 'for one in proc dev; do mount --rbind /$one "$0/$one"; done; exec chroot "$0" "$@"'
    settings = engine.inspect(image("arm64"))["Config"]
    words = [sys.executable, dist.TOP / "scripts/parts/release/with_arm64.py", "unshare", "--mount"]
    words += ["sh", "-ec", script, root, "env", "-i", *settings["Env"], *settings["Entrypoint"]]
    with subprocess.Popen(words) as broker:
        try:
            wait_for("the broker", lambda: answers(9092), 120)
            dist.round_trip("127.0.0.1:9092")
        finally:
            broker.terminate()
    assert broker.returncode == 0 and os.path.isdir(root + "/data/t-0")


def test_both_images_keep_their_health_check():
    with tarfile.open(artifact("*.oci.tar")) as archive:
        for architecture in MACHINES:
            path = "blobs/sha256/" + engine.inspect(image(architecture))["Id"]
            check = json.load(archive.extractfile(path))["config"]["Healthcheck"]
            assert check["Test"] == ["CMD", "ottla", "container-health"]


def test_the_chart():
    values = {"image": {"repository": "localhost/released", "tag": "amd64"}, "external": ON}
    with Release("released", values) as release:
        version = artifact("*.oci.tar").name.removesuffix(".oci.tar")
        release.chart = str(artifact(version + ".tgz"))
        release.apply()
        dist.round_trip(NODE_PORTS)


if __name__ == "__main__":
    engine.LAYER = "release"
    engine.start(prepare)
    cases.main(engine.LAYER, globals())
