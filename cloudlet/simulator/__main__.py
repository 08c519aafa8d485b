"""Starts ``python -m lab``."""

from cloudlet.cli import main

if __name__ == "__main__":
    raise SystemExit(main(entry="commands.lab:run"))
