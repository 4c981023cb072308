"""Runs a command of the program under test."""

import subprocess

from ottla import BINARY, SANITIZER


def run_ottla(*words, status=0, stdin="", **options):
    """The CompletedProcess, with text. It must have this exit status, or any if that is None."""
    command = [BINARY, *(word if isinstance(word, bytes) else str(word) for word in words)]
    done = subprocess.run(
        command, input=stdin, capture_output=True, text=True, timeout=300, **options
    )
    assert status in (None, done.returncode) and not SANITIZER.search(done.stderr), done
    return done
