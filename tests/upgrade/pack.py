#!/usr/bin/env python3
"""Lets a release of releases.txt write the archives that it lacks.

usage: pack.py VERSION [NAME..]      all of them, or those whose names start so
"""

import importlib
import os
import sys
from pathlib import Path

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))

import archives
import ottla

# An archive has the addresses of its nodes, which its brokers dial until they learn the new ones.
# So it is written on ports that no test uses.
PORTS = (10000, 12000)


def scenarios():
    for path in sorted(Path(__file__).parent.glob("test_*.py")):
        if "\nSCENARIOS = " in path.read_text():
            yield from importlib.import_module(path.stem).SCENARIOS


def main(version, *names):
    ottla.SINGLE_PORTS = ottla.PORT_ROWS = PORTS
    for kind in list(scenarios()):
        for release, end in archives.archives_of(kind):
            path = archives.path_of(kind, release, end)
            if release.version == version and path.name.startswith(names or ""):
                if not path.exists():
                    archives.pack(kind, release, end, path)
                print(f"{path.name}: {path.stat().st_size} bytes", flush=True)


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(*sys.argv[1:])
