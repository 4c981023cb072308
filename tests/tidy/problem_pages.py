#!/usr/bin/env python3
"""Checks that the page of findings and the end of alerts.yml follow from io/problems.ini, as TAP.

With --write it generates them.
"""

import difflib
import json
import posixpath
import re
import sys
import textwrap
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path[:0] = [str(TOP / "io"), str(TOP / "tests/lib")]

import catalogue
from pyyaml import yaml

COMMAND = "tests/tidy/problem_pages.py --write"
PAGE = TOP / "docs/reference/findings.md"
ALERTS = TOP / "packaging/monitoring/alerts.yml"
MARK = f"      # The rest is generated from io/problems.ini by {COMMAND}.\n"
METRIC = "ottla_finding_start_timestamp_seconds"
HEAD = f"""# Findings and alerts: what is wrong, and why

<!-- Generated from io/problems.ini and alerts.yml by {COMMAND}. -->

```console
$ ottla doctor
WARNING sync, broker 2, for 41s
  The disk of /var/lib/ottla is slow: a write and sync takes 308 ms.
  Remedy: Check the disk, and keep other programs off it. …
…
```

Whatever a node retries, rejects or drops for a lasting cause is a **live finding**. It has a
subject, a cause and a start time, and ends when its cause does. `ottla doctor`, the console's
overview, the log and `GET /api/v1/findings` show them, errors first and causes before their
symptoms. So do the metric `{METRIC}` and the [alerts](#alerts). An error affects
clients now or within hours. [`ottla doctor`](tools.md#check-a-cluster) also checks the set-up.

Most causes are logged at once, and listed when they have lasted for the time below. Events, such as
rejected connections, must also have occurred in {catalogue.MIN_NOTES} different seconds. Their
finding ends within a minute of the last one, unless its text says otherwise. A cause is logged
again once a minute, and a kind has at most {catalogue.MAX_LINES} lines a minute.

You need Describe on the cluster, and on a finding's group, topic and transactional id. Some
findings need a further right on the cluster, because they can name settings or any topic. Metrics
and logs are not filtered. A node lists at most {catalogue.MAX_SUBJECTS} subjects of each kind, and
starts with an empty list. A node that is only a controller has it only in its metrics and log.

## Checks
"""
ALERTS_HEAD = """
## Alerts

These are the rules of [`alerts.yml`](../../packaging/monitoring/alerts.yml), which you
[load into Prometheus](../guide/monitor.md#prometheus-and-grafana). Each alert has the annotations
`summary`, `remedy` and `runbook` for your notifications. [Metrics](metrics.md) explains the names
in the conditions.
"""
EFFECTS = {
    "subject": "",
    "unhealthy": "The broker is not healthy meanwhile.",
    "fenced": "The node is not ready meanwhile.",
    "unready": "The node is not ready meanwhile.",
}
RIGHTS = {
    "describe": "",
    "describe_configs": "Seeing it needs DescribeConfigs.",
    "alter": "Seeing it needs Alter.",
}


def link_to(target):
    """The target is a path from docs/."""
    page = target.partition("#")[0]
    if TOP / "docs" / page == PAGE:
        return f"[{target.partition('#')[2] or 'Checks'}](#{target.partition('#')[2] or 'checks'})"
    title = (TOP / "docs" / page).read_text().splitlines()[0][2:]
    return f"[{title.partition(':')[0]}]({posixpath.relpath(target, 'reference')})"


def sentence(text):
    return text if text.endswith(".") else text + "."


def phrases(kind):
    return [one.strip() for one in kind.log.split("|") if one.strip()]


def paragraph(kind):
    level = "An error" if kind.level == "error" else "A warning"
    after = f" after {kind.wait} s" if kind.wait != "0" else ""
    quiet = f" It ends {kind.quiet} s after its last event." if int(kind.quiet) > 60 else ""
    is_link = kind.remedy.startswith("See docs/") and kind.see
    parts = [
        kind.when.format(limit=kind.limit),
        "" if kind.wait == "never" else f"{level}{after}, of the kind `{kind.name}`.{quiet}",
        EFFECTS[kind.effect],
        RIGHTS[kind.right],
        "" if is_link else f"Remedy: {sentence(kind.remedy)}",
        kind.see and f"See {link_to(kind.see)}.",
        kind.log and f"The log says {' or '.join(f'`{one}`' for one in phrases(kind))}.",
    ]
    return " ".join(filter(None, parts))


