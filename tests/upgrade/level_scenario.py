"""The archive of all kinds of data that came with one format level."""

import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import level6
from clusters import SingleNode


class LevelScenario(archives.Scenario):
    """KINDS is the level's module. The source of its mirrors is in the archive too."""

    def set_up(self):
        settings = self.KINDS.SETTINGS | self.store.settings | self.snapshots
        self.cluster = level6.new_cluster(self.NODES, settings)
        self.source = SingleNode(level6.SOURCE_SETTINGS)

    def write(self, binary):
        self.source[1].binary = binary
        self.source.start_all()
        self.kinds = self.KINDS.write_kinds(self.start(binary), self.store, self.source)
        has_snapshot = "Wrote a metadata snapshot" in self.cluster[1].log()
        level6.expect(has_snapshot, bool(self.snapshots))

    def prepare(self):
        """Gives the nodes the settings that the kinds have added, and starts the source."""
        for kind in self.kinds:
            if hasattr(kind, "configure"):
                kind.configure()
        if any(hasattr(kind, "source") for kind in self.kinds):
            self.source.start_all()

    def check(self):
        self.prepare()
        self.start()
        for _ in self.restarts():
            level6.check(self.kinds)
