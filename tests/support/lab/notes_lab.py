"""One phone with data, secrets and a hostname, which a release from the sixth on can deploy."""

import json
import os
import shutil

from tests.support.lab import marker_stack
from tests.support.lab import sqlite_app as app
from tests.support.lab.harness import ROOT, wait_for
from tests.support.lab.https import container, make_authority
from tests.support.lab.versioned_app import lock_file

PHONE = "phone-1"
TOKEN, FROM_FILE, LOGIN = "under-the-mat", "behind-the-clock", "open-sesame"
# The image has a VOLUME, and the file mounts nothing there.
DATABASE = """
services:
  db:
    image: postgres:14-alpine
    environment: [POSTGRES_PASSWORD=plum-jam]
    volumes: [./small:/small]
"""


def wiki(lab, path=""):
    """The rows of the imported database, through its hostname and login."""
    curl = f"curl -sfk --noproxy '*' -u admin:{LOGIN} --resolve wiki-dev.local:443:127.0.0.1"
    assert wait_for(lambda: lab.on(PHONE, f"{curl} https://wiki-dev.local || true"), 60)
    return json.loads(lab.on(PHONE, f"{curl} https://wiki-dev.local/{path}"))["rows"]


def sql(lab, text):
    inside = f"docker exec {container('loose_db')}"
    assert wait_for(lambda: lab.on(PHONE, f"{inside} pg_isready -qh 127.0.0.1 && echo yes; :"), 90)
    return lab.on(PHONE, f'{inside} psql -qAt -U postgres -c "{text}"').split()


def variables(lab):
    return lab.on(PHONE, f"docker exec {container('notes_web')} printenv TOKEN FROM_FILE").split()


def containers(lab):
    return {*lab.on(PHONE, "docker ps --format '{{.Names}}.{{.ID}}'").split()}


def configure(lab, image):
    secrets = {"environment": {"TOKEN": "${TOKEN}"}, "env_file": "notes.env"}
    stacks = {
        "notes": app.write_stack(lab, image, **secrets),
        "wiki": app.write_stack(lab, image, "wiki", "./data", ports=[]),
        "loose": {"compose": str(lab.folder / "loose.yml")},
    }
    (lab.folder / "loose.yml").write_text(DATABASE)
    (lab.folder / "notes/notes.env").write_text(f"FROM_FILE={FROM_FILE}\n")
    app.write_database(lab.folder / "wiki/data", ["imported"])
    # The sixth release imports only a large folder.
    (lab.folder / "wiki/data/film").write_bytes(os.urandom(25 * 2**20))
    app.write_database(lab.folder / "small", [])
    names = {"wiki": {"service": "wiki_web:8080", "login": True}}
    lab.configure(
        stacks=stacks,
        names=names,
        # The releases' default, so that an upgrade has no reason to restart the wiki.
        proxyNetwork="shared",
        registry={"phone": PHONE},
        lock=str(lock_file(lab)),
    )
    with marker_stack.editing(lab, "ssh") as ssh:
        # Outside of both checkouts, so that both write the same path, as after `git pull`.
        ssh["privateKeyFile"] = str(shutil.copy(ROOT / ssh["privateKeyFile"], lab.folder / "key"))
    lab.lab_up()
    for key, value in {"stacks.notes.variables.TOKEN": TOKEN, "namePasswords.wiki": LOGIN}.items():
        lab.pulumi("config", "set", "--secret", "--path", f"cloudlet:{key}", value).ok()
    make_authority(lab)
