"""A folder with compose.yaml becomes a running application, and its owner looks after it."""

import shutil

import pytest

from tests.support.lab import built_images
from tests.support.lab.harness import http

COMPOSE = """
services:
  web:
    build: .
    init: true
    restart: unless-stopped
    command: sh -c 'echo $$MOTTO; exec httpd -f -p 8080 -h /www'
    environment: {PHONE: "${PLACE}", MOTTO: "${MOTTO}"}
    ports: ["8000:8080"]
"""


@pytest.fixture(scope="class")
def folder(lab, own_stack):
    built_images.ensure_builder()
    made = lab.folder / own_stack.name
    shutil.copytree(built_images.HELLO, made, ignore=shutil.ignore_patterns("stack.yml"))
    (made / "compose.yaml").write_text(COMPOSE)
    (made / ".env").write_text("PLACE=attic\nMOTTO=welcome\n")
    lab.operations("add", str(made)).ok()
    lab.up().ok()
    return made


@pytest.mark.promise("compose")
class TestOneApplication:
    def test_an_added_folder_is_built_and_runs_with_its_env_file(self, folder):
        assert "Hello from attic" in http(8000, "/")[1]

    def test_ps_logs_and_exec_find_its_task(self, lab, folder):
        row = lab.operations("ps").ok().output.splitlines()[1]
        assert row.split()[:4] == [f"{folder.name}_web", "1/1", "running", "phone-1"]
        assert "| welcome" in lab.operations("logs", "web", "--no-follow").ok().output
        assert lab.operations("exec", "web", "sh", "-c", "echo $PHONE").ok().output == "attic\n"

    def test_a_change_by_hand_is_shown_and_repaired(self, lab, folder):
        service = f"{folder.name}_web"
        lab.on("phone-1", f"docker service update --detach --env-add PHONE=cellar {service}")
        printed = lab.pulumi("up", "--refresh", "--yes", "--skip-preview").ok().output
        assert f"{service}: somebody changed its environment" in printed
        assert "Hello from attic" in http(8000, "/")[1]
