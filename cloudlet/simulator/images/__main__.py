"""python -m lab.images: builds missing images and prints which stand-in replaces which image."""

from __future__ import annotations

import sys

from cloudlet.simulator.__main__ import alone, ended, log
from cloudlet.simulator.images import build


def run() -> None:
    """The command; raises LabError."""
    with alone():
        tags = build(log)
    width = max(len(reference) for reference in tags)
    for reference, tag in tags.items():
        print(f"{reference:{width}}  {tag}")


if __name__ == "__main__":
    sys.exit(ended(run))
