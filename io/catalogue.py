"""Reads problems.ini, and generates the C header and source of its kinds.

Usage: catalogue.py header|source OUTPUT. The opening of problems.ini explains its fields.
"""

from __future__ import annotations

import configparser
import json
import sys
from dataclasses import dataclass
from pathlib import Path

SOURCE = Path(__file__).with_name("problems.ini")
MAX_SUBJECTS = 32  # of a kind
MAX_LINES = 32  # of a kind, in a minute
MIN_NOTES = 4  # seconds with an event, before a note is listed
MAX_CAUSES = 3
MAX_REMEDY = 210  # so that the longest cause and its remedy fit a log line
EFFECTS = ("subject", "unhealthy", "fenced", "unready")
RIGHTS = ("describe", "describe_configs", "alter")


@dataclass
class Kind:
    """One section CHECK.NAME, with the defaults of its fields."""

    name: str
    when: str
    remedy: str
    level: str = "warning"
    part: str = ""
    log_level: str = "warn"
    log_after: str = "0"
    log: str = ""
    wait: str = "20"
    quiet: str = "30"
    limit: str = ""
    follows: str = ""
    effect: str = "subject"
    reason: str = ""
    right: str = "describe"
    alert: str = "OttlaFinding"
    see: str = ""

    @property
    def check(self) -> str:
        return self.name.partition(".")[0]

    @property
    def plain_remedy(self) -> str:
        """As the log and the doctor have it."""
        return self.remedy.replace("`", "")


def sections() -> dict[str, dict[str, str]]:
    parser = configparser.ConfigParser(interpolation=None, delimiters=("=",))
    parser.read_string(SOURCE.read_text("utf-8"), str(SOURCE))
    return {
        name: {key: value.replace("\n", " ") for key, value in parser[name].items()}
        for name in parser.sections()
    }


def kinds() -> list[Kind]:
    found = [Kind(name, **fields) for name, fields in sections().items() if "." in name]
    for kind in found:
        if (
            kind.level not in ("warning", "error")
            or bool(kind.reason) != (kind.effect != "subject")
            or len(kind.plain_remedy) > MAX_REMEDY
        ):
            raise ValueError(f"{SOURCE}: the level, reason or remedy of {kind.name} is invalid")
    return found


def checks() -> list[str]:
    """In the order of the file."""
    names = (name.partition(".")[0] for name in sections() if not name.startswith("Ottla"))
    return list(dict.fromkeys(names))


def constant(name: str) -> str:
    return "PROBLEM_" + name.upper().replace(".", "_").replace("-", "_")


def header() -> str:
    limits = "".join(f"    {constant(k.name)}_LIMIT = {k.limit},\n" for k in kinds() if k.limit)
    names = "".join(f"    {constant(kind.name)},\n" for kind in kinds())
    return f"""/* Generated from io/problems.ini, which explains the fields. */
#ifndef OTTLA_IO_PROBLEM_KINDS_H
#define OTTLA_IO_PROBLEM_KINDS_H

#include <stdbool.h>
#include <stdint.h>

#include "base/log.h"

#define PROBLEM_CHECKS {json.dumps(", ".join(sorted(checks())))}
#define PROBLEM_CHECK_ORDER {", ".join(map(json.dumps, checks()))}

enum {{
    PROBLEM_MAX_SUBJECTS = {MAX_SUBJECTS},
    PROBLEM_MAX_LINES = {MAX_LINES},
    PROBLEM_MIN_NOTES = {MIN_NOTES},
{limits}}};

enum problem_kind {{
{names}    PROBLEM_KINDS
}};

enum problem_effect {{ {", ".join("EFFECT_" + one.upper() for one in EFFECTS)} }};
enum problem_right {{ {", ".join("READER_MAY_" + one.upper() for one in RIGHTS)} }};

struct problem_row {{
    const char *name;
    const char *check;
    const char *remedy;
    const char *part;   /* may be null, like the next */
    const char *reason;
    bool is_error;
    enum log_level log_level;
    enum problem_effect effect;
    enum problem_right right;
    uint64_t wait_ms;
    uint32_t log_after_ms;
    uint32_t quiet_ms;
    int cause_count;
    enum problem_kind causes[{MAX_CAUSES}];
}};

extern const struct problem_row problem_rows[PROBLEM_KINDS];

#endif
"""


def row(kind: Kind) -> str:
    texts = (kind.name, kind.check, kind.plain_remedy, kind.part, kind.reason)
    causes = [constant(name) for name in kind.follows.split()]
    fields = [
        *(json.dumps(text) if text else "NULL" for text in texts),
        json.dumps(kind.level == "error"),
        f"LOG_{kind.log_level.upper()}",
        f"EFFECT_{kind.effect.upper()}",
        f"READER_MAY_{kind.right.upper()}",
        "UINT64_MAX" if kind.wait == "never" else str(int(kind.wait) * 1000),
        str(int(kind.log_after) * 1000),
        str(int(kind.quiet) * 1000),
        str(len(causes)),
        "{" + (", ".join(causes) or "0") + "}",
    ]
    return f"    {{{', '.join(fields)}}},\n"


def source() -> str:
    return (
        '/* Generated from io/problems.ini. */\n#include "io/problem_kinds.h"\n\n'
        "const struct problem_row problem_rows[PROBLEM_KINDS] = {\n"
        + "".join(map(row, kinds()))
        + "};\n"
    )


if __name__ == "__main__":
    Path(sys.argv[2]).write_text({"header": header, "source": source}[sys.argv[1]](), "utf-8")
