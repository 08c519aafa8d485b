"""What stays on a terminal of 80 by 24 after `up`."""

import signal
import textwrap
from unittest.mock import Mock

import pytest

from cloudlet.operations.lifecycle import after_up
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.operations.recorded import RecordedState
from cloudlet.terminal import printing

FACTS = {"model": "Pixel", "architecture": "aarch64", "dockerVersion": "29", "memoryMB": 3600}
STAND_INS = ["", "Stand-ins", "  Images that could not be pulled: postgres:14"]


@pytest.fixture
def up(tmp_path, monkeypatch, capsys):
    monkeypatch.setenv("COLUMNS", "80")
    monkeypatch.setenv("LINES", "24")

    def run(*apps, phones=30, battery=80, swarm="one", live=True, stand_ins=STAND_INS, warnings=()):
        phone = {"address": "10.0.0.1", "facts": FACTS | {"batteryPercent": battery}}
        outputs = {
            "swarmId": swarm,
            "pages": {it: f"https://{it}.local" for it in ("Portainer", *apps)},
            "applications": {it: {"user": "admin", "secret": f"{it}.PASSWORD"} for it in apps},
            "phones": {f"phone-{number + 1}": phone for number in range(phones)},
        }
        monkeypatch.setattr(after_up.checked_lab, "read", lambda *_: Mock(hosts={}))
        monkeypatch.setattr(after_up.stand_ins, "summary", lambda *_: stand_ins)
        monkeypatch.setattr(after_up.last_check, "run", lambda *_: Mock(lines=warnings))
        monkeypatch.setattr(printing, "is_live", lambda _: live)
        stack = PulumiStack(name="school", config_file=tmp_path / "Pulumi.school.yaml")
        after_up.show(stack, RecordedState(outputs=outputs))
        return capsys.readouterr().out

    return run


def visible(printed):
    rows = [row for line in printed.splitlines() for row in textwrap.wrap(line, 80) or [""]]
    return "\n".join(rows[-23:])


def test_the_first_up_prints_everything_and_ends_with_the_addresses(up):
    printed = up("miniflux")
    assert printed.index("Stand-ins") < printed.index("phone-30") < printed.index("Where to look")
    assert "https://miniflux.local" in visible(printed)
    assert "GET=PORTAINER_ADMIN_PASSWORD" in visible(printed)


def test_a_new_application_comes_first_and_unchanged_phones_are_left_out(up):
    up("gitea")
    lines = up("gitea", "miniflux", battery=79).splitlines()
    assert [line.split()[0] for line in lines if line] == [
        *("Where", "miniflux", "Portainer", "gitea"),
        *("How", "miniflux", "gitea"),
    ]


@pytest.mark.parametrize("others", [*range(3, 10), 40])
def test_neither_other_applications_nor_warnings_push_a_new_one_off_the_screen(up, others):
    apps = [f"app-{number}" for number in range(others)]
    up(*apps)
    screen = visible(up(*apps, "miniflux", warnings=["", "warning: " + "long " * 40, "Last"]))
    assert "https://miniflux.local" in screen
    assert "GET=miniflux.PASSWORD" in screen
    assert screen.endswith("Last")
    assert up(*apps, "miniflux").count("https://app-") == others


def test_a_new_phone_and_new_stand_ins_are_printed_once(up):
    up(phones=1, stand_ins=[])
    printed = up(phones=2)
    assert [it in printed for it in ("phone-1", "phone-2", "Stand-ins")] == [False, True, True]
    assert up(phones=2) == "\nWhere to look\n  Portainer  https://Portainer.local\n"


def test_everything_is_new_after_down(up):
    assert up("miniflux") == up("miniflux", swarm="two")


@pytest.mark.parametrize("damage", ["", "[]", '{"one": [1]}'])
def test_a_damaged_record_only_makes_everything_new(up, tmp_path, damage):
    first = up()
    (tmp_path / ".cloudlet/school-summary.json").write_text(damage)
    assert up() == first


def test_a_script_always_reads_everything_in_the_same_order(up):
    printed = up("miniflux", live=False)
    assert printed.index("Where to look") < printed.index("phone-30") < printed.index("Stand-ins")
    assert up("miniflux", live=False) == printed


def test_a_phone_that_closes_its_connection_cannot_kill_a_piped_up(up):
    up(live=False)
    assert signal.signal(signal.SIGPIPE, signal.SIG_IGN) == signal.SIG_IGN


def test_the_followers_log_repeats_no_summary(up, monkeypatch):
    monkeypatch.setenv("CLOUDLET_FOLLOWING", "1")
    assert "https://gitea.local" in up("gitea", live=False)
    assert up("gitea", live=False, warnings=["warning: late"]) == "warning: late\n"
