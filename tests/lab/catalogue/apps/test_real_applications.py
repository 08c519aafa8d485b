"""What somebody saves in DokuWiki, Miniflux and WordPress stays through the faults of a lab."""

from __future__ import annotations

import shutil
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright.sync_api import Browser, Page, sync_playwright

from tests.lab.support import built_images
from tests.lab.support.database_stack import COUNT_AFTER_SECONDS
from tests.lab.support.deployments import tasks_of
from tests.lab.support.harness import LOOPBACK, PHONES, ROOT, Lab, http, wait_for

pytestmark = [pytest.mark.lab, pytest.mark.slow]

HERE = Path(__file__).parent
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


@pytest.fixture(scope="module")
def apps(lab: Lab, browser: Browser, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Path]:
    """The folder of the three applications. They run, and each has the note."""
    built_images.ensure_builder()
    folder = tmp_path_factory.mktemp("apps")
    for source in (ROOT / "stacks" / "wiki", HERE / "miniflux", HERE / "wordpress"):
        shutil.copytree(source, folder / source.name)
    (folder / "wiki" / ".env").write_text(f"WIKI_PASSWORD={PASSWORD}\nWIKI_PORT=8000\n")
    lab.configure(stacks=None)
    for name in CONFIGS:
        lab.operations("add", str(folder / name)).ok()
    lab.up().ok()
    save_notes(browser)
    yield folder
    lab.destroy().ok()
    lab.configure()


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


def test_the_notes_stay_after_an_update(lab: Lab, apps: Path, browser: Browser) -> None:
    services = [*(f"{name}_web" for name in CONFIGS), "wordpress_db"]
    before = {task for each in services for task in tasks_of(lab, each)}
    for name, file in (*CONFIGS.items(), ("wordpress", "conf.d/server.cnf")):
        with (apps / name / file).open("a") as config:
            config.write("# edited\n")
    lab.up().ok()
    assert before.isdisjoint(lab.tasks())
    check_notes(browser)


def test_the_notes_stay_after_a_wifi_drop(lab: Lab, apps: Path, browser: Browser) -> None:
    for phone in PHONES:
        lab.lab("wifi", phone, "off").ok()
    # Swarm gives up a phone after 15 s.
    time.sleep(40)
    for phone in PHONES:
        lab.lab("wifi", phone, "on").ok()
    # The old tasks answer at first, before Swarm replaces them. Damage shows even later.
    time.sleep(COUNT_AFTER_SECONDS)
    check_notes(browser)


def test_the_notes_come_back_onto_blank_phones(lab: Lab, apps: Path, browser: Browser) -> None:
    file = str(apps / "backup")
    lab.operations("backup", "--file", file, "--yes").ok()
    for phone in PHONES:
        lab.lab("replace", phone).ok()
    shutil.rmtree(lab.folder / "state" / ".pulumi")
    lab.operations("restore", file, "--yes").ok()
    lab.up().ok()
    check_notes(browser)
