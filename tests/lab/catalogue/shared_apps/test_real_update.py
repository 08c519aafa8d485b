"""A real application goes to a release that migrates its database, and back, in a real browser."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest
from playwright.sync_api import sync_playwright

from cloudlet.simulator import registry
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.images import build as build_images
from tests.support.lab import built_images, real_programs, versioned_app
from tests.support.lab.harness import LOOPBACK, NAME, LabNames, http, wait_for
from tests.support.lab.https import container
from tests.support.lab.own_app import start_without_lock_file
from tests.support.lab.versioned_app import update

pytestmark = pytest.mark.slow

OLD, NEW = "6.1.5", "7.2.1"
IMAGE = "tests/ihatemoney"
SITE = f"http://{LOOPBACK}:8000"
COMPOSE = """
services:
  web:
    image: {}
    ports: ["8000:8000"]
    # A browser opens a connection in advance, which would block the only worker.
    environment: [GUNICORN_CMD_ARGS=--threads=4]
    volumes: ["data:/database"]
volumes:
  data:
"""
REVISION = (
    'python3 -c "import sqlite3, sys; '
    "print(*sqlite3.connect(sys.argv[1]).execute('select * from alembic_version').fetchone())\""
)


def build(version, folder):
    """The libraries' compiled parts are optional, so this computer's Python may install them."""
    docker, tag = DockerCli(), f"cloudlet-lab/ihatemoney:{version}"
    if not docker.has_image(tag):
        context = shutil.copytree(Path(__file__).with_name("budget"), folder / version)
        pip = [sys.executable, "-m", "pip", "install", "--quiet", "--no-compile"]
        wanted = [f"ihatemoney=={version}", "gunicorn", "setuptools<81"]
        subprocess.run([*pip, "--target", context / "packages", *wanted], check=True)
        python = real_programs.context("sqlite", folder / f"base-{version}")
        (base,) = build_images(print, docker, [python], public=False).values()
        docker.build(tag, str(context), print, [f"BASE={base}"], what=tag)
    return tag


@pytest.fixture
def budget(lab, own_stack, tmp_path):
    images = {f"docker.io/{IMAGE}:{it}": build(it, tmp_path) for it in (OLD, NEW)}
    registry.put(DockerCli(), LabNames(name=NAME), images, print)
    start_without_lock_file(lab)
    own_stack.write(COMPOSE.format(f"{IMAGE}:{OLD}"), "compose")
    lab.up().ok()
    assert wait_for(answers, 120)
    return own_stack


@pytest.fixture
def page():
    if shutil.which("chromium") is None:
        built_images.install("chromium")
    with sync_playwright() as playwright:
        only_the_lab = f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {LOOPBACK}"
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=[only_the_lab, "--no-proxy-server"]
        )
        yield browser.new_page(java_script_enabled=False, locale="en")


def answers():
    try:
        return http(8000, "/")[0] == 200
    except OSError:
        return False


def submit(page, path, **fields):
    page.goto(SITE + path)
    for name, value in fields.items():
        page.fill(f"[name={name}]:visible", value)
    with page.expect_navigation():
        page.press(f"[name={name}]:visible", "Enter")


def bills(page):
    page.goto(f"{SITE}/flat/")
    return {it for it in ("Groceries", "Cinema") if it in page.inner_text("body")}


def revision(budget):
    database = f"{versioned_app.VOLUMES}/{budget.name}_data/_data/ihatemoney.db"
    return budget.lab.on("phone-1", f"{REVISION} {database}")


def release(budget):
    installed = budget.lab.on("phone-1", f"docker exec {container(budget.name)} ls /packages")
    found = next(it for it in installed.split() if it.startswith("ihatemoney-"))
    return found.removesuffix(".dist-info")


def test_undo_brings_back_the_old_release_with_its_old_data(lab, budget, page):
    name = budget.name
    submit(page, "/create", id="flat", name="Flat", password="plum", contact_email="a@example.org")
    submit(page, "/flat/members/add", name="Ada")
    submit(page, "/flat/add", what="Groceries", amount="12")
    assert bills(page) == {"Groceries"}
    old_revision = revision(budget)

    # A new major version needs the user's word.
    assert f"{IMAGE}:{NEW} is a new major" in update(lab, name).ok().output
    budget.write(COMPOSE.format(f"{IMAGE}:{NEW}"), "compose")
    assert f"`make update APP={name}` instead of `up`" in lab.pulumi("preview").ok().output
    update(lab, name, "--seconds=1").ok()
    assert release(budget) == f"ihatemoney-{NEW}"
    assert revision(budget) != old_revision
    submit(page, "/flat/add", what="Cinema", amount="9")
    assert bills(page) == {"Groceries", "Cinema"}

    update(lab, name, "--undo", "--yes").ok()
    assert release(budget) == f"ihatemoney-{OLD}"
    assert revision(budget) == old_revision
    assert bills(page) == {"Groceries"}
    (kept,) = (it for it in versioned_app.set_aside(lab, "phone-1") if it.startswith(name))
    lab.on("phone-1", f"grep -q Cinema {versioned_app.VOLUMES}/{kept}/_data/ihatemoney.db")
    assert "no update to undo" in update(lab, name, "--undo", "--yes").output

    # The compose file still names the new release.
    planned = lab.pulumi("preview", "--expect-no-changes").ok().output
    assert f"{name} runs {IMAGE}:{OLD} in place of {IMAGE}:{NEW}" in planned
