"""DokuWiki's phone dies, which is also the entry phone. A browser finds its page by its name."""

import json
import shutil
import time

import pytest
from playwright.sync_api import Error, sync_playwright

from tests.support.lab import built_images, https, protected_stack
from tests.support.lab.harness import ROOT, wait_for

pytestmark = pytest.mark.slow

PASSWORD, NOTE = "plum-for-the-admin", "Water the plants"
WIKI = "https://wiki-dev.local/doku.php"


@pytest.fixture(scope="module")
def page():
    if shutil.which("chromium") is None:
        built_images.install("chromium")
    with sync_playwright() as playwright:
        # This computer may know no .local names. `shared_names` checks them, and the certificate.
        names = f"--host-resolver-rules=MAP *.local {https.ADDRESS}"
        browser = playwright.chromium.launch(
            executable_path=shutil.which("chromium"), args=[names, "--no-proxy-server"]
        )
        yield browser.new_page(java_script_enabled=False, ignore_https_errors=True)


@pytest.fixture(scope="module")
def wiki(lab, owner):
    built_images.ensure_builder()
    folder = shutil.copytree(ROOT / "stacks" / "wiki", lab.folder / "wiki")
    (folder / ".env").write_text(f"WIKI_PASSWORD={PASSWORD}\nWIKI_PORT=8000\n")
    placed = {"deploy": {"placement": {"constraints": ["node.labels.cloudlet.phone == phone-3"]}}}
    away = lab.folder / "away.yml"
    away.write_text(json.dumps({"services": {"prometheus": placed, "alertmanager": placed}}))
    lab.configure(
        stacks={
            "wiki": {"compose": str(folder), "failover": True},
            "monitoring": {"files": ["stacks/monitoring.yml", str(away)]},
        },
        names={"wiki": "wiki_web"},
        registry={"phone": "phone-1"},
        floatingAddress=https.ADDRESS,
        entryAddress=None,
    )
    lab.pulumi("config", "set", "--secret", "--path", "cloudlet:secrets.ALERTS_TO", owner.address)
    https.make_authority(lab)
    lab.lab_up()
    lab.up().ok()
    lab.operations("move", "wiki_dir-data", "phone-1").ok()
    return lab


def shows(page, query, text):
    try:
        page.goto(f"{WIKI}?{query}", timeout=5000)
        return text in page.content()
    except Error:
        time.sleep(2)
        return False


def submit(page, query, button, **fields):
    page.goto(f"{WIKI}?{query}")
    for name, value in fields.items():
        page.fill(f"[name={name}]:visible", value)
    with page.expect_navigation():
        page.click(button)


def test_the_page_outlives_its_phone_and_the_lab_sends_a_message(wiki, page, owner):
    assert wait_for(lambda: shows(page, "do=login", "dw__login"), 180)
    submit(page, "do=login", "#dw__login [type=submit]", u="admin", p=PASSWORD)
    submit(page, "id=note&do=edit", "#edbtn__save", wikitext=NOTE)
    time.sleep(protected_stack.LOST_SECONDS)
    old = protected_stack.await_standby(wiki, stack="wiki")
    assert old.home == "phone-1"
    with protected_stack.power_cut(old.home):
        died = time.time()
        is_back = wait_for(lambda: shows(page, "id=note", NOTE), protected_stack.BACK_SECONDS)
        assert is_back, protected_stack.logs(wiki, "wiki")
        protected_stack.record("wiki", back=time.time() - died)
        assert wait_for(lambda: ("FailedOver", old.standby) in owner.told, 300), owner.told
