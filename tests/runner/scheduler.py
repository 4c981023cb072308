"""The queue: runs the tasks of all layers in a number of slots, the longest first.

A task's slots are a guess at its use of the CPU. Many slow tasks only wait, so the queue adds slots
while the cores have idle time, and takes them back while they have none.

A task is a process group with a folder of its own. The group is killed when the task ends, times
out or is interrupted. No task is ever retried.
"""

import contextlib
import os
import re
import shutil
import subprocess
import time
from pathlib import Path

import rows
from jobs import kill_group
from leash import on_leash
from plan import CORE

POLL_S = 0.02
MEASURE_S = 1
IDLE_SHARE = 0.1  # of the cores' time; with less, they count as busy


def start(argv, **more):
    return subprocess.Popen(
        argv, stdin=subprocess.DEVNULL, start_new_session=True, preexec_fn=on_leash(), **more
    )


def stop(process):
    kill_group(process)
    process.wait()


class Running:
    def __init__(self, task, logs):
        self.task, self.started = task, time.monotonic()
        suffix = f".{task.round}" if task.round > 1 else ""
        self.folder = logs / (re.sub(r"\W+", "-", task.title) + suffix)
        if self.folder.exists():  # OTTLA_RESULTS names the directory of an earlier run
            shutil.rmtree(self.folder)
        self.folder.mkdir(parents=True)
        env = {**os.environ, **task.env, "PYTHONUNBUFFERED": "1", "OTTLA_LOG_DIR": self.folder}
        env["OTTLA_RESULTS_TSV"] = self.folder / "rows.tsv"
        if task.tests[0].kind == "runner":
            env["OTTLA_SELECTION"] = self.folder / "selection.txt"
            env["OTTLA_SELECTION"].write_text("".join(test.name + "\n" for test in task.tests))
        with open(self.folder / "output.log", "wb") as log:
            self.process = start(task.argv, stdout=log, stderr=log, env=env, cwd=task.cwd)

    @property
    def seconds(self):
        return time.monotonic() - self.started

    def poll(self):
        """The task's rows, or None while it runs."""
        status = self.process.poll()
        if status is None and self.seconds < self.task.timeout_s:
            return None
        stop(self.process)
        return rows.of_task(self.task, self.folder, status, self.seconds)


@contextlib.contextmanager
def busy_processes(count):
    with contextlib.ExitStack() as stack:
        for _ in range(count):
            stack.callback(stop, start(["sh", "-c", "while :; do :; done"]))
        yield


def core_times():
    """(idle, all) ticks of the cores that this process may use. A wait for a disk is not idle."""
    names = {f"cpu{core}" for core in os.sched_getaffinity(0)}
    lines = [line.split() for line in Path("/proc/stat").read_text().splitlines()]
    cores = [list(map(int, line[1:9])) for line in lines if line[0] in names]
    return sum(core[3] for core in cores), sum(map(sum, cores))


class Capacity:
    """At most `jobs` tasks run at once. They have `jobs` slots, and up to CORE times as many."""

    def __init__(self, jobs, times):
        self.jobs = self.slots = jobs
        self.times = times

    def adjust(self, times):
        """Takes core_times() every MEASURE_S."""
        idle, total = (now - then for now, then in zip(times, self.times, strict=True))
        step = 1 if idle > IDLE_SHARE * total else -1
        self.slots = min(max(self.slots + step, self.jobs), CORE * self.jobs)
        self.times = times

    def admits(self, task, running):
        tasks = [task, *running]
        if any(one.is_alone for one in tasks):
            return not running
        return len(tasks) <= self.jobs and sum(one.slots for one in tasks) <= self.slots


def run(tasks, slots, logs, estimate, on_end, on_wait):
    """Calls on_end(Running, rows) for each task, and on_wait([Running]) between polls."""
    waiting = sorted(tasks, key=lambda task: (task.is_alone, -estimate(task)))
    running, capacity, measured = [], Capacity(slots, core_times()), time.monotonic()
    try:
        while waiting or running:
            if time.monotonic() - measured >= MEASURE_S:
                measured = time.monotonic()
                capacity.adjust(core_times())
            while waiting and capacity.admits(waiting[0], [one.task for one in running]):
                running.append(Running(waiting.pop(0), logs))
            on_wait(running)
            time.sleep(POLL_S)
            for one in list(running):
                if (found := one.poll()) is not None:
                    running.remove(one)
                    on_end(one, found)
    finally:
        for one in running:
            stop(one.process)
