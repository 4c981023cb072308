#!/usr/bin/env python3
"""A file system that is really full, or becomes read-only: small ones, mounted in a mount namespace
of this test's own. Skipped where mounting is not allowed.
"""
import os
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import cases  # noqa: E402
from mounts import Mounted, enter_namespace  # noqa: E402

if __name__ == "__main__":
    enter_namespace()

from account import Account, log_says  # noqa: E402
from client import LOST, STORAGE_ERROR, Client, batch, wait_for  # noqa: E402
from ottla import Broker  # noqa: E402

SMALL = {"journal.size.bytes": 33554432, "journal.file.bytes": 1048576, "num.partitions": 1,
         "checkpoint.interval.ms": 1000}


def fill(kind):
    """Records fill the disk; a big file goes, and the broker comes back by itself."""
    with Mounted(kind, 250) as disk:
        ballast = os.path.join(disk.path, "ballast")
        with open(ballast, "wb") as file:
            file.write(bytes(110 << 20))
        with Broker(SMALL, data_dir=os.path.join(disk.path, "data")) as broker:
            account = Account(broker.port)
            error = account.put_until_error(limit=5000, size=100000)
            print("full with %d MiB free: error %s" % (disk.free_mib(), error))
            assert error in (STORAGE_ERROR, None), "error %d" % error
            with Client(broker.port) as client:
                assert account.put(client) == STORAGE_ERROR
            log_says(broker, "ERROR", "Free some space")
            assert broker.alive()
            os.unlink(ballast)
            account.wait_until_it_accepts()
            account.check()
            broker.kill9()
            broker.start()
            account.check()


def test_full_tmpfs():
    fill("tmpfs")


def test_full_ext4():
    fill("ext4")


def test_a_deleted_topic_makes_room():
    """The disk fills while the topic's files wait for file.delete.delay.ms: nobody else frees it."""
    with Mounted("tmpfs", 400) as disk:
        with Broker(SMALL, data_dir=os.path.join(disk.path, "data")) as broker:
            data = batch([bytes(900000)])
            with Client(broker.port) as client:
                for topic in ("old", "new"):
                    client.create_topic(topic, 1, file_delete_delay_ms=5000)
                for _ in range(170):
                    assert client.produce("old", 0, data)[0] == 0
                client.delete_topics(["old"])
                while client.produce("new", 0, data)[0] == 0:
                    pass

            def accepts():
                try:
                    with Client(broker.port, timeout_s=5) as client:
                        return client.produce("new", 0, data)[0] == 0
                except LOST:
                    return False

            wait_for("room", accepts, 40)


def test_start_on_a_full_disk():
    """A broker that was killed on a full disk starts, and goes on when there is space."""
    with Mounted("ext4", 300) as disk:
        ballast = os.path.join(disk.path, "ballast")
        with open(ballast, "wb") as file:
            file.write(bytes(120 << 20))
        broker = Broker(SMALL, data_dir=os.path.join(disk.path, "data"))
        try:
            broker.start()
            account = Account(broker.port)
            account.put_until_error(limit=5000, size=100000)
            broker.kill9()
            rest = disk.take_the_rest()
            broker.start()
            error = account.put_until_error(limit=5000, size=100000)
            assert error in (STORAGE_ERROR, None), error
            log_says(broker, "ERROR", "Free some space")
            os.unlink(rest)
            os.unlink(ballast)
            account.wait_until_it_accepts()
            account.check()
            broker.stop()
        except BaseException:
            print(broker.log_tail())
            raise
        finally:
            broker.close()


def test_first_start_on_a_full_disk():
    """Nothing can be made there: the process ends, and says what to do."""
    with Mounted("ext4", 100) as disk:
        rest = disk.take_the_rest()
        broker = Broker(SMALL, data_dir=os.path.join(disk.path, "data"))
        try:
            broker.spawn()
            assert broker.process.wait(20) == 1
            broker.process = None
            log_says(broker, "ERROR", "Cannot start", "Free some space",
                     "restart the broker")
            os.unlink(rest)
            broker.start()
            broker.stop()
        finally:
            broker.close()


def test_file_system_error_makes_it_read_only():
    """ext4 finds an error (it is told to) and goes read-only, as with errors=remount-ro."""
    with Mounted("ext4", 300, "loop,errors=remount-ro") as disk:
        with Broker(SMALL, data_dir=os.path.join(disk.path, "data")) as broker:
            account = Account(broker.port)
            account.put_many(200)
            disk.break_file_system()
            error = account.put_until_error()
            assert error in (STORAGE_ERROR, None), error
            log_says(broker, "ERROR", "Cannot write to the data directory")
            broker.kill9()
            disk.repair()
            broker.start()
            account.wait_until_it_accepts()
            account.check()


OPTIONS = None
if __name__ == "__main__":
    cases.main("disk", globals())
