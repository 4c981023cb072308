#!/usr/bin/env python3
"""A release has filled its disk to the last byte, and this build gets out.

It leaves the part of its reserve that it has not used. Release 0.2.0 had no reserve.
"""

import functools
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases
import full_disk
import metrics
import releases
from client import STORAGE_ERROR, Client
from full_disk import LARGE, SMALL
from mounts import Mounted, enter_namespace
from ottla import Broker

TAGS = {"*_on_ext4_*": "slow", "*_on_xfs_*": "slow"}


def get_out(kind, mib, size, way_out, has_reserve, release):
    with Mounted(kind, mib) as disk:
        broker = Broker(metrics.listener(), data_dir=disk.data)
        broker.binary = release
        with broker:
            with Client(broker.port) as client:
                full_disk.create_topics(client)
                assert full_disk.fill(client, size) == STORAGE_ERROR
            broker.stop()
            if not has_reserve:
                Path(broker.data_dir, ".reserve").unlink(missing_ok=True)
            disk.take_the_rest()
            os.truncate(broker.log_path, 0)
            broker.binary = None
            broker.start()
            full_disk.get_out(broker, way_out)


if __name__ == "__main__":
    enter_namespace("upgrade")
    scenarios = {
        f"{way_out.__name__}_on_{kind}{suffix}": functools.partial(
            get_out, kind, mib, size, way_out, has_reserve
        )
        for suffix, has_reserve in (("", True), ("_no_reserve", False))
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
    cases.main("upgrade", releases.for_last(**scenarios))
