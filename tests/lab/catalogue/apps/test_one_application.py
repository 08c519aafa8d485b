"""A folder with compose.yaml becomes a running application, and its owner looks after it."""

import shutil
import urllib.request

import pytest
import yaml

from tests.lab.support import built_images, versioned_app
from tests.lab.support.daily_stack import until_ctrl_c
from tests.lab.support.harness import http

pytestmark = pytest.mark.phones(1)

COMPOSE = """
services:
  web:
    build: .
    init: true
    restart: unless-stopped
    command: sh -c 'echo $$MOTTO; test $$MOTTO != broken && exec httpd -f -p 8080 -h /www'
    environment: {PHONE: "${PLACE}", MOTTO: "${MOTTO}"}
    ports: ["8000:8080"]
"""


@pytest.fixture(scope="module")
def folder(lab):
    built_images.ensure_builder()
    made = lab.folder / "page"
    shutil.copytree(built_images.HELLO, made, ignore=shutil.ignore_patterns("stack.yml"))
    (made / "compose.yaml").write_text(COMPOSE)
    (made / ".env").write_text("PLACE=attic\nMOTTO=welcome\n")
    lab.configure(stacks=None)
    lab.operations("add", str(made)).ok()
    lab.up().ok()
    return made


def test_an_added_folder_is_built_and_runs_with_its_env_file(folder):
    assert "Hello from attic" in http(8000, "/")[1]


def test_ps_logs_and_exec_find_its_task(lab, folder):
    row = lab.operations("ps").ok().output.splitlines()[1]
    assert row.split()[:4] == ["page_web", "1/1", "running", "phone-1"]
    assert "| welcome" in lab.operations("logs", "web", "--no-follow").ok().output
    assert lab.operations("exec", "web", "sh", "-c", "echo $PHONE").ok().output == "attic\n"


def test_forward_brings_its_port_to_this_computer(lab, folder):
    with until_ctrl_c(lab, "forward", "web", "8080") as lines:
        address = next(lines).split()[0]
        with urllib.request.urlopen(f"http://{address}/", timeout=30) as answer:
            assert b"Hello from attic" in answer.read()


def test_a_change_by_hand_is_shown_and_repaired(lab, folder):
    lab.on("phone-1", "docker service update --detach --env-add PHONE=cellar page_web")
    printed = lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok().output
    assert "page_web: somebody changed its environment" in printed
    assert "Hello from attic" in http(8000, "/")[1]


def test_update_takes_the_data_back_if_the_new_version_migrates_and_dies(lab, folder):
    image = versioned_app.new_repository()
    versioned_app.release(image, "1.0", 1)
    versioned_app.release(image, "1.1", 2, dies_after=2)
    once = {"restart_policy": {"condition": "none"}}
    whole = yaml.safe_load(lab.config.read_text())
    stacks = whole["config"]["cloudlet:stacks"]
    stacks["notes"] = versioned_app.write_stack(lab, f"{image}:1.0", deploy=once)
    whole["config"]["cloudlet:lock"] = str(versioned_app.lock_file(lab))
    lab.config.write_text(yaml.safe_dump(whole, sort_keys=False))
    lab.up().ok()
    versioned_app.write_rows()
    assert versioned_app.update(lab, "notes", "--yes").status == 1
    versioned_app.assert_old_version_with_every_row(lab)
    migrated, _ = versioned_app.set_aside(lab, "phone-1")
    assert versioned_app.rows_in(lab, "phone-1", migrated) == ["2:ada", "2:bob"]


def test_a_failed_update_rolls_back(lab, folder):
    (folder / ".env").write_text("PLACE=cellar\nMOTTO=broken\n")
    done = lab.up()
    assert done.status != 0
    assert "the old version runs again" in done.output
    assert "Traceback" not in done.output
    assert "Hello from attic" in http(8000, "/")[1]
