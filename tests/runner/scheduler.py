"""The queue: runs the tasks of all layers in a number of slots, the longest first.

A task is a process group with a folder of its own. The group is killed when the task ends, times
out or is interrupted. No task is ever retried.
"""

import contextlib
import os
import re
import shutil
import subprocess
import time

import rows
from jobs import kill_group
from leash import on_leash

POLL_S = 0.02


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


def run(tasks, slots, logs, estimate, on_end, on_wait):
    """Calls on_end(Running, rows) for each task, and on_wait([Running]) between polls."""
    waiting = sorted(tasks, key=lambda task: (task.is_alone, -estimate(task)))
    running = []
    try:
        while waiting or running:
            while waiting and waiting[0].slots + sum(one.task.slots for one in running) <= slots:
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
