#!/usr/bin/env python3
"""A release has filled its disk to the last byte, and this build gets out.

Release 0.2.0 leaves no reserve. Later ones leave the part of theirs that they have not used.
"""

import functools
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import full_disk
import metrics
import releases
from client import STORAGE_ERROR, Client
from full_disk import LARGE, SMALL
from mounts import Mounted, enter_namespace
from ottla import Broker

TAGS = {
    "*_on_ext4_*": "slow",
    "*_on_xfs_*": "slow",
    "*_84aa620": "slow",
    "*_dd67d65": "slow",
    "*_8c2a3f3": "slow",
    "*_7029478": "slow",
    "*_de7c2d9": "slow",
}


def get_out(kind, mib, size, way_out, release):
    with Mounted(kind, mib) as disk:
        broker = Broker(metrics.listener(), data_dir=disk.data)
        broker.binary = release
        with broker:
            with Client(broker.port) as client:
                full_disk.create_topics(client)
                assert full_disk.fill(client, size) == STORAGE_ERROR
            broker.stop()
            disk.take_the_rest()
            os.truncate(broker.log_path, 0)
            broker.binary = None
            broker.start()
            full_disk.get_out(broker, way_out)


if __name__ == "__main__":
    enter_namespace("upgrade")
    scenarios = {
        f"{way_out.__name__}_on_{kind}": functools.partial(get_out, kind, mib, size, way_out)
        for kind, mib, size, way_out in (
            ("ext4", 120, LARGE, full_disk.delete_records),
            ("ext4", 120, SMALL, full_disk.delete_topic),
            ("tmpfs", 120, SMALL, full_disk.lower_retention),
            ("tmpfs", 120, LARGE, full_disk.delete_topic),
            ("xfs", 320, LARGE, full_disk.lower_retention),
            ("xfs", 320, SMALL, full_disk.delete_records),
            ("xfs", 320, LARGE, full_disk.delete_topic),
        )
    }
    cases.main("upgrade", releases.for_later(**scenarios))
