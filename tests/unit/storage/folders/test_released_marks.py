"""An upgrade changes no deployed folder: generated folders, planned by the released code."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support import generated_folders

pytestmark = pytest.mark.slow
ROOT = Path(__file__).parents[4]
SEEDS = range(int(os.environ.get("CLOUDLET_FOLDERS", "200")))
SENT_BYTECODE = "c323d354c445532153fccec7a08c0cc17563c018"
COUNTED_BYTECODE = "c0df62a3701d8217aa2396238be8fcd61dfe9e82"


def unpacked(release, tmp_path):
    (folder := tmp_path / release).mkdir(exist_ok=True)
    packed = subprocess.check_output(["git", "archive", release, "components"], cwd=ROOT)
    subprocess.run(["tar", "-x"], input=packed, cwd=folder, check=True)
    return folder


def planned(checkout, deployed, *options):
    command = [sys.executable, generated_folders.__file__, *options]
    environment = {**os.environ, "PYTHONHASHSEED": "0"}
    given = json.dumps(deployed).encode()
    return json.loads(subprocess.check_output(command, input=given, cwd=checkout, env=environment))


@pytest.fixture(scope="module")
def apps(tmp_path_factory):
    top = tmp_path_factory.mktemp("apps")
    for seed in SEEDS:
        generated_folders.generate(top / str(seed), seed)
        generated_folders.add_unsent_files(top / str(seed), seed)
        generated_folders.add_repository(top / str(seed), seed)
    return {str(top / str(seed)): {} for seed in SEEDS}


def has_files_to_send(app):
    return bool({path.name for path in Path(app, "d").iterdir()} - unsent_names())


def unsent_names():
    return {name.partition("/")[0] for name in generated_folders.NEVER_SENT}


@pytest.mark.parametrize(
    ("release", "options"),
    [(COUNTED_BYTECODE, ()), (SENT_BYTECODE, ()), (SENT_BYTECODE, ("inferred",))],
    ids=["bytecode counted", "bytecode sent", "no role recorded"],
)
def test_a_deployed_folder_keeps_its_role_mark_and_services(apps, tmp_path, release, options):
    first = planned(unpacked(release, tmp_path), apps)
    deployed = {app: plan for app, plan in first.items() if plan.get("role")}
    before = planned(unpacked(COUNTED_BYTECODE, tmp_path), deployed, *options)
    after = planned(ROOT, deployed, *options)
    assert {plan["role"] for plan in deployed.values()} == {"import", "mirror", "release"}
    for app in deployed:
        keys = ["role", "mark", "services", "archive"]
        if not has_files_to_send(app):
            # Such a folder counts as missing: it may lose its filler, and the phone knows its role.
            keys = ["mark"] if options else ["role", "mark"]
        assert [after[app].get(key) for key in keys] == [before[app].get(key) for key in keys], app
