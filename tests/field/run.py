"""Layer `field`: cases that broke Kafka-compatible brokers in the field, each by its id.

A case is a function case_ID_what_breaks in cases/*.py. One that takes an argument gets the
bootstrap address of a broker that all such cases share; one that takes none starts its own. The
scripts in repro/ run as they are against the shared broker.

usage: run.py [WORD..]     only the cases whose name holds one of the words, e.g. run.py g1 f4_
       run.py --list       the names of the cases
"""
import importlib
import inspect
import os
import pkgutil
import sys

HERE = os.path.dirname(os.path.abspath(__file__))
sys.path[:0] = [HERE, os.path.join(HERE, "cases"), os.path.join(HERE, "..", "lib")]

import tiers  # noqa: E402
import toolchains  # noqa: E402
from jobs import Job, run_jobs  # noqa: E402
from ottla import new_broker  # noqa: E402
from results import add_unavailable  # noqa: E402

LAYER = "field"
SETTINGS = {"num.partitions": 4, "auto.create.topics.enable": "true",
            "group.initial.rebalance.delay.ms": 0,
            "log.retention.hours": -1}  # some cases produce records with old timestamps
REPRO = ("h1_apiversions_future", "g6_offsetfetch", "p2_sequences")


def cases():
    """(name, module, function, takes the shared broker)"""
    for info in pkgutil.iter_modules([os.path.join(HERE, "cases")]):
        for name, case in inspect.getmembers(importlib.import_module(info.name),
                                             inspect.isfunction):
            if name.startswith("case_"):
                yield name[5:], info.name, name, bool(inspect.signature(case).parameters)


def jobs(bootstrap, wanted):
    lib = os.path.join(HERE, "..", "lib")
    env = {"PYTHONPATH": lib, "B": bootstrap, "PYTHONDONTWRITEBYTECODE": "1"}
    for name, module, function, _ in cases():
        yield Job(name, [sys.executable, os.path.join(HERE, "case.py"), bootstrap, module,
                         function], timeout_s=180, env=env)
    for name in REPRO:
        yield Job("repro:" + name, [sys.executable, os.path.join(HERE, "repro", name + ".py")],
                  timeout_s=60, env=env)
    if not wanted("repro:t1_txn"):
        return
    try:
        yield Job("repro:t1_txn", [toolchains.python(), os.path.join(HERE, "repro", "t1_txn.py")],
                  timeout_s=120, env=env)
    except toolchains.Missing as why:
        add_unavailable(LAYER, "repro:t1_txn", why)


def main(words):
    def wanted(name):
        return any(word in name for word in words) if words else tiers.includes(name)
    with new_broker(overrides=SETTINGS, name="broker-field") as broker:
        run_jobs(LAYER, [job for job in jobs(broker.bootstrap, wanted) if wanted(job.test)],
                 parallel=3)


def list_selected():
    names = [case[0] for case in cases()] + ["repro:" + name for name in (*REPRO, "t1_txn")]
    sys.stdout.writelines(name + "\n" for name in names)


if __name__ == "__main__":
    if sys.argv[1:] == ["--list"]:
        list_selected()
    else:
        main(sys.argv[1:])
