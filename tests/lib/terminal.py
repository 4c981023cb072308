"""Types the commands of a manual page into an interactive bash, as a reader would.

A `console` block has commands after "$ ", each followed by its output, in which "…" stands for any
text. An `sh` block is one command without output.
"""

import os
import re
import select
import subprocess
import tempfile
import time
from pathlib import Path

import cases
from leash import on_leash
from ottla import BINARY

BASH = ("bash", "--norc", "--noediting", "-i")
PROMPT = re.compile(r"<status (\d+)>")
JOB_NOTICE = re.compile(r"\[\d+\][-+ ]|\(wd now: ")
TIMEOUT_S = 120


def steps(text):
    """[(command, the lines that the page shows below it)]"""
    found = []
    for kind, block in re.findall(r"^```(console|sh)\n(.*?)^```", text, re.M | re.S):
        if kind == "sh":
            found.append((block.strip(), []))
            continue
        for part in re.split(r"^\$ ", block, flags=re.M)[1:]:
            command, *shown = part.splitlines()
            found.append((command, shown))
    return found


def matches(shown, lines):
    """The width of a table's columns does not count."""
    wanted, got = (re.sub(" +", " ", "\n".join(one).strip()) for one in (shown, lines))
    return re.fullmatch(".*".join(map(re.escape, re.split("\n?…", wanted))), got, re.S) is not None


def isolated_bash():
    """Its loopback network is its own, so the pages' ports are free, and its jobs end with it."""
    words = ["unshare", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"]
    words += [] if os.geteuid() == 0 else ["--map-root-user"]
    if subprocess.run([*words, "true"], capture_output=True).returncode != 0:
        raise cases.Skip("needs root or user namespaces")
    return [*words, "sh", "-c", 'ip link set lo up && exec setsid --ctty "$@"', "sh", *BASH]


class Terminal:
    """`ottla` is the program under test, unless `words` starts a bash somewhere else."""

    def __init__(self, words=None, cwd=None, env=os.environ):
        self.folder = tempfile.TemporaryDirectory(prefix="ottla-test-", ignore_cleanup_errors=True)
        home = self.folder.name
        Path(home, "ottla").symlink_to(BINARY)
        env = {key: env[key] for key in env if not re.match("(?i)kafka_|ottla_|.*_proxy", key)}
        env |= {"PATH": f"{home}:{env['PATH']}", "TMPDIR": home, "XDG_CONFIG_HOME": home}
        self.fd, other = os.openpty()
        self.process = subprocess.Popen(
            words or isolated_bash(),
            cwd=cwd or home,
            env=env | {"PS1": "$ ", "TERM": "xterm"},
            stdin=other,
            stdout=other,
            stderr=other,
            start_new_session=True,
            preexec_fn=on_leash(),
        )
        os.close(other)
        self.output = b""
        self.read_until(lambda: self.output.endswith((b"$ ", b"# ")))
        self.run("stty -echo noflsh; unset HISTFILE; PS1='<status $?>' PS2=")

    def lines(self):
        """What the last command has left on the screen, without the shell's own text."""
        text = PROMPT.sub("", self.output.decode(errors="replace"))
        lines = re.sub(r"\x1b\[[\d;]*[mK]", "", text).split("\r\n")[:-1]
        return [one.rpartition("\r")[2].rstrip() for one in lines if not JOB_NOTICE.match(one)]

    def status(self):
        """None while the command runs."""
        prompt = PROMPT.search(self.output.decode(errors="replace"))
        return int(prompt[1]) if prompt else None

    def read_until(self, condition):
        deadline = time.monotonic() + TIMEOUT_S
        while not condition():
            left = deadline - time.monotonic()
            assert left > 0 and select.select([self.fd], [], [], left)[0], self.output[-3000:]
            self.output += os.read(self.fd, 65536)

    def start(self, command):
        print("$", command)
        self.output = b""
        os.write(self.fd, f"{{ {command}\n}}\n".encode())

    def interrupt(self):
        os.write(self.fd, b"\x03")

    def finish(self, statuses=(0,)):
        self.read_until(lambda: self.status() is not None)
        print(*self.lines(), sep="\n")
        assert self.status() in statuses, (self.status(), self.lines()[-30:])
        return self.lines()

    def run(self, command, statuses=(0,)):
        self.start(command)
        return self.finish(statuses)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        # When the shell exits, the kernel first ends all other processes of its namespace.
        if self.status() is None:
            self.process.kill()
        else:
            os.write(self.fd, b"exit\n")
        self.process.wait(TIMEOUT_S)
        os.close(self.fd)
        self.folder.cleanup()
