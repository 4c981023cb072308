"""Programs from conda-forge. Debian has no conda client, so conda's own library installs them."""

import os
from pathlib import Path

import toolchains

REQUIREMENTS = Path(__file__).with_name("conda-requirements.txt")
INSTALL = """
import asyncio, os, sys, rattler
async def install():
    system = rattler.VirtualPackage.detect()
    records = await rattler.solve(["conda-forge"], sys.argv[2:], virtual_packages=system)
    await rattler.install(records, sys.argv[1], show_progress=False)
asyncio.run(install())
os._exit(0)  # the library's threads can crash an interpreter that is finalizing
"""


def programs(*packages):
    """The folder with the programs of these packages, each given as NAME==VERSION."""
    with toolchains.cached("-".join(packages).replace("==", "-"), [REQUIREMENTS]) as (folder, new):
        if new:
            python = os.path.join(toolchains.venv(REQUIREMENTS), "bin", "python")
            toolchains.run([python, "-c", INSTALL, folder, *packages])
    return os.path.join(folder, "bin")
