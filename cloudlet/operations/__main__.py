"""Starts ``python -m operations``."""

from cloudlet.cli import main

if __name__ == "__main__":
    raise SystemExit(main(entry="entries:operations"))
