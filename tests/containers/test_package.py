#!/usr/bin/env python3
"""The Debian package and `meson install`, each made from a clone of this repository's HEAD.

The clone is gone before anything runs. The package is installed in a container.
"""
import os
import re
import shutil
import subprocess
import sys

import engine  # puts tests/lib on the path
from engine import Container, run

import cases
from client import wait_for
from ottla import TOP, answers

sys.path.insert(0, os.path.join(TOP, "tests", "smoke"))
from test_first_steps import readme_steps

WORK = "/run/package"
PREFIX = WORK + "/prefix"
IMAGE = "localhost/ottla:package"
DOCKERFILE = f"""FROM {engine.BASE}
RUN rm /etc/dpkg/dpkg.cfg.d/slim && apt-get update -qq && \\
    apt-get install -y -qq --no-install-recommends systemd
COPY *.deb /ottla.deb
RUN apt-get install -y -qq --no-install-recommends /ottla.deb
"""


def prepare():
    clone = WORK + "/clone"
    run("git", "clone", "--quiet", "file://" + TOP, clone)
    own = {"cwd": clone, "timeout_s": 800, "env": {**os.environ, "OTTLA_BUILD": clone + "/build"}}
    run("scripts/package", WORK + "/context", **own)
    run("meson", "configure", "build", "--prefix", PREFIX, "--sysconfdir", "etc", **own)
    run("ninja", "-C", "build", "ottla", **own)
    run("meson", "install", "-C", "build", "--no-rebuild", **own)
    with open(PREFIX + "/etc/ottla/server.properties", "a") as file:
        file.write(f"log.dirs={WORK}/data\n")
    run("meson", "install", "-C", "build", "--no-rebuild", **own)
    shutil.rmtree(clone)
    engine.write(WORK + "/context/Dockerfile", DOCKERFILE)
    engine.build(IMAGE, WORK + "/context")


def follow_readme():
    commands, expected = readme_steps()
    wait_for("the broker", lambda: answers(9092))
    output = run("bash", "-e", "-o", "pipefail", "-c", "\n".join(commands),
                 env={**os.environ, "PATH": PREFIX + "/bin:" + os.environ["PATH"]}).stdout
    assert expected and output.splitlines() == expected, output


def unit_command(text):
    return re.search(r"^ExecStart=(.*)", text, re.M)[1]


def in_package_image(script):
    return engine.podman("run", "--rm", "--network=none", IMAGE, "bash", "-ec", script)


def test_the_package_runs_the_readme():
    unit = in_package_image("cat /usr/lib/systemd/system/ottla.service")
    with Container("--network=host", "--user=ottla", image=IMAGE,
                   command=unit_command(unit).split()) as container:
        follow_readme()
        engine.check_console()
        topics = container.shell("kafka-topics.sh --bootstrap-server localhost:9092 --list")
        assert "greetings" in topics.split()
        container.shell("test -d /var/lib/ottla/greetings-0")


def test_meson_install_runs_the_readme():
    with open(PREFIX + "/lib/systemd/system/ottla.service") as file:
        command = unit_command(file.read()).split()
    assert command[0] == PREFIX + "/bin/ottla"
    with subprocess.Popen(command, cwd="/") as broker:
        try:
            follow_readme()
        finally:
            broker.terminate()
    assert os.path.isdir(WORK + "/data/greetings-0"), "a second install replaced the settings"


def test_both_install_the_same_files():
    packaged = in_package_image("find $(dpkg -L ottla) -maxdepth 0 ! -xtype d").split()
    packaged = {path.removeprefix("/usr").removesuffix(".gz") for path in packaged}
    installed = set(run("find", PREFIX, "!", "-type", "d", "-printf", "/%P\n").stdout.split())
    assert packaged - {"/share/doc/ottla/copyright"} == installed
    tools = run(PREFIX + "/bin/ottla", "--list-tools").stdout.split()
    assert tools and {f"/bin/{tool}{end}" for tool in tools for end in ("", ".sh")} <= installed
    renamed = {"ottla.bash": "bash-completion/completions/ottla",
               "ottla.zsh": "zsh/site-functions/_ottla"}
    for folder in ("man", "completion", "monitoring"):
        shipped = run("git", "-C", TOP, "ls-files", "packaging/" + folder).stdout.split()
        for name in map(os.path.basename, shipped):
            assert any(path.endswith("/" + renamed.get(name, name)) for path in installed), name


def test_the_unit_is_enabled_valid_and_hardened():
    script = "systemctl is-enabled ottla; systemd-analyze verify --man=no ottla.service"
    assert in_package_image(script) == "enabled\n"
    in_package_image("systemd-analyze security --offline=true --threshold=20 ottla.service")


def test_an_upgrade_keeps_the_settings_and_a_purge_the_data():
    in_package_image("""dpkg --verify ottla
        echo num.partitions=3 >> /etc/ottla/server.properties
        touch /var/lib/ottla/records
        dpkg -i /ottla.deb
        grep -q ^num.partitions=3 /etc/ottla/server.properties
        dpkg --purge ottla
        test -e /var/lib/ottla/records
        test -z "$(find /etc /usr/bin -name 'ottla*' -o -name 'kafka-*')"
        """)


if __name__ == "__main__":
    engine.start(prepare)
    cases.main(engine.LAYER, globals())
