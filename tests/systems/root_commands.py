"""Commands in another root directory.

A command gets its own mount and PID namespaces, so no mount or process outlives it. It shares the
machine's network.
"""

import os
import re
import subprocess
from pathlib import Path

from leash import on_leash

PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
# The settings with which this machine reaches the registries.
NETWORK_SETTINGS = re.compile(r"\w+_proxy|pip_\w+|npm_config_\w+|ssl_cert_\w+", re.I)
# With chroot in place of pivot_root, the kernel would deny new user namespaces.
ENTER = """
mount --bind "$0" "$0"
cd "$0"
mount -t proc proc proc
mount --rbind /dev dev
mount --rbind /sys sys
cp /etc/hosts /etc/resolv.conf etc
while [ "$1" != -- ]; do mkdir -p ".$3"; mount --bind -o "$1" "$2" ".$3"; shift 3; done
shift
pivot_root . mnt
umount --lazy /mnt
cd /src
trap : INT
"$@"
exit
"""


class Root:
    """mounts: {path inside: (directory outside, "ro" or "rw")}. Commands start in /src."""

    def __init__(self, folder, mounts=None, env=None):
        self.folder, self.mounts, self.env = Path(folder), mounts or {}, env or {}

    def command(self, *words, **env):
        kept = {key: text for key, text in os.environ.items() if NETWORK_SETTINGS.fullmatch(key)}
        variables = {**kept, "HOME": "/root", "PATH": PATH, **self.env, **env}
        argv = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-ec", ENTER]
        argv.append(self.folder)
        for inside, (outside, mode) in self.mounts.items():
            argv += [mode, outside, inside]
        argv += ["--", "env", "-i", *(f"{key}={text}" for key, text in variables.items()), *words]
        return [str(word) for word in argv]

    def run(self, *words, stdin="", timeout_s=1800, **env):
        """The standard output of a command that must succeed."""
        done = subprocess.run(
            self.command(*words, **env),
            input=stdin,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=timeout_s,
            preexec_fn=on_leash(),
        )
        assert done.returncode == 0, (done.stdout + done.stderr)[-6000:]
        return done.stdout
