"""A lab of two phones whose file has no word about backups keeps its rows, in order."""

import json

import pytest

from tests.support.lab import copies, own_name, small_swarm

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

MANAGER, WORKER = "phone-1", "phone-2"
ROWS = f"{copies.BESIDE}/_data/rows"


def configure(lab, *workers, **settings):
    """The service runs on the last phone."""
    roles = {MANAGER: "manager"} | dict.fromkeys(workers, "worker")
    constraint = f"node.labels.cloudlet.phone == {[*roles][-1]}"
    deploy = {"placement": {"constraints": [constraint]}, "update_config": {"monitor": "1s"}}
    stacks = copies.write_stack(lab, {"pad": copies.SERVICE | {"deploy": deploy}})
    small_swarm.configure(lab, roles, **{"stacks": stacks, "backup": None, **settings})


def up(lab):
    return lab.pulumi("up", "--yes").ok().output


def back_up(lab, rows):
    lab.on(WORKER, f"seq {rows} >{ROWS}; setfattr -n user.rows -v {rows} {ROWS}")
    copies.copy(lab, [(WORKER, copies.VOLUME)])


def rows_on(lab, phone):
    return int(
        lab.on(phone, "docker exec $(docker ps -q -f name=notes_pad) cat /data/rows | wc -l")
    )


def password(lab):
    return lab.on(MANAGER, f"cat {copies.COPIES_DIR}/password").strip()


def problems(lab):
    printed = lab.operations("status", "--json").ok().output
    return {it["kind"]: it["message"] for it in json.loads(printed)["problems"]}


@pytest.fixture(scope="module")
def home(lab):
    own_name.give(lab, "silent")
    configure(lab, WORKER)
    up(lab)
    back_up(lab, 30)
    return lab


def test_the_generated_password_is_secret_and_a_refresh_changes_nothing(home):
    home.pulumi("up", "--yes", "--refresh", "--expect-no-changes").ok()
    assert password(home) not in home.export() + home.output + home.config.read_text()
    assert password(home) in home.operations("secret", "get", "backupPassword").ok().output
    assert problems(home) == {}


def test_the_backups_outlive_the_state_and_a_phone_together(home):
    before = password(home)
    home.destroy().ok()
    home.lab("replace", WORKER).ok()
    up(home)
    assert rows_on(home, WORKER) == 30
    assert password(home) != before
    assert not home.on(MANAGER, "ls /var/lib/cloudlet-copies/passwords 2>/dev/null || true")


def test_a_dead_phones_rows_return_on_the_last_phone(home):
    back_up(home, 50)
    home.lab("kill", WORKER).ok()
    configure(home)
    assert f"was on {WORKER} only. {MANAGER} now has its newest backup" in up(home)
    assert rows_on(home, MANAGER) == 50
    assert 'user.rows="50"' in home.on(MANAGER, f"getfattr -d {ROWS}")


def test_the_last_phones_data_is_a_problem_until_a_file_has_it(home):
    assert "backup" in problems(home)["no-backup"]
    home.operations("backup", "--file", str(home.folder / "backup.age"), "--yes").ok()
    assert problems(home) == {}


def test_the_last_phone_backs_up_to_its_own_disk(home):
    home.on(MANAGER, f"seq 70 >{ROWS}")
    copies.copy(home, [(MANAGER, copies.VOLUME)])
    printed = json.loads(home.operations("status", "--json").ok().output)
    assert [(it["volume"], it["places"]) for it in printed["copies"]] == [
        (copies.VOLUME, [MANAGER])
    ]


def test_after_down_a_deleted_volume_neither_returns_nor_starts_empty_unasked(home):
    home.destroy().ok()
    home.on(MANAGER, f"rm -r {copies.BESIDE}")
    refused = home.pulumi("up", "--yes")
    assert refused.status
    assert "restores the scheduled backup" in refused.output
    home.operations("restore", "--volumes", copies.VOLUME, "--yes").ok()
    up(home)
    assert rows_on(home, MANAGER) == 70


def test_cleanup_leaves_neither_the_backups_nor_their_password(home):
    configure(home, cleanup=["volumes"])
    up(home)
    home.destroy().ok()
    assert not home.on(MANAGER, "ls -d /var/lib/cloudlet* 2>/dev/null || true")
