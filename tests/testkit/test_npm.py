#!/usr/bin/env python3
"""The npm package, under Vitest."""

import functools
import shutil
import subprocess
import tempfile
from pathlib import Path

from user_project import HERE, ONLY_LINUX, TOP, Project, examples

import cases
import toolchains

TAGS = {"*": "node"}


def modules(source):
    files = [source / name for name in ("package.json", "package-lock.json", ".npmrc")]
    with toolchains.cached("testkit-modules", files) as (folder, new):
        if new:
            for file in files:
                shutil.copy(file, folder)
            words = ["npm", "ci", "--include=dev", "--ignore-scripts"]
            toolchains.run(words, cwd=folder, env=toolchains.tool_environment())
    return folder + "/node_modules"


@functools.cache
def project():
    new = Project("node", "*-npm.tgz")
    npm = Path(shutil.which("npm", path=toolchains.tool_environment()["PATH"])).resolve()
    new.add(npm.parents[1], "bin/.npm")
    shutil.copy(toolchains.node(), new.path / "bin")
    (new.path / "bin/npm").touch(0o755)
    new.write("bin/npm", '#!/bin/sh\nexec node bin/.npm/bin/npm-cli.js --offline "$@"\n')
    new.add(modules(HERE / "node"), "node_modules")
    new.env["npm_config_update_notifier"] = "false"
    new.install("npm install")
    for name, text in zip(("orders.test.ts", "setup.ts"), examples("ts"), strict=True):
        new.write(name, text)
    new.write("vitest.config.js", 'export default { test: { globalSetup: "setup.ts" } };')
    new.env["PATH"] += f":{new.path}/node_modules/.bin"
    return new


def test_the_example_and_the_whole_api_work():
    assert "4 passed" in project().run("vitest run --no-color --testTimeout 120000 orders api")


def test_the_types_accept_the_tests_and_reject_a_mistake():
    project().write("wrong.ts", 'import { start } from "ottla"; start({ brokers: "3" });')
    command = "tsc --noEmit --strict --skipLibCheck --module nodenext *.ts"
    (error,) = project().run(command, status=2).splitlines()
    assert error.startswith("wrong.ts") and "'number'" in error


def test_a_killed_runner_leaves_nothing():
    project().check_kill("vitest run --pool threads hangs")


def test_a_forgotten_cluster_lets_the_program_end():
    code = "require('ottla').start().then(cluster => console.log(cluster.bootstrapServers))"
    assert project().run(f'node -e "{code}"').startswith("127.0.0.1:")


def test_other_systems_are_pointed_to_the_image():
    code = "Object.defineProperty(process, 'platform', {value: 'darwin'}); require('ottla').start()"
    assert "Error: " + ONLY_LINUX in project().run(f'node -e "{code}"', status=1)


@cases.tag("ci")
def test_the_sources_pass_the_linters():
    source = TOP / "testkit/node"
    with tempfile.TemporaryDirectory() as folder:
        copy = Path(folder, "node")
        shutil.copytree(source, copy, ignore=shutil.ignore_patterns("node_modules", "dist"))
        (copy / "node_modules").symlink_to(modules(source))
        for script in "lint", "typecheck":
            words = ["npm", "run", script]
            subprocess.run(words, cwd=copy, env=toolchains.tool_environment(), check=True)


if __name__ == "__main__":
    cases.main("testkit", globals())
