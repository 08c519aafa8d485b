"""A restore of several volumes takes backups of one moment, if there are any."""

from components.storage.backups import moments
from components.storage.backups.backup_destinations import Snapshot

BOTH = frozenset({"db", "files"})


def backup(time, moment, volumes=BOTH):
    return Snapshot(
        time=f"{time:03}",
        maker="phone-1",
        size=1,
        files="1",
        machine="-",
        is_behind=False,
        as_of=time,
        moment=moment,
        volumes=frozenset(volumes),
    )


def chosen(listed, until=999):
    suitable = {name: [it for it in listed[name] if int(it.time) <= until] for name in listed}
    found = moments.choose(suitable, listed)
    return {name: int(it.time) for name, it in found.items()}, moments.misfits(found)


def test_a_moment_that_one_volume_lacks_is_skipped():
    listed = {"db": [backup(20, "b"), backup(10, "a")], "files": [backup(10, "a")]}
    assert chosen(listed) == ({"db": 10, "files": 10}, [])


def test_a_volume_that_is_restored_alone_gets_its_newest_backup():
    assert chosen({"db": [backup(20, "b"), backup(10, "a")]}) == ({"db": 20}, [])


def test_a_time_limit_between_the_clocks_of_two_phones_keeps_their_moment_whole():
    listed = {"db": [backup(20, "b"), backup(10, "a")], "files": [backup(23, "b"), backup(13, "a")]}
    assert chosen(listed, until=20) == ({"db": 20, "files": 23}, [])


def test_an_idle_volume_does_not_take_the_others_back_to_its_last_backup():
    listed = {"db": [backup(20, "b", {"db"}), backup(10, "a")], "files": [backup(10, "a")]}
    assert chosen(listed)[0] == {"db": 20, "files": 10}


def test_without_a_common_moment_each_gets_its_newest_and_both_are_named():
    listed = {"db": [backup(20, "b")], "files": [backup(21, "c")]}
    assert chosen(listed) == ({"db": 20, "files": 21}, ["db", "files"])


def test_backups_of_earlier_releases_have_no_moment_and_need_none():
    listed = {"db": [backup(20, "", ()), backup(10, "", ())], "files": [backup(5, "", ())]}
    assert chosen(listed) == ({"db": 20, "files": 5}, [])


def test_a_restore_never_goes_back_far_or_to_an_earlier_release_for_a_common_moment():
    for oldest in (backup(1, "a"), backup(1, "", ())):
        listed = {
            "db": [backup(30, "d"), backup(20, "b"), oldest],
            "files": [backup(31, "e"), backup(21, "c"), oldest],
        }
        assert chosen(listed) == ({"db": 30, "files": 31}, ["db", "files"])
    listed = {"db": [backup(20, "b"), backup(1, "", ())], "files": [backup(1, "", ())]}
    assert chosen(listed) == ({"db": 20, "files": 1}, ["db", "files"])


def test_no_volume_goes_back_to_a_moment_that_the_other_does_not_get():
    listed = {
        "db": [backup(30, "d", {"db"}), backup(20, "b"), backup(10, "a")],
        "files": [backup(21, "c"), backup(10, "a")],
    }
    assert chosen(listed)[0] == {"db": 30, "files": 21}


def test_a_volume_with_only_old_backups_does_not_split_the_others():
    all_three = backup(10, "a", {"db", "files", "old"})
    listed = {
        "db": [backup(30, "c"), backup(20, "b"), all_three],
        "files": [backup(20, "b"), all_three],
        "old": [all_three],
    }
    assert chosen(listed)[0] == {"db": 20, "files": 20, "old": 10}
