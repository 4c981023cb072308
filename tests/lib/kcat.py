"""Runs kcat, the stock command-line client."""
import shutil
import subprocess

import cases
import toolchains

TIMEOUT_S = 60


def require():
    """Skips the case if kcat is not installed, or fails it with CI=true."""
    try:
        if not shutil.which("kcat"):
            raise toolchains.missing("no kcat: apt-get install kcat")
    except toolchains.Unavailable as why:
        raise cases.Skip(why) from why


def kcat(bootstrap, *words, lines=()):
    """The lines that kcat prints when it is given these lines; it must exit with 0."""
    require()
    done = subprocess.run(["kcat", "-b", bootstrap, *words], capture_output=True, text=True,
                          input="".join(line + "\n" for line in lines), timeout=TIMEOUT_S)
    assert done.returncode == 0, f"kcat {' '.join(words)}: {done.stderr}"
    return done.stdout.splitlines()
