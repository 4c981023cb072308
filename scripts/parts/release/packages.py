"""Packs the installed tree as an archive, a Debian package and an RPM, and packs the chart."""

import os
import shutil
from pathlib import Path

from context import GLIBC, MACHINES, TOP, Release, conda_programs, run

HELM = "kubernetes-helm==4.2.0"


def write_tar(release: Release, target: Path, folder: Path, *names: str) -> None:
    """The same files give the same bytes. The archive is compressed if its name says so."""
    options = ["--format=gnu", "--sort=name", f"--mtime=@{release.epoch}", "--mode=u+w,go=rX"]
    options += ["--owner=0", "--group=0", "--numeric-owner"]
    if target.suffix.endswith("gz"):
        options.append("--use-compress-program=gzip -9n")
    run("tar", *options, "-cf", target, *names, cwd=folder)


def copy_tree(source: Path, target: Path) -> Path:
    """The copies are new, so that the packagers lower all their times to SOURCE_DATE_EPOCH."""
    run("cp", "-R", source, target)
    return target


def archive(release: Release) -> None:
    """It runs from any folder. Its systemd unit is for /usr/local."""
    for architecture in release.architectures:
        name, root = release.name(architecture), release.root(architecture)
        tree = copy_tree(root / "usr", release.scratch("archive") / name)
        shutil.copy(root / "etc/ottla/server.properties", tree / "share/ottla")
        unit = tree / "lib/systemd/system/ottla.service"
        unit.write_text(unit.read_text().replace("/usr/", "/usr/local/"))
        write_tar(release, release.output / f"{name}.tar.gz", tree.parent, name)


def deb(release: Release) -> None:
    for architecture in release.architectures:
        root = copy_tree(release.root(architecture), release.scratch("deb") / "root")
        # Slim systems delete all documentation but this file.
        text = (TOP / "LICENSE").read_text() + "\n" + release.notices(architecture).read_text()
        (root / "usr/share/doc/ottla/copyright").write_text(text)
        fields = (release.package_version, architecture, f"libc6 (>= {GLIBC})")
        run(TOP / "packaging/debian/build", root, *fields, release.output)


def rpm(release: Release) -> None:
    for architecture in release.architectures:
        folder = release.scratch("rpm")
        macros = {
            "_topdir": folder,
            "_dbpath": folder / "database",
            "ottla_root": release.root(architecture),
            "ottla_version": release.package_version,
        }
        options = [f"--define={name} {value}" for name, value in macros.items()]
        options.append(f"--target={MACHINES[architecture]}-linux")
        run("rpmbuild", "-bb", *options, TOP / "packaging/rpm/ottla.spec")
        (package,) = folder.glob("RPMS/*/*.rpm")
        shutil.copy(package, release.output)


def chart(release: Release) -> None:
    folder = release.scratch("chart")
    source = copy_tree(TOP / "packaging/helm/ottla", folder / "source")
    shutil.copy(TOP / "LICENSE", source)
    if repository := os.environ.get("OTTLA_IMAGE"):
        values = source / "values.yaml"
        default = "repository: ottla\n"
        values.write_text(values.read_text().replace(default, f"repository: {repository}\n"))
    versions = (f"--version={release.version}", f"--app-version={release.version}")
    run(conda_programs(HELM) / "helm", "package", *versions, source, cwd=folder)
    name = f"ottla-{release.version}.tgz"
    run("tar", "-xf", name, cwd=folder)  # Helm's own archive has the time of the build
    write_tar(release, release.output / name, folder, "ottla")
