"""The packages for application tests, which testkit/build makes around the portable programs."""

import sys
from collections.abc import Callable

from context import TOP, Release, run


def package(kind: str) -> Callable[[Release], None]:
    def make(release: Release) -> None:
        words = [kind, f"--out={release.output}"]
        for architecture in release.architectures:
            words.append(f"--program={architecture}={release.program(architecture)}")
            words.append(f"--notices={architecture}={release.notices(architecture)}")
        run(sys.executable, TOP / "testkit/build", *words)

    return make
