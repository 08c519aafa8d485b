"""The lab's front page links to each page that a visitor can open."""

import html
import json
import os
import re
import subprocess

import pytest

from cloudlet.program import outputs
from tests.unit.names.test_lab_names import preview, read  # noqa: F401
from tests.unit.operations.monitoring.test_page import CHROMIUM


def with_page(name, port, title, key=None):
    labels = f'{{"cloudlet.page.{port if key is None else key}": "{title}"}}'
    return f'  {name}: {{image: a, ports: ["{port}:80"], deploy: {{labels: {labels}}}}}\n'


def links(lab):
    return re.findall(r'<a href="(http[^"]*)">(.*?)</a>', lab.names.site.page)


def test_hostnames_labels_and_plain_ports_are_all_listed(tmp_path):
    lab = read(tmp_path, more=with_page("a", 81, "Admin") + with_page("b", 82, "Admin"))
    assert links(lab) == [
        ("http://10.0.0.1:81/", "Admin"),
        ("http://10.0.0.1:82/", "Admin"),
        ("http://10.0.0.1:8080/", "notes"),
        ("https://wiki-our-school.local/", "wiki"),
    ]


def test_the_simulated_lab_links_to_its_phone_for_a_port_that_it_does_not_forward(tmp_path):
    phones = {"phone-1": {"address": "10.213.1.11", "role": "manager"}}
    more = with_page("a", 81, "Admin") + with_page("b", 8888, "Shop")
    lab = read(tmp_path, more=more, phones=phones, entryAddress="127.0.0.1")
    assert links(lab) == [
        ("http://10.213.1.11:81/", "Admin"),
        ("http://10.213.1.11:8080/", "notes"),
        ("http://127.0.0.1:8888/", "Shop"),
        ("http://wiki.localhost:8480/", "wiki"),
    ]


def test_ports_of_other_protocols_and_port_ranges_get_no_link(tmp_path):
    ports = ["21:21", "445:445", "21100-21110:21100-21110", "8001-8002:8001-8002"]
    (tmp_path / "files.yml").write_text(f"services: {{ftp: {{image: a, ports: {ports}}}}}")
    stacks = {name: {"file": f"{name}.yml"} for name in ("wiki", "notes", "files")}
    page = read(tmp_path, stacks=stacks).names.site.page
    assert {*re.findall(r"10.0.0.1:(21\d*|445|800[12])/", page)} == {"8001", "8002"}


def test_a_stopped_application_is_not_listed(tmp_path):
    stacks = {it: {"file": f"{it}.yml", "stopped": True} for it in ("wiki", "notes")}
    assert links(read(tmp_path, more=with_page("a", 81, "Admin"), stacks=stacks)) == []


@pytest.mark.parametrize("login", [False, True])
def test_a_kept_port_is_listed_unless_it_bypasses_a_login(tmp_path, login):
    notes = {"service": "notes_web:80", "keepPort": True, "login": login}
    lab = read(tmp_path, names={"wiki": "wiki_web:80", "notes": notes})
    assert (":8080" in lab.names.site.page) is not login


def test_a_title_with_a_secret_is_replaced(tmp_path):
    lab = read(tmp_path, more=with_page("a", 81, "${KEY}"), secrets={"KEY": "not-for-visitors"})
    assert ("http://10.0.0.1:81/", "wiki_a:81") in links(lab)
    assert "not-for-visitors" not in lab.names.site.page


@pytest.mark.parametrize("key", ["81/hidden", "81?hidden", "81#hidden"])
def test_a_label_with_a_path_keeps_its_page_but_links_only_to_the_port(tmp_path, key):
    lab = read(tmp_path, more=with_page("a", 81, "Admin", key))
    assert any("write cloudlet.page.81" in it for it in lab.warnings)
    assert outputs.pages(lab.stacks.values(), "10.0.0.1") == {"Admin": "http://10.0.0.1:81"}
    assert ("http://10.0.0.1:81/", "Admin") in links(lab)


@pytest.mark.parametrize(
    "key", ["${PORT}", "http", "99999", "0", "", "81: Admin", "81@127.0.0.1:9"]
)
def test_a_label_without_a_valid_port_gives_a_warning_and_no_page(tmp_path, key):
    lab = read(tmp_path, more=with_page("a", 81, "Admin", key))
    assert any("cloudlet.page." in it for it in lab.warnings)
    assert outputs.pages(lab.stacks.values(), "10.0.0.1") == {}
    assert "Admin" not in lab.names.site.page


# In a frame, because Chromium's window is at least 500 pixels wide.
FRAME = """<iframe style="width: %dpx; height: 640px; border: 0" srcdoc="%s" onload="
  const page = this.contentDocument, all = (it) => [...page.querySelectorAll(it)];
  const cards = all('.pages li').map((it) => it.getBoundingClientRect());
  const folded = all('details').every((it) => it.offsetHeight < 80);
  all('details').forEach((it) => it.open = true);
  document.title = JSON.stringify({
    folded,
    columns: new Set(cards.map((it) => it.left)).size,
    scrolls: page.documentElement.scrollWidth > page.documentElement.clientWidth,
    corner: page.elementFromPoint(cards[0].right - 9, cards[0].bottom - 9).href,
  })"></iframe>"""


@pytest.mark.slow
@pytest.mark.skipif(CHROMIUM is None, reason="needs Chromium")
@pytest.mark.parametrize(("width", "columns"), [(320, 1), (1366, 3)])
def test_a_browser_shows_the_page_on_a_phone_and_on_a_laptop(tmp_path, width, columns):
    page = read(tmp_path, more=with_page("a", 81, "A" * 70)).names.site.page
    (file := tmp_path / "frame.html").write_text(FRAME % (width, html.escape(page)))
    switched_off = ("gpu", "quic", "background-networking", "component-update", "sync")
    command = [
        *(CHROMIUM, "--headless", "--no-first-run", f"--user-data-dir={tmp_path / 'profile'}"),
        *(f"--disable-{it}" for it in switched_off),
        *([] if os.geteuid() else ["--no-sandbox"]),
        *("--dump-dom", file.as_uri()),
    ]
    shown = subprocess.run(command, capture_output=True, text=True, timeout=120, check=True).stdout
    assert json.loads(re.search("<title>(.*?)<", shown)[1]) == {
        "folded": True,
        "columns": columns,
        "scrolls": False,
        "corner": "http://10.0.0.1:81/",
    }
