"""Follows docs/guide/tutorial.md in a terminal, and compares each output with the page's."""

import re
from functools import partial
from pathlib import Path

from client import wait_for
from ottla import TOP
from terminal import TIMEOUT_S, matches, steps

FROM_ARCHIVE, FROM_CLONE, *STEPS = steps(Path(TOP, "docs/guide/tutorial.md").read_text())
# A partition's leader, three replicas and ISR.
PARTITION = re.compile(r"^ *0 +(\d) +(\d,\d,\d) +([\d,]+)", re.M)


def are_brokers_up(terminal):
    """A reader types more slowly than a broker starts."""
    started = terminal.run("jobs -rp")
    listed = [one for one in terminal.run("ottla cluster status", (0, 1)) if " up " in one]
    return terminal.status() == 0 and len(listed) == len(started)


def masked(lines, killed):
    """Without what differs between runs. Of a broker, it only matters if it is the killed one."""

    def roles(row):
        return str([sorted(one == killed for one in ids.split(",")) for ids in row.groups()])

    return PARTITION.sub(roles, "\n".join(lines)).splitlines()


def follow(terminal):
    killed = killed_on_page = None

    def shows(command, shown):
        return matches(masked(shown, killed_on_page), masked(terminal.run(command), killed))

    try:
        for command, shown in STEPS:
            if command.startswith("leader="):  # the reader takes it from the last output
                killed_on_page = command.removeprefix("leader=")
                killed = PARTITION.search("\n".join(terminal.lines()))[1]
                command = f"leader={killed}"
            if command == "ottla topic describe payments":  # the page says that this takes a moment
                wait_for(str(shown), partial(shows, command, shown), TIMEOUT_S, 0.5)
            else:
                assert shows(command, shown), (command, shown, terminal.lines())
            if command.startswith("kill -9 ${pid"):  # a dying broker still accepts a connection
                terminal.run("wait ${pid[leader]} 2>/dev/null || true")
            if "ottla server" in command:
                wait_for("the brokers", partial(are_brokers_up, terminal), TIMEOUT_S, 0.2)
    except AssertionError:
        if terminal.status() is not None:
            terminal.run("tail -n 30 *.log", (0, 1))
        raise
    assert killed and not terminal.run("jobs -rp")
