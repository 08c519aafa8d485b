"""A stack on two phones whose PostgreSQL, SQLite, mapped file and photos are written all the time.

album_program.py is its code, and checks the data of a backup.
"""

import json
import shlex

from components.remote import shell
from tests.support.lab import copies, orders, real_programs, volume_data
from tests.support.lab.harness import ROOT, wait_for

PROGRAM = (ROOT / "tests/support/lab/album_program.py").read_text()
APP, DATABASE = copies.HOLDER, orders.STORAGE
HOMES = {"photos": APP, "index": APP, "rows": DATABASE}
OPENED = "/var/lib/docker/opened"
_DATA = "/var/lib/postgresql/data"
_WITHOUT_PASSWORDS = """printf '%s all all %s trust\\n' local '' host all >/tmp/hba
exec docker-entrypoint.sh postgres -c hba_file=/tmp/hba"""
_CHECK_ROWS = """
CREATE EXTENSION amcheck
SELECT bt_index_check('photos_pkey', true)
SELECT 'damage' AS found FROM verify_heapam('photos')
SELECT string_agg(number::text, ',') AS numbers FROM photos
"""


def stack_text():
    image = real_programs.image_of("sqlite")
    app = {
        "image": image,
        "entrypoint": ["python3", "-c", PROGRAM, "write"],
        "init": True,
        "volumes": ["photos:/photos", "index:/index"],
        "deploy": volume_data.pinned(APP),
    }
    reader = volume_data.reader("photos") | {"deploy": volume_data.pinned(APP)}
    database = {
        "image": orders.POSTGRES["image"],
        "environment": orders.POSTGRES["environment"],
        "entrypoint": ["sh", "-c", _WITHOUT_PASSWORDS],
        "volumes": [f"rows:{_DATA}"],
        "deploy": volume_data.pinned(DATABASE),
    }
    return volume_data.stack_text({"app": app, "reader": reader, "db": database})


def acknowledged(lab, stack):
    """The number of the last photo that all three databases have acknowledged."""
    file = f"{volume_data.VOLUMES}/{stack}_index/_data/acknowledged"
    return int(lab.on(APP, f"cat {file} || echo 0"))


def await_writes(lab, stack):
    before = acknowledged(lab, stack)
    assert wait_for(lambda: acknowledged(lab, stack) > before + 20, 120)


def newest(lab, stack):
    """Unpacks each volume's newest scheduled backup below OPENED, and returns their moments."""
    script = shell.script("read_copies.sh", {"ONLY": "", "PATTERN": ""}).replace(
        '\nmain "$@"', '\nopen_copy "$1" "" ""; mv "$trial/files" "$2"; echo "$chosen"'
    )
    moments = set()
    for key, phone in HOMES.items():
        run = f"sh -c {shlex.quote(script)} sh {stack}_{key} {OPENED}/{key}"
        printed = lab.on(phone, f"mkdir -p {OPENED} && rm -rf {OPENED}/{key} && {run}")
        moments.add(printed.split()[15])
    return moments


def check(lab, stack, at_least):
    """Fails unless the data below OPENED is sound, and has the photos up to this number."""

    def run(phone, service, options, words):
        container = f"$(docker ps -q -f name={stack}_{service})"
        image = f"$(docker inspect -f {{{{.Image}}}} {container})"
        return lab.on(phone, f"docker run --rm -i --network none {options} {image} {words}")

    mounts = " ".join(f"-v {OPENED}/{key}:/{key}" for key in ("photos", "index"))
    words = f"-c {shlex.quote(PROGRAM)} check"
    found = json.loads(run(APP, "app", f"{mounts} --entrypoint python3", words))
    lab.on(DATABASE, f"rm {OPENED}/rows/postmaster.pid")
    options = f"-v {OPENED}/rows:{_DATA} --user postgres --entrypoint postgres"
    printed = run(DATABASE, "db", options, f"--single postgres 2>&1 <<'END'{_CHECK_ROWS}END\n")
    assert "ERROR" not in printed
    assert '"damage"' not in printed
    rows = {int(it) for it in printed.split('numbers = "')[1].partition('"')[0].split(",")}
    assert min(max(rows), found["sqlite"], found["mapped"]) >= at_least
    assert rows <= {*found["photos"]}, "a row names a photo that the other volume lacks"
