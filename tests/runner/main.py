"""The program behind scripts/test: selects tests, installs and builds for them, and runs them."""

import dataclasses
import os
import signal
import sys
import time
from pathlib import Path

sys.path += [str(Path(__file__).resolve().parents[1] / name) for name in ("lib", "tidy")]

import coverage_report
import past_runs
import plan
import prepare
import scheduler
import selection
import tiers
from layer_table import BUILD, UsageError
from options import parse
from report import Report


def run(tests, options, report):
    """Runs tests whose programs are built, and returns the exit status."""
    tasks, entries, reused = [], {}, 0
    for task in plan.tasks_of(tests, options):
        entries[task.title] = past_runs.pass_entry(task) if options.is_full_size else None
        if options.resumes and (found := past_runs.recorded_rows(entries[task.title])):
            report.add(found, task.tests)
            reused += 1
        else:
            tasks += [dataclasses.replace(task, round=one + 1) for one in range(options.repeat)]
    if not options.reference:
        prepare.hide_runtimes(tasks, report.folder / "hidden")

    def on_end(ended, found):
        report.on_end(ended, found)
        past_runs.save_duration(ended.task, ended.seconds)
        if entries[ended.task.title]:
            past_runs.record(entries[ended.task.title], found)
        if any(row.verdict == "FAIL" for row in found):
            entries[ended.task.title] = None  # a later round must not record a pass

    if options.variant == "coverage" and not options.after:
        coverage_report.reset()
    report.begin(len(tasks), reused)
    with scheduler.busy_processes(tiers.cores() if options.stress else 0):
        logs = report.folder / "logs"
        scheduler.run(tasks, options.slots, logs, past_runs.estimate, on_end, report.on_wait)
    if options.variant == "coverage":
        coverage_report.write(report.folder / "coverage")
    return report.finish()


def main(arguments):
    started = time.monotonic() - int(os.environ.pop("OTTLA_ELAPSED", 0))
    options = parse(arguments)
    os.environ["OTTLA_BUILD"] = str(BUILD)
    if options.reference:
        os.environ["OTTLA_TEST_REFERENCE"] = "kafka"
    prepare.configure()
    tests = selection.select(options)
    if options.list:
        signal.signal(signal.SIGPIPE, signal.SIG_DFL)
        for test in tests:
            print(test.layer, test.name, test.tier, " ".join(sorted(test.tags)), sep="\t")
        return 0
    default = BUILD / "test-results" / f"{time.strftime('%Y%m%d-%H%M%S')}-{os.getpid()}"
    report = Report(
        Path(os.environ.pop("OTTLA_RESULTS", "") or default).resolve(), options, started
    )
    tests = [test for test in tests if (test.run_name, test.name) not in report.covered]
    if options.reference:
        prepare.shell("install_packages", *prepare.JAVA.split())
        prepare.use("java", "mvn")
    prepare.prepare(tests)
    return run(tests, options, report)


if __name__ == "__main__":
    # With a handler for SIGINT, the tasks do not inherit a shell's SIG_IGN.
    for number in (signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    if signal.getsignal(signal.SIGHUP) == signal.SIG_IGN:  # nor that of nohup
        signal.signal(signal.SIGHUP, lambda *_: None)
    try:
        sys.exit(main(sys.argv[1:]))
    except UsageError as error:
        sys.exit(f"test: {error}")
    except KeyboardInterrupt:
        print("test: interrupted", file=sys.stderr)
        sys.exit(130)
