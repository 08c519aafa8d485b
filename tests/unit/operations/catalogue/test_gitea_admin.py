"""The start script of the built-in Gitea template, run against conda-forge's Gitea."""

import base64
import json
import os
import shutil
import socket
import subprocess
import tempfile
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import ProxyHandler, Request, build_opener

import pytest
import yaml

from cloudlet.operations.catalogue import source
from components.base.polling import wait_until

pytestmark = pytest.mark.slow

PASSWORD = "s3cret \"'\\n$HOME%s&é:x"
# Gitea refuses to run as root.
AS_USER = {"user": "nobody"} if os.geteuid() == 0 else {}
# Logs the command line. If it matches STOP_AFTER, the setup dies when the program has ended.
WRAPPER = """#!/bin/sh
printf '%s\\n' "$*" >>"$HOME/commands"
{program} "$@" || exit
case "$*" in *"$STOP_AFTER"*) exit 137 ;; esac
"""


class Gitea:
    """A server with an empty database, and the programs of the image."""

    def __init__(self, folder, program):
        self.folder = folder
        with socket.create_server(("127.0.0.1", 0)) as free:
            self.port = free.getsockname()[1]
        for name in ("bin", "data", "run", "custom/conf"):
            (folder / name).mkdir(parents=True)
        programs = {"gitea": program, **{it: shutil.which(it) for it in ("curl", "sed", "sync")}}
        scripts = {name: WRAPPER.format(program=path) for name, path in programs.items()}
        scripts["su-exec"] = '#!/bin/sh\nshift\nexec "$@"\n'
        for name, text in scripts.items():
            (folder / "bin" / name).write_text(text)
            (folder / "bin" / name).chmod(0o755)
        (folder / "custom/conf/app.ini").write_text(
            "[database]\nDB_TYPE = sqlite3\n[security]\nINSTALL_LOCK = true\n[server]\n"
            f"HTTP_ADDR = 127.0.0.1\nHTTP_PORT = {self.port}\nDISABLE_SSH = true\n"
            "[cron.update_checker]\nENABLED = false\n"
        )
        for path in (folder, *folder.rglob("*")) if AS_USER else ():
            shutil.chown(path, **AS_USER)
        self.environment = {
            "PATH": f"{folder}/bin:/usr/bin:/bin",
            "HOME": str(folder),
            "GITEA_WORK_DIR": str(folder),
            "ADMIN_USERNAME": "cloudlet",
            "ADMIN_EMAIL": "cloudlet@example.com",
        }

    def start(self, *, password=PASSWORD, stop_after="nothing stops it"):
        """Runs the container's command, and returns whether its health check would pass."""
        compose = yaml.safe_load(source.built_in().templates["gitea-sqlite"][source.COMPOSE])
        script = compose["services"]["gitea"]["command"][-1].replace("$$", "$")
        script = script.replace("exec s6-svscan /etc/s6", "wait").replace(":3000", f":{self.port}")
        script = script.replace(" /data", " data").replace(" /run/", " run/")
        (self.folder / "run/has-admin").unlink(missing_ok=True)
        self.log = subprocess.check_output(
            ["sh", "-c", script],
            cwd=self.folder,
            env=self.environment | {"ADMIN_PASSWORD": password, "STOP_AFTER": stop_after},
            stderr=subprocess.STDOUT,
            text=True,
            timeout=120,
            **AS_USER,
        )
        return (self.folder / "run/has-admin").exists()

    def get(self, path, password=PASSWORD):
        """Returns the API's answer to the admin, or the HTTP status of a refusal."""
        login = base64.b64encode(f"cloudlet:{password}".encode()).decode()
        url = f"http://127.0.0.1:{self.port}/api/v1/{path}"
        request = Request(url, headers={"Authorization": f"Basic {login}"})
        try:
            with build_opener(ProxyHandler({})).open(request, timeout=30) as answer:
                return json.load(answer)
        except HTTPError as error:
            error.close()
            return error.code

    def is_listening(self):
        with socket.socket() as client:
            return client.connect_ex(("127.0.0.1", self.port)) == 0


@pytest.fixture(scope="module")
def program():
    if shutil.which("micromamba") is None:
        pytest.skip("micromamba is not installed")
    # Other users cannot enter pytest's own folders.
    with tempfile.TemporaryDirectory() as folder:
        Path(folder).chmod(0o755)
        create = ["micromamba", "create", "-qy", "-p", f"{folder}/env", "-c", "conda-forge"]
        subprocess.run([*create, "--no-deps", "gitea=1.25.5"], check=True)
        yield f"{folder}/env/bin/gitea"


@pytest.fixture
def gitea(program):
    with tempfile.TemporaryDirectory() as folder:
        made = Gitea(Path(folder), program)
        with subprocess.Popen([program, "web"], cwd=folder, env=made.environment, **AS_USER) as web:
            try:
                assert wait_until(made.is_listening, 120)
                yield made
            finally:
                web.kill()


def test_the_admin_logs_in_and_no_command_line_or_log_has_a_secret(gitea):
    assert gitea.start(), gitea.log
    assert gitea.get("user")["is_admin"]
    assert gitea.get("user", "a wrong password") == 401
    visible = (gitea.folder / "commands").read_text() + gitea.log
    assert not [it for it in ("s3cret", "Authorization", "password is") if it in visible]
    assert gitea.get("users/cloudlet/tokens") == []


@pytest.mark.parametrize("step", ["data", "user create", "generate-access-token", "PATCH"])
def test_the_next_start_finishes_an_interrupted_setup(gitea, step):
    assert not gitea.start(stop_after=step)
    assert gitea.start(), gitea.log
    assert [user["login"] for user in gitea.get("admin/users")] == ["cloudlet"]


def test_a_later_start_keeps_the_admins_password(gitea):
    assert gitea.start()
    assert gitea.start(password="a different password")
    assert gitea.get("user")["is_admin"]


def test_a_password_that_gitea_refuses_is_reported_and_can_be_replaced(gitea):
    assert not gitea.start(password="short")
    assert "at least 8 characters" in gitea.log
    assert gitea.start()
    assert gitea.get("user")["is_admin"]
