"""Prints the processor time for parsing a compose file: ``python -m bench.compose_load``."""

import statistics
import tempfile
import time
from pathlib import Path

from components.compose import load_compose
from components.storage.folders.app_folder import AppFolder

_SERVICE = """
  web{n}:
    image: web:${{TAG}}
    container_name: app-web{n}
    restart: unless-stopped
    mem_limit: 64m
    env_file: .env
    environment: {{PASS: "${{PASS:-changeme}}", DEBUG: false}}
    ports: ["{n}:80"]
    volumes: ["./data/{n}:/data", "./site.conf:/etc/site.conf:ro"]"""


def seconds(services: int, folder: Path) -> float:
    """Returns the processor time for parsing a compose file with this many services."""
    text = "".join(_SERVICE.format(n=10_000 + n) for n in range(services))
    (folder / "compose.yaml").write_text(f"services:{text}")
    (folder / ".env").write_text("TAG=1\nPASS=plum\n")
    (folder / "site.conf").write_text("listen 80;\n")
    started = time.process_time()
    load_compose(["compose.yaml"], stack="app", variables={}, disk=AppFolder(folder, folder))
    return time.process_time() - started


if __name__ == "__main__":
    with tempfile.TemporaryDirectory() as scratch:
        for count in (100, 1000):
            median = statistics.median(seconds(count, Path(scratch)) for _ in range(3))
            print(f"{count} services: {median:.2f} s")
