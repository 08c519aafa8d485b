"""What somebody saves in DokuWiki, Miniflux and WordPress stays through the faults of a lab."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, sync_playwright

from tests.support.lab import built_images, volume_data
from tests.support.lab.deployments import tasks_of
from tests.support.lab.harness import LAB_TESTS, LOOPBACK, ROOT, Lab, http, wait_for
from tests.support.lab.shared_lab import OwnStack

pytestmark = pytest.mark.slow

APPS = LAB_TESTS / "catalogue" / "apps"
SOURCES = (ROOT / "stacks" / "wiki", APPS / "miniflux", APPS / "wordpress")
PASSWORD = "plum-for-the-admin"
NOTE = "Water the plants"
WIKI, FEEDS, BLOG = (f"http://{LOOPBACK}:{port}" for port in (8000, 8888, 9000))
CONFIGS = {"wiki": "local.php", "miniflux": "miniflux.conf", "wordpress": "config.php"}


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    if shutil.which("chromium") is None:
        built_images.install("chromium")
    with sync_playwright() as playwright:
        # WordPress's pages would load pictures from the internet.
        only_the_lab = f"--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE {LOOPBACK}"
        yield playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=[only_the_lab, "--no-proxy-server"]
        )


@pytest.fixture(scope="class")
def apps(browser: Browser, lab: Lab, own_stack: OwnStack) -> dict[str, Path]:
    """The folder of each application, named like its stack. They run, and each has the note."""
    built_images.ensure_builder()
    folders = {it.name: lab.folder / f"{own_stack.name}{it.name}" for it in SOURCES}
    for source in SOURCES:
        shutil.copytree(source, folders[source.name])
    (folders["wiki"] / ".env").write_text(f"WIKI_PASSWORD={PASSWORD}\nWIKI_PORT=8000\n")
    for folder in folders.values():
        lab.operations("add", str(folder)).ok()
    lab.up().ok()
    save_notes(browser)
    return folders


def answers() -> bool:
    try:
        pages = {8000: "/doku.php?do=login", 8888: "/healthcheck", 9000: "/wp-login.php"}
        return all(http(port, path)[0] == 200 for port, path in pages.items())
    except OSError:
        return False


def new_page(browser: Browser) -> Page:
    """Without scripts, because WordPress's write into password fields a moment after loading."""
    return browser.new_page(java_script_enabled=False)


def submit(page: Page, address: str, button: str, **fields: str) -> None:
    page.goto(address)
    for name, value in fields.items():
        page.fill(f"[name={name}]:visible", value)
    with page.expect_navigation():
        page.click(button)


def log_in(page: Page) -> None:
    submit(page, f"{WIKI}/doku.php?do=login", "#dw__login [type=submit]", u="admin", p=PASSWORD)
    submit(page, FEEDS, "form [type=submit]", username="admin", password=PASSWORD)
    profile = "redirect_to=/wp-admin/profile.php"
    submit(page, f"{BLOG}/wp-login.php?{profile}", "#wp-submit", log="admin", pwd=PASSWORD)


def save_notes(browser: Browser) -> None:
    assert wait_for(answers, 180)
    with new_page(browser) as page:
        submit(
            page,
            f"{BLOG}/wp-admin/install.php?step=1",
            "#submit",
            weblog_title="Blog",
            user_name="admin",
            admin_password=PASSWORD,
            admin_password2=PASSWORD,
            admin_email="admin@example.org",
        )
        log_in(page)
        submit(page, f"{WIKI}/doku.php?id=note&do=edit", "#edbtn__save", wikitext=NOTE)
        submit(page, f"{FEEDS}/category/create", "main [type=submit]", title=NOTE)
        submit(page, f"{BLOG}/wp-admin/profile.php", "#submit", description=NOTE)


def check_notes(browser: Browser) -> None:
    assert wait_for(answers, 180)
    with new_page(browser) as page:
        log_in(page)
        for address in (
            f"{WIKI}/doku.php?id=note",
            f"{FEEDS}/categories",
            f"{BLOG}/wp-admin/profile.php",
        ):
            page.goto(address)
            assert NOTE in page.content(), address


class TestTheNotes:
    """The wifi drop comes first, because a second database server's damage may show only when
    the database starts again."""

    def test_stay_after_a_wifi_drop(self, lab, apps, browser):
        databases = [f"{apps[name].name}_db" for name in ("miniflux", "wordpress")]
        before = {task for each in databases for task in tasks_of(lab, each)}

        def are_replaced():
            names = "".join(lab.on(it, "docker ps --format {{.Names}}") for it in lab.phones)
            return all(it in names for it in databases) and not any(it in names for it in before)

        with volume_data.wifi_dropped(lab, *lab.phones):
            pass
        assert wait_for(are_replaced, 120, pause=2)
        check_notes(browser)

    def test_stay_after_an_update(self, lab, apps, browser):
        services = [*(f"{it.name}_web" for it in apps.values()), f"{apps['wordpress'].name}_db"]
        before = {task for each in services for task in tasks_of(lab, each)}
        for name, file in (*CONFIGS.items(), ("wordpress", "conf.d/server.cnf")):
            with (apps[name] / file).open("a") as config:
                config.write("# edited\n")
        lab.up().ok()
        assert before.isdisjoint(lab.tasks())
        check_notes(browser)

    def test_come_back_from_a_backup(self, lab, apps, browser, tmp_path):
        file, stacks = str(tmp_path / "backup"), " ".join(it.name for it in apps.values())
        lab.operations("backup", "--file", file, "--yes").ok()
        said = lab.operations("restore", file, "--volumes", stacks, "--yes").ok().output
        for folder in apps.values():
            assert f"restored {folder.name}_dir-data on " in said
        check_notes(browser)