def section(check):
    texts = [paragraph(kind) for kind in catalogue.kinds() if kind.check == check]
    if check in catalogue.sections():
        texts.append(catalogue.sections()[check]["text"])
    return f"\n### {check}\n" + "".join(f"\n{text}\n" for text in texts)


def generated_rule(name, fields):
    kinds = [kind for kind in catalogue.kinds() if kind.wait != "never"]
    own = [kind for kind in kinds if kind.alert == name]
    assert own, f"no kind has the alert {name}"
    if name == catalogue.Kind.alert:
        others = [kind.name for kind in kinds if kind.alert != name]
        condition, runbook = f'kind!~"{"|".join(others)}"', "{{ $labels.check }}"
    else:
        condition, runbook = f'kind=~"{"|".join(kind.name for kind in own)}"', own[0].check
    summary = re.sub(r"\b(INSTANCE|SUBJECT|CHECK)\b",
                     lambda one: f"{{{{ $labels.{one[1].lower()} }}}}", fields["summary"])
    remedy = "Run `ottla doctor`, which prints the cause and its remedy. So does the log."
    lines = [
        f"- alert: {name}",
        f"  expr: {METRIC}{{{condition}}}",
        *([f"  for: {fields['for']}"] if "for" in fields else []),
        f"  labels: {{severity: {fields['severity']}}}",
        "  annotations:",
        f"    summary: {json.dumps(summary + ' Run ottla doctor.')}",
        f"    remedy: {json.dumps(sentence(own[0].remedy) if len(own) == 1 else remedy)}",
        f'    runbook: "docs/reference/findings.md#{runbook}"',
    ]
    return textwrap.indent("\n".join(lines) + "\n", " " * 6)


def alerts():
    rules = [generated_rule(name, fields) for name, fields in catalogue.sections().items()
             if name.startswith("Ottla")]
    return ALERTS.read_text().partition(MARK)[0] + MARK + "".join(rules)


def alert_section(rule):
    notes = rule["annotations"]
    for key in ("summary", "remedy", "runbook"):
        assert notes.get(key), f"{rule['alert']} has no {key}"
    meaning = notes["summary"].split(". ")[0].removesuffix(".")  # the rest is a short remedy
    meaning = re.sub(r"\{\{ \$(?:labels\.)?(\w+).*?\}\}", lambda one: one[1].upper(), meaning)
    target = re.sub(r"^docs/|#\{\{.*", "", notes["runbook"])
    when = f"after {rule['for']}" if "for" in rule else "at once"
    text = f"\n### {rule['alert']}\n\n{rule['labels']['severity'].capitalize()}, {when}: {meaning}."
    if rule["alert"] in catalogue.sections():
        return f"{text} See {link_to(target)}.\n"
    condition = re.sub(r" (and|or|unless) ", r"\n\1 ", rule["expr"])
    return (f"{text}\n\n**Remedy:** {notes['remedy']} See {link_to(target)}.\n\n"
            f"```\n{condition}\n```\n")


def page():
    (group,) = yaml.safe_load(alerts())["groups"]
    unknown = {kind.alert for kind in catalogue.kinds()} - {one["alert"] for one in group["rules"]}
    assert not unknown, f"alerts.yml lacks {unknown}"
    return (HEAD + "".join(map(section, sorted(catalogue.checks()))) + ALERTS_HEAD
            + "".join(map(alert_section, group["rules"])))


def main():
    wanted = {ALERTS: alerts(), PAGE: page()}
    if sys.argv[1:] == ["--write"]:
        for path, text in wanted.items():
            path.write_text(text)
    print(f"1..{len(wanted)}")
    failed = False
    for number, (path, text) in enumerate(wanted.items(), start=1):
        changes = list(difflib.unified_diff(path.read_text().splitlines(), text.splitlines(), n=0))
        failed |= bool(changes)
        for line in changes and [f"Run {COMMAND}", *changes]:
            print("#", line)
        print(f"{'not ok' if changes else 'ok'} {number} - {path.name}_is_current")
    return int(failed)


if __name__ == "__main__":
    sys.exit(main())
