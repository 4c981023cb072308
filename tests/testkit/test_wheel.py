#!/usr/bin/env python3
"""The wheel, under pytest with xdist."""

import functools
import sys
from pathlib import Path

from user_project import HERE, ONLY_LINUX, Project, examples

import cases
import toolchains

TAGS = {"*": "ci"}


@functools.cache
def project():
    new = Project("python", "*.whl")
    new.add(toolchains.venv(HERE / "python/requirements.txt") + "/lib", "lib")
    python = Path(sys.executable).resolve()
    if python.is_relative_to(Path.home()):  # which the user cannot read
        new.add(python.parents[1], ".python")
        python = f".python/bin/{python.name}"
    new.run(f"{python} -m venv --without-pip .")
    (new.path / "bin/pip").touch(0o755)
    new.write("bin/pip", '#!/bin/sh\nexec python -m pip "$@"\n')
    new.install("pip install")
    return new


def test_the_example_and_the_whole_api_work():
    project().write("test_orders.py", examples("python")[0])
    assert " 8 passed" in project().run("python -m pytest -n 2 test_orders.py api_cases.py")


def test_a_failed_test_shows_the_brokers_log():
    output = project().run("python -m pytest bad_cases.py -k fails", status=1)
    assert "Ottla node 1" in output and "ready after" in output


def test_a_killed_runner_leaves_nothing():
    project().check_kill("python -m pytest bad_cases.py -k hangs")


def test_other_systems_get_a_wheel_that_points_to_the_image():
    for system, tag in ("Darwin", "macosx_14_0_arm64"), ("Windows", "win_amd64"):
        target = f"--platform {tag} --only-binary :all: --target {system}"
        project().run(f"pip install --no-index --find-links dist --pre {target} ottla")
        code = (
            f"import ottla, platform; platform.system = '{system}'.strip; ottla.Cluster().start()"
        )
        output = project().run(f'cd {system} && python -c "{code}"', status=1)
        assert output.endswith(ONLY_LINUX + "\n")


if __name__ == "__main__":
    cases.main("testkit", globals())
