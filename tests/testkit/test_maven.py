#!/usr/bin/env python3
"""The JUnit extension and the artifact for @EmbeddedKafka, under Maven Surefire."""

import functools
import shutil
import subprocess

from user_project import HERE, TOP, Project, examples

import cases
import toolchains

TAGS = {"*": "jvm"}
MAVEN = "mvn -B -ntp -Dmaven.repo.local=.m2/repository"


@functools.cache
def project():
    new = Project("java", "*-maven.tar.gz")
    new.env["JAVA_TOOL_OPTIONS"] = "-XX:TieredStopAtLevel=1 -XX:+UseSerialGC -XX:-UsePerfData"
    new.install("maven.tar.gz")
    (version,) = (new.path / ".m2/repository/ottla/ottla-junit").iterdir()
    new.env["PACKAGE_VERSION"] = version.name
    new.write("src/OrdersTest.java", examples("java")[0])
    # The caller's Maven, which knows any mirror, fills a repository for the user's offline runs.
    poms = [HERE / "java/pom.xml", *TOP.glob("testkit/java/**/pom.xml")]
    with toolchains.cached("testkit-maven", poms) as (folder, is_new):
        if is_new:
            words = [*MAVEN.split(), "test", "-Dgroups=unused"]
            toolchains.run(words, cwd=new.path, env=new.env)
            others = shutil.ignore_patterns("ottla", "_remote.repositories")
            shutil.copytree(new.path / ".m2", folder, ignore=others, dirs_exist_ok=True)
            for origin in new.path.rglob("_remote.repositories"):
                origin.unlink()
    new.add(folder, ".m2")
    return new


def test_the_example_and_the_whole_api_work():
    output = project().run(f"{MAVEN} -o test -Dtest=OrdersTest,ApiTest")
    assert "Tests run: 6, Failures: 0, Errors: 0, Skipped: 0\n" in output


def test_embedded_kafka_tests_run_unchanged():
    output = project().run(f"{MAVEN} -o test '-Dtest=Embedded*'")
    assert "Tests run: 2, Failures: 0, Errors: 0, Skipped: 0\n" in output
    assert output.count("The embedded broker is Ottla") >= 2


def test_a_killed_runner_leaves_nothing():
    project().check_kill(f"{MAVEN} -o test -DforkCount=0 -Dtest=Hangs")


def test_the_sources_are_formatted():
    subprocess.run(["mvn", "-q", "-B", "fmt:check"], cwd=TOP / "testkit/java", check=True)


if __name__ == "__main__":
    cases.main("testkit", globals())
