"""Finds the program, and runs it as the `ottla` command."""

import os
import platform
import signal
import sys
from pathlib import Path


class OttlaError(RuntimeError):
    """The cluster did not start, or has rejected a request."""


def find_program() -> str:
    if platform.system() != "Linux":
        raise OttlaError("Ottla runs only on Linux, so use its container image on this system.")
    bundled = Path(__file__).parent / "bin" / "ottla"
    if not os.environ.get("OTTLA_BINARY") and not bundled.exists():
        raise OttlaError(
            "This wheel has no program: install the one for amd64 or arm64 with glibc 2.34, "
            "set OTTLA_BINARY, or use Ottla's container image."
        )
    return os.environ.get("OTTLA_BINARY") or str(bundled)


def main() -> None:
    try:
        program = find_program()
        if os.path.realpath(program) == os.path.realpath(sys.argv[0]):
            del os.environ["OTTLA_BINARY"]  # it names this very script
            program = find_program()
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        os.execv(program, ["ottla", *sys.argv[1:]])
    except (OttlaError, OSError) as error:
        sys.exit(f"ottla: {error}")
