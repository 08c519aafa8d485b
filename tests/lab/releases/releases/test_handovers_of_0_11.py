"""The handovers that release 0.11.0 has left unfinished, under today's code."""

import json
from pathlib import Path

import pytest

from components.services.holds import HANDOVER_RECORD
from tests.support.lab import released, small_swarm, versioned_app
from tests.support.lab import sqlite_app as app
from tests.support.lab.harness import wait_for
from tests.support.lab.versioned_app import lock_file

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

WIKI_PORT = 9000
IMAGE = versioned_app.new_repository()


def notes(lab, tag):
    return {"notes": app.write_stack(lab, f"{IMAGE}:{tag}")}


def wiki(lab, tag):
    keys = {"port": WIKI_PORT, "volumes": ["data:/data"]}
    return {"wiki": app.write_stack(lab, f"{IMAGE}:{tag}", "wiki", **keys)}


def renamed(stacks):
    """Gives the stacks' services a new name, so that they hand over their ports and volumes."""
    for entry in stacks.values():
        file = Path(entry["file"])
        document = json.loads(file.read_text())
        file.write_text(json.dumps(document | {"services": {"site": document["services"]["web"]}}))
    return stacks


def services(lab, *options):
    return lab.on(
        "phone-1", f"docker service ls --format {{{{.Name}}}} {' '.join(options)}"
    ).split()


def test_one_up_ends_a_handover_whose_edit_stays_and_one_that_is_taken_back(lab, tmp_path):
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path / "code", released.TWELFTH)
    app.provide(tmp_path)
    app.release(IMAGE, "1.0", 1)
    stacks = notes(lab, "1.0") | wiki(lab, "1.0")
    small_swarm.configure(
        lab, {"phone-1": "manager"}, stacks=stacks, lock=str(lock_file(lab)), backup=False
    )
    held = f"-f label={HANDOVER_RECORD}"
    with released.at_work(code):
        lab.up().ok()
        app.rows("kept")
        app.rows("kept", port=WIKI_PORT)
        renamed(stacks)
        with lab.start(lab.pulumi_command("up", "--yes", "--skip-preview")) as process:
            have_stopped = wait_for(lambda: len(services(lab, held)) == 2, 120, pause=0.1)
            versioned_app.kill_session(process.pid)
            assert have_stopped, process.stdout.read()
    assert services(lab, held) == ["notes_web", "wiki_web"]
    wiki(lab, "1.0")
    lab.up().ok()
    assert (app.rows(), app.rows(port=WIKI_PORT)) == (["kept"], ["kept"])
    own = [name for name in services(lab) if not name.startswith("cloudlet")]
    assert (own, services(lab, held)) == (["notes_site", "wiki_web"], [])
