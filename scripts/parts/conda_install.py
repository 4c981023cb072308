"""Installs packages from conda-forge. Debian has no conda client, so conda's own library does it.

usage: conda_install.py PREFIX NAME==VERSION..

It also installs the project's Python, so it must work with Debian's.
"""

import asyncio
import os
import sys

import rattler


async def install(prefix: str, packages: list[str]) -> None:
    system = rattler.VirtualPackage.detect()
    records = await rattler.solve(["conda-forge"], packages, virtual_packages=system)
    await rattler.install(records, prefix, show_progress=False)


asyncio.run(install(sys.argv[1], sys.argv[2:]))
os._exit(0)  # the library's threads can crash an interpreter that is finalizing
