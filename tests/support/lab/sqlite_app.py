"""An application with real SQLite in WAL mode, in versions. programs/sqlite/server.py is its code.

``versioned_app`` has the helpers that do not depend on the data, such as ``new_repository``,
``update``, ``set_aside`` and ``refusals``.
"""

import json
import sqlite3
from contextlib import closing
from http.client import HTTPException

from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from load_test.owner.releases import publish
from tests.support.lab import real_programs
from tests.support.lab.harness import NAME, LabNames, http, wait_for

PORT = 8888
DATABASE = "app.db"


def provide(scratch):
    """Gives the lab's registry the image on which :func:`release` builds."""
    docker = LocalDaemon(log=print).ensure()
    images = build(print, docker, [real_programs.context("sqlite", scratch)], public=False)
    registry.put(docker, LabNames(name=NAME), images, print)


def release(repository, tag, schema=1, dies_after=0):
    """Puts a version into the lab's registry, and returns its name."""
    base, image = f"library/{real_programs.image_of('sqlite')}", f"{repository}:{tag}"
    settings = {"VERSION": tag, "SCHEMA": schema, "DIES_AFTER": dies_after}
    publish(LabNames(name=NAME), base, image, settings, ["python3", "/server.py"])
    return image


def write_stack(lab, image, name="notes", source="data", port=PORT, **service):
    """Returns the stack's entry for the lab's file. ``source`` is a volume's key, or a folder such
    as ``./data`` below ``lab.folder / name``."""
    is_folder = source.startswith("./")
    # /var/log belongs to the phone's system, so no rollback removes the record of a refusal.
    mounts = [f"{source}:/data", *([] if is_folder else ["/var/log:/seen"])]
    web = {"image": image, "ports": [f"{port}:8080"], "volumes": mounts, **service}
    file = lab.folder / name / "compose.yml"
    file.parent.mkdir(exist_ok=True)
    volumes = {} if is_folder else {source: {}}
    file.write_text(json.dumps({"services": {"web": web}, "volumes": volumes}))
    return {"compose" if is_folder else "file": str(file)}


def write_database(folder, texts):
    """Writes the closed database of an old installation on this computer."""
    folder.mkdir(parents=True, exist_ok=True)
    with closing(sqlite3.connect(folder / DATABASE)) as database:
        database.execute("pragma journal_mode = wal")
        database.execute("create table notes (text)")
        database.executemany("insert into notes values (?)", ([text] for text in texts))
        database.commit()


def version(port=PORT):
    """The version that answers; None if none does."""
    try:
        answer = http(port, "/")[1]
    except OSError, HTTPException:
        return None
    # A task that stops may cut its answer off, which then is no JSON.
    return answer["version"] if isinstance(answer, dict) else None


def rows(*new, port=PORT):
    """All rows, after it has added the ``new`` ones. A task runs some time before it listens."""
    assert wait_for(lambda: version(port), 60), "the application does not answer"
    for text in new:
        http(port, f"/add/{text}")
    return http(port, "/")[1]["rows"]
