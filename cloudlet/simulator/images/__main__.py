"""Starts ``python -m lab.images``."""

from cloudlet.cli import main

if __name__ == "__main__":
    raise SystemExit(main(entry="commands.lab:build_images"))
