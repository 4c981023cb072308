"""Programs from conda-forge."""

import toolchains


def programs(*packages):
    """The folder with the programs of these packages, each given as NAME==VERSION."""
    return toolchains.ask("conda_programs", *packages)
