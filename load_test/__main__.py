"""Starts ``python -m load_test``."""

from cloudlet.cli import main

if __name__ == "__main__":
    raise SystemExit(main(entry="entries:load_test"))
