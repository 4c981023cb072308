"""Directories that a release has written, kept in archives/VERSION/NAME.tar.xz.

An archive has a folder for each node, the remote store, and expected.json. Today's build opens it
in a new temporary directory and on free ports.
"""

import json
import lzma
import math
import os
import re
import shutil
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack
from functools import partial
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import expected
import releases
import tiering
from cluster import Cluster
from clusters import YEAR_MS, restart_all, use
from faulty import HeldClock
from histories import SNAPSHOTS

FOLDER = Path(__file__).with_name("archives")
ENDS = {"stopped": Cluster.stop, "killed": Cluster.kill}
LATER_MS = int(os.environ.get("OTTLA_ARCHIVE_YEARS", "1")) * YEAR_MS


class Scenario:
    """A kind of archive.

    `set_up` makes the clusters, as attributes, and starts none. `write` runs on the release, and
    the attributes that it adds are the expected values. `check` runs on today's build, and gets
    them back. A scenario with a LAST_LEVEL has no `write`, because no new release has its data.
    """

    LEVEL, LAST_LEVEL = 1, math.inf  # of the releases that have this archive
    ENDS = tuple(ENDS)

    def __init__(self, release, end):
        self.release, self.end = release, ENDS[end]
        # The metadata records come from a snapshot after a stop, and from the log after a kill.
        self.snapshots = SNAPSHOTS if end == "stopped" else {}
        self.clock, self.ahead_ms = None, 0  # of the brokers
        self.exits = ExitStack()
        self.store = self.exits.enter_context(tiering.directory())
        self.set_up()
        self.live = dict(vars(self))

    @classmethod
    def name(cls):
        return re.sub(r"(?<=.)([A-Z])", r"_\1", cls.__name__).lower()

    def clusters(self):
        return {name: one for name, one in self.live.items() if isinstance(one, Cluster)}

    def folders(self):
        """{name in the archive: path}"""
        found = {"store": self.store.path}
        for name, cluster in self.clusters().items():
            found |= {f"{name}{node}": Path(cluster[node].own_dir) for node in cluster}
        return found

    def set_clock(self, ahead_ms):
        self.clock, self.ahead_ms = HeldClock(), ahead_ms
        self.clock.set_wall(ahead_ms)
        for cluster in self.clusters().values():
            cluster.env = self.clock.env  # for commands
            for node in cluster:
                cluster[node].env |= self.clock.env

    def share_clock(self):
        """Lets clusters.in_the_future move it."""
        for cluster in self.clusters().values():
            cluster.clock, cluster.ahead_ms = self.clock, self.ahead_ms

    def start(self, binary=None):
        """Starts the cluster, and returns it."""
        return use(self.cluster, binary).start_all()

    def restarts(self):
        """Yields on the release's data, and after a restart with what today's build has added.
        The restart does not depend on the date, so the run with a later clock omits it."""
        yield
        if not self.ahead_ms:
            restart_all(self.cluster, self.end, None)
            yield

    def end_all(self):
        for cluster in self.clusters().values():
            for node in cluster:
                if cluster[node].alive():
                    self.end(cluster, node)

    def __enter__(self):
        for cluster in self.clusters().values():
            self.exits.push(cluster)
        return self

    def __exit__(self, *failure):
        return self.exits.__exit__(*failure)


def pack(kind, release, end, path):
    """Lets the release write the scenario's data, and saves that."""
    with kind(release, end) as scenario, tempfile.TemporaryDirectory() as stage:
        scenario.set_clock(0)
        scenario.share_clock()
        scenario.write(release.binary())
        scenario.end_all()
        values = {name: one for name, one in vars(scenario).items() if name not in scenario.live}
        del values["live"]
        document = {
            "cluster_ids": {name: one.cluster_id for name, one in scenario.clusters().items()},
            "values": {name: expected.encode(one, scenario.live) for name, one in values.items()},
        }
        Path(stage, "expected.json").write_text(json.dumps(document, indent=1))
        for name, folder in scenario.folders().items():
            if folder.exists():
                copy = ["cp", "-a", "--sparse=always", folder, Path(stage, name)]
                subprocess.run(copy, check=True)
        for log in Path(stage).glob("*/*.log"):
            log.unlink()
        # This format keeps the times of files to the nanosecond, which segment-summaries has.
        options = ["--format=posix", "--pax-option=delete=atime,delete=ctime", "--sparse"]
        options += ["--sort=name", "--owner=0", "--group=0", "--numeric-owner"]
        tar = subprocess.check_output(["tar", "-c", *options, "-C", stage, "."])
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(lzma.compress(tar, preset=6))


def path_of(kind, release, end):
    return FOLDER / release.version / f"{kind.name()}_{end}.tar.xz"


def touch_active_segments(folder, now):
    """A broker takes this time for the last write of the log's producers, and forgets them after
    25 days at most."""
    for log in {path.parent for path in Path(folder).glob("*/*/*-[0-9]*/*.log")}:
        os.utime(max(log.glob("*.log")), (now, now))


def unpack(kind, release, end, ahead_ms=0):
    """The scenario with the archive's directories and values. No node runs yet."""
    scenario = kind(release, end)
    with tempfile.TemporaryDirectory() as stage:
        tar = lzma.decompress(path_of(kind, release, end).read_bytes())
        subprocess.run(["tar", "-x", "--no-same-owner", "-C", stage], input=tar, check=True)
        touch_active_segments(stage, time.time() + ahead_ms / 1000)
        for name, folder in scenario.folders().items():
            for entry in Path(stage).glob(name + "/*"):
                folder.mkdir(exist_ok=True)
                shutil.move(entry, folder)
        document = json.loads(Path(stage, "expected.json").read_text())
    for name, cluster in scenario.clusters().items():
        cluster.cluster_id = document["cluster_ids"][name]
        for broker in cluster.nodes.values():
            if "cluster.id" in broker.overrides:
                broker.overrides["cluster.id"] = cluster.cluster_id
    for name, value in document["values"].items():
        setattr(scenario, name, expected.decode(value, scenario.live))
    scenario.set_clock(ahead_ms)
    return scenario


def check(kind, release, end, ahead_ms):
    with unpack(kind, release, end, ahead_ms) as scenario:
        scenario.check()


def archives_of(kind):
    """[(release, end)] of the archives that the scenario must have."""
    chosen = [one for one in releases.ALL if kind.LEVEL <= one.level <= kind.LAST_LEVEL]
    return [(release, end) for release in chosen for end in kind.ENDS]


def cases_for(kinds):
    """Cases for cases.main: each archive at today's clock, and a year later."""
    found = {}
    for kind in kinds:
        for release, end in archives_of(kind):
            name = f"test_{kind.name()}_{end}_from_{release.version}"
            found[name] = partial(check, kind, release, end, 0)
            found[name + "_a_year_later"] = partial(check, kind, release, end, LATER_MS)
    return found
