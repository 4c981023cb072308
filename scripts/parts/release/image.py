"""The image of all architectures as one OCI archive: the Dockerfile's last stage, built by Buildah.

Its Debian system comes from mmdebstrap instead of a registry, because that gives the same bytes for
the same package versions.
"""

import re
import shutil
import sys
from pathlib import Path

import debian_archive
import oci_layout
from context import TOP, Release, cached, run, say
from packages import write_tar

SYSTEM_EPOCH = "1686355200"  # Debian 12.0; a fixed date lets releases share the layer
BOOTSTRAP = [
    "--mode=root",
    "--variant=minbase",
    "--skip=check/qemu,output/dev",
    *(f"--dpkgopt=path-exclude=/usr/share/{name}/*" for name in ("doc", "info", "locale", "man")),
    "--dpkgopt=path-include=/usr/share/doc/*/copyright",
    # These have the settings of the build machine.
    '--customize-hook=cd "$1/etc" && rm -f hostname resolv.conf apt/apt.conf.d/99mmdebstrap',
]
SEARCH_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def launcher(architecture: str) -> list[str]:
    """The words before a command that mounts, and runs programs of this architecture."""
    emulation = [sys.executable, str(Path(__file__).with_name("with_arm64.py"))]
    return [*(emulation if architecture == "arm64" else []), "unshare", "--mount"]


def apt_settings() -> list[str]:
    """The options with which mmdebstrap reaches the mirrors as this machine's apt does."""
    lines = run("apt-config", "dump", "Acquire").splitlines()
    return [f"--aptopt={line}" for line in lines if re.search("Proxy|::Check-", line)]


def system(release: Release, architecture: str) -> Path:
    """A tar file, which is cached until Debian updates one of its packages."""
    (listed,) = re.findall(r'ARG PACKAGES="([^"]*)"', (TOP / "Dockerfile").read_text())
    packages = listed.replace("\\", "").split()
    wanted = ("install", "?essential", "?priority(required)", *packages)
    versions = debian_archive.file_names(release, architecture, *wanted)
    sources = debian_archive.sources()
    with cached(f"system-{architecture}", *BOOTSTRAP, *sources, *versions) as (folder, is_new):
        if is_new:
            say(f"installing Debian for {architecture}")
            options = [f"--architectures={architecture}", f"--include={','.join(packages)}"]
            options += [*BOOTSTRAP, *apt_settings(), debian_archive.SUITE]
            command = ("mmdebstrap", *options, f"{folder}/root.tar", *sources)
            run(*launcher(architecture), *command, env={"SOURCE_DATE_EPOCH": SYSTEM_EPOCH})
    return folder / "root.tar"


def write_context(release: Release, architecture: str) -> Path:
    """Copies, because the modes in a checkout depend on its owner's umask."""
    folder = release.scratch("context")
    (folder / "stage/build").mkdir(parents=True)
    for path in (release.program(architecture), release.notices(architecture)):
        shutil.copy(path, folder / "stage/build")
    run("cp", "-R", "--parents", "LICENSE", "packaging/image", folder, cwd=TOP)
    run("chmod", "-R", "u+w,go=rX", folder)
    last_stage = (TOP / "Dockerfile").read_text().rpartition("\nFROM system\n")[2]
    (folder / "Dockerfile").write_text(f"FROM localhost/system:{architecture}\n{last_stage}")
    return folder


def build(release: Release) -> None:
    folder = release.scratch("image")
    buildah = ["buildah", f"--root={folder}/store", f"--runroot={folder}/run"]
    buildah.append("--storage-driver=vfs")
    labels = {"version": release.version, "revision": release.commit, "created": release.date}
    for architecture in release.architectures:
        empty = run(*buildah, "from", "scratch").strip()
        run(*buildah, "add", empty, system(release, architecture), "/")
        run(*buildah, "config", f"--arch={architecture}", f"--env=PATH={SEARCH_PATH}", empty)
        name = f"system:{architecture}"
        run(*buildah, "commit", "--rm", f"--timestamp={SYSTEM_EPOCH}", empty, name)
        context = write_context(release, architecture)
        options = [
            *(f"--label=org.opencontainers.image.{key}={value}" for key, value in labels.items()),
            "--format=docker",  # OCI's own configuration has no health check
            "--http-proxy=false",
            "--isolation=chroot",
            "--pull-never",
            f"--arch={architecture}",
            f"--build-arg=SOURCE_DATE_EPOCH={release.epoch}",
            f"--build-context=build={context}/stage",
            f"--tag=ottla:{architecture}",
            f"--timestamp={release.epoch}",
        ]
        run(*launcher(architecture), *buildah, "build", *options, context)
        target = f"dir:{folder}/{architecture}"
        run(*buildah, "push", "--disable-compression", f"ottla:{architecture}", target)
    images = [folder / architecture for architecture in release.architectures]
    layout = folder / "layout"
    oci_layout.write(layout, images, release.version)
    names = sorted(path.name for path in layout.iterdir())
    write_tar(release, release.output / f"ottla-{release.version}.oci.tar", layout, *names)
    shutil.rmtree(folder)
