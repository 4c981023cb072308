"""Reads moves.txt: the fate of each key and each kind of state in a move."""

import sys
from pathlib import Path
from typing import NamedTuple

FATES = ("carried", "translated", "listed", "loss", "none")


class Fates(NamedTuple):
    takeover: str
    mirror: str
    backup: str
    export: str


Moves = dict[tuple[str, str], Fates]


def read_moves(path: Path) -> Moves:
    """By kind and name, in the order of the file."""
    moves: Moves = {}
    kind, fates = "", Fates(*FATES[:4])
    for number, line in enumerate(path.read_text().splitlines(), 1):
        words = line.partition("#")[0].split()
        if words and not line.startswith(" "):
            if len(words) != 1 + len(Fates._fields) or not set(words[1:]) <= set(FATES):
                sys.exit(f"moves.txt:{number}: expected a kind and four of {', '.join(FATES)}")
            kind, fates = words[0], Fates(*words[1:])
            continue
        for name in words:
            if (kind, name) in moves:
                sys.exit(f"moves.txt:{number}: {name} has two entries")
            moves[kind, name] = fates
    return moves


def fates_of_key(moves: Moves, kind: str, name: str, is_dynamic: bool) -> Fates:
    kind = kind if is_dynamic else "static"
    if (kind, name) not in moves:
        sys.exit(f"moves.txt: the {kind} key {name} has no entry")
    return moves[kind, name]
