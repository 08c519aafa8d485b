"""Without scheduled backups, `status` reports the data that no recent backup file has."""

from dataclasses import replace

import pytest

from cloudlet.operations.backup import unsaved
from cloudlet.operations.monitoring import health
from cloudlet.operations.monitoring.status import ClusterStatus
from cloudlet.operations.recorded import RecordedState
from tests.support.operations_samples import lab
from tests.support.swarm_answers import service, swarm

NOW = 1_800_000_000
DAY = 86400


@pytest.fixture
def one_phone(tmp_path):
    return lab(tmp_path, {"phone-1": "manager"}).configured


def test_volumes_without_a_recent_backup_are_one_problem_that_names_the_command(one_phone):
    saved = {"a_never": 0, "b_old": NOW - 8 * DAY, "c_recent": NOW - 6 * DAY}
    (problem,) = unsaved.problems(one_phone, saved, NOW)
    assert problem.message.startswith("a_never, b_old: no backup from the last 7 days")
    assert "`make backup" in problem.message


def test_a_recent_backup_file_is_enough(one_phone):
    assert not [*unsaved.problems(one_phone, {"data": NOW - DAY}, NOW)]


def test_only_one_phone_that_has_not_declined_backups_relies_on_files(one_phone, tmp_path):
    two_phones = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"}).configured
    assert unsaved.relies_on_files(one_phone)
    assert not unsaved.relies_on_files(replace(one_phone, backup=None, declines_backup=True))
    assert not unsaved.relies_on_files(two_phones)


@pytest.mark.parametrize(
    ("mount", "labels", "is_named"),
    [
        ({}, {}, True),
        ({"ReadOnly": True}, {}, False),
        ({"Source": "/var/run/docker.sock"}, {}, False),
        ({"Type": "volume", "Source": "notes_data"}, {}, False),
        ({}, {"cloudlet.leaves-volume": "true"}, False),
    ],
)
def test_status_names_a_written_bind_mount_unless_backups_are_declined(
    tmp_path, mount, labels, is_named
):
    web = service("notes_web")
    web["Spec"]["Labels"] |= labels
    mounts = [{"Type": "bind", "Source": "/srv/notes", "Target": "/data"} | mount]
    web["Spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"] = mounts
    two = lab(tmp_path, {"phone-1": "manager", "phone-2": "worker"})
    declined = replace(two, configured=replace(two.configured, backup=None, declines_backup=True))

    def notes(of):
        seen = health.HealthReport(
            lab=of,
            recorded=RecordedState(),
            cluster=ClusterStatus(phones={}, nodes=[], no_nodes=""),
            running=swarm([web], []),
            reports={},
            pages={},
            copied=[],
        )
        return [note.partition(";")[0] for note in health.notes(seen) if "backup" in note]

    assert notes(two) == ["no backup has /srv/notes, a bind mount of notes_web"] * is_named
    assert not notes(declined)
