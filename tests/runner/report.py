"""The output of a run: progress, failures with their logs, results.tsv and the summary."""

import collections
import json
import shlex
import time

import conditions
import evidence
import rows
import tiers

QUIET_S = 30  # after so long without a line, the running tasks are named
MAX_DETAILED = 3  # failures of one task that are printed with their logs
SLOWEST = 10


def clock(seconds):
    return f"{int(seconds) // 60}:{int(seconds) % 60:02}"


def counts(found):
    total = collections.Counter(row.verdict for row in found)
    return f"{total['PASS']} passed, {total['FAIL']} failed, {total['SKIP']} skipped"


def mark_of(found):
    verdicts = {row.verdict for row in found}
    return "FAIL" if "FAIL" in verdicts else "ok" if "PASS" in verdicts else "skip"


def repeat_command(task, row, options):
    first = task.tests[0]
    options = conditions.sized_for(first, options)
    words = ["coverage"] if first.variant == "coverage" else []
    words += [] if options.is_full_size else [options.tier.replace("quick", "default")]
    words += ["nightly", str(options.minutes)] if first.kind == "search" else []
    words += ["nightly"] if "nightly" in first.tags else []
    words.append(task.layer)
    if first.kind == "meson":
        words += ["--only", first.name + ":"]
    elif any(test.name in (row.test, row.test.partition(":")[0]) for test in task.tests):
        words += ["--only", row.test]
    elif first.kind != "runner":
        words += ["--only", first.program + (":" if first.kind == "script" else "")]
    words += conditions.options_of(first)
    words += ["--seed", str(options.seed)] if options.seed != tiers.FIXED_SEED else []
    words += [f"--{name}" for name in ("reference", "stress") if getattr(options, name)]
    return shlex.join(["./scripts/test", *words])


class Report:
    def __init__(self, folder, options, started):
        self.folder, self.options, self.started = folder, options, started
        self.rows, self.failures, self.covered = [], [], set()
        self.total = self.done = self.setup_s = 0
        self.last_line = time.monotonic()
        earlier = self.continue_after(options.after) if options.after else []
        folder.mkdir(parents=True, exist_ok=True)
        (folder / "finished.json").unlink(missing_ok=True)
        (folder / "results.tsv").write_text("")
        self.add(earlier)

    def continue_after(self, folder):
        earlier = json.loads((folder / "finished.json").read_text())
        self.started -= earlier["seconds"]
        self.setup_s -= earlier["seconds"] - earlier["setup_s"]
        self.failures, self.covered = earlier["failures"], set(map(tuple, earlier["covered"]))
        return rows.read(folder / "results.tsv")

    @property
    def seconds(self):
        return time.monotonic() - self.started

    def say(self, text):
        self.last_line = time.monotonic()
        done = f"{self.done:{len(str(self.total))}}/{self.total}"
        print(f"[{done} {clock(self.seconds):>5}] {text}", flush=True)

    def add(self, found, tests=()):
        self.rows += found
        self.covered |= {(test.run_name, test.name) for test in tests}
        with open(self.folder / "results.tsv", "a") as file:
            file.writelines(row.line() for row in found)

    def begin(self, total, reused):
        self.total = total
        self.setup_s += self.seconds
        if reused:
            self.say(f"{reused} programs passed before and are unchanged; --fresh runs them again")
        self.say(f"running up to {self.options.slots} programs at once, seed {self.options.seed}")

    def on_wait(self, running):
        if time.monotonic() - self.last_line > QUIET_S:
            names = [f"{one.task.title} ({one.seconds:.0f} s)" for one in running]
            self.say("running: " + ", ".join(names))

    def on_end(self, ended, found):
        self.done += 1
        self.add(found, ended.task.tests)
        failed = [row for row in found if row.verdict == "FAIL"]
        self.say(f"{mark_of(found):4} {ended.task.title} ({len(found)} in {ended.seconds:.1f} s)")
        for index, row in enumerate(failed):
            command = repeat_command(ended.task, row, self.options)
            self.failures.append(f"FAIL {row.layer} {row.test}: {row.note}\n  repeat: {command}")
            if index < MAX_DETAILED:
                print(self.failures[-1], self.details(ended, row), sep="\n", flush=True)

    @staticmethod
    def details(ended, row):
        saved, output = evidence.path_of(ended.folder, row.test), ended.folder / "output.log"
        if saved.exists():
            return saved.read_text(errors="replace")[-30000:] + f"--- the output is in {output}\n"
        return evidence.tail(output, 30) + evidence.broker_tails(ended.folder, ended.seconds)

    def finish(self):
        """Prints the summary and returns the exit status."""
        slow = sorted((row for row in self.rows if row.seconds >= 1), key=lambda row: -row.seconds)
        lines = ["", "slowest tests:"] if slow else []
        lines += [f"{row.seconds:7.1f} s  {row.layer} {row.test}" for row in slow[:SLOWEST]]
        lines += ["", f"{'layer':18} {'passed':>7} {'failed':>7} {'skipped':>7}  verdict"]
        total = collections.Counter((row.layer, row.verdict) for row in self.rows)
        for layer in sorted({row.layer for row in self.rows}):
            cells = [f"{total[layer, verdict]:7}" for verdict in ("PASS", "FAIL", "SKIP")]
            own = [row for row in self.rows if row.layer == layer]
            lines.append(" ".join([f"{layer:18}", *cells, "", mark_of(own)]))
        skipped = [row for row in self.rows if row.verdict == "SKIP"]
        lines += [f"SKIP {row.layer} {row.test}: {row.note}" for row in skipped]
        lines += [*self.failures, "", f"Results and logs are in {self.folder}"]
        lines.append(
            f"Time: {clock(self.seconds)}, of which {clock(self.setup_s)} to set up and build"
        )
        print(*lines, counts(self.rows), sep="\n", flush=True)
        state = {"seconds": self.seconds, "setup_s": self.setup_s, "failures": self.failures}
        state["covered"] = sorted(self.covered)
        (self.folder / "finished.json").write_text(json.dumps(state))
        return 1 if self.failures else 0
