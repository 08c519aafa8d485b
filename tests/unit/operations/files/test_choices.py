"""What `cp` decides before it copies: its arguments, the copy of the volume, and the owner."""

import pytest

from cloudlet.cli import root
from cloudlet.operations.errors import OperationError
from cloudlet.operations.files.arguments import parse
from cloudlet.operations.files.copying import copy_files
from cloudlet.operations.files.place import CopyTarget, choose
from cloudlet.operations.files.plan import owner_for
from components.compose.folders.filler import FILLED
from components.project.hints import copy_hint
from components.storage.files.entries import FileEntry, listed, shown
from tests.support.swarm_answers import service
from tests.support.volume_scans import GROUP, IN_USE, VOLUME, live, plain, scan, set_aside, snapshot

PAIR = {"records": {"a": "5 a b", "b": "5 a b"}, "agreed": "5 a b"}


@pytest.mark.parametrize(
    ("source", "target", "words"),
    [
        ("", "music:/", "name a source and a target, as in `make cp FROM="),
        ("here", "music", "as VOLUME:PATH"),
        ("music:/", "films:/", "both volumes"),
        ("here", "music:/a/../../b", "has `..`"),
        ("here", "music:/\udcff", "not UTF-8"),
    ],
)
def test_wrong_arguments_end_with_a_sentence(source, target, words, capsys):
    assert root.run(root.cloudlet, ["cp", source, target]) == 1
    assert words in capsys.readouterr().err


def test_a_file_with_a_colon_is_local_after_a_dot():
    request = parse("./12:00", "music://a/./b/")
    assert (request.local, request.volume, request.path) == ("./12:00", "music", "a/b")


def test_the_hint_fits_the_readers_command(tmp_path, monkeypatch):
    assert copy_hint("<folder>", "music:/") == "make cp FROM=<folder> TO=music:/"
    (tmp_path / "Pulumi.yaml").touch()
    monkeypatch.chdir(tmp_path)
    assert copy_hint("<folder>", "music:/") == "cloudlet cp <folder> music:/"


@pytest.mark.parametrize(
    ("best", "other", "facts"),
    [
        (plain("b", generation=2), plain("a"), {"state": ("b", 2)}),
        (live("a", is_open=True), snapshot("b"), PAIR),
    ],
)
def test_the_copy_that_serves_gets_the_files(best, other, facts):
    assert choose(VOLUME, scan(best, other, **facts), GROUP, "", writes=True) == best


@pytest.mark.parametrize("writes", [True, False])
@pytest.mark.parametrize(
    ("found", "words"),
    [
        (scan(plain("a"), plain("b")), "(?s)cannot know which data is right.*Next steps"),
        (scan(plain("b", generation=0), silent="a", state=("a", 1)), "a does not answer"),
        (scan(live("a"), snapshot("b"), **PAIR), "a is not serving s_one"),
        (scan(state=("a", 1)), "is missing from a"),
        (scan(), "run `make up` first"),
    ],
)
def test_a_volume_that_no_phone_serves_is_refused(found, words, writes):
    with pytest.raises(OperationError, match=words):
        choose(VOLUME, found, GROUP, "", writes=writes)


def test_a_misspelt_volume_gets_the_right_name():
    with pytest.raises(OperationError, match="did you mean s_one"):
        choose("s_onee", scan(plain("a")), None, "", writes=True)


def test_an_unknown_volume_gets_no_recovery_steps_while_a_phone_is_silent():
    with pytest.raises(OperationError, match=r"no phone that answers has .*a does not answer"):
        choose("s_onee", scan(silent="a"), None, "", writes=True)


@pytest.mark.parametrize(
    "found",
    [
        scan(set_aside("b"), silent="a"),
        scan(state=("a", 1)),
        scan(unreadable={VOLUME: "the NAS is off"}),
    ],
)
def test_a_removed_stacks_volume_gets_recovery_steps(found):
    with pytest.raises(OperationError, match="Next steps"):
        choose(VOLUME, found, None, "", writes=False)


def test_a_missing_source_is_named_before_the_lab_is_read(tmp_path):
    with pytest.raises(OperationError, match="sogn: No such file"):
        copy_files(None, parse(str(tmp_path / "sogn"), "music:/"), "", print, yes=True)


def test_a_set_aside_copy_is_only_read():
    old = set_aside("b")
    found = scan(plain("a"), old)
    assert choose(old.name, found, None, "", writes=False) == old
    with pytest.raises(OperationError, match="can only be read"):
        choose(old.name, found, None, "", writes=True)


def test_where_each_phone_has_its_own_data_the_user_names_one():
    found = scan(*(plain(phone, generation=0, users=IN_USE) for phone in "ab"))
    assert choose(VOLUME, found, None, "b", writes=True).phone == "b"
    with pytest.raises(OperationError, match="is on a and b; name one phone, as in PHONE=a"):
        choose(VOLUME, found, None, "", writes=True)


def test_a_named_phone_does_not_choose_an_old_copy():
    found = scan(plain("b", generation=2), plain("a"), state=("b", 2))
    with pytest.raises(OperationError, match="is on b"):
        choose(VOLUME, found, GROUP, "a", writes=True)


@pytest.mark.parametrize(
    ("path", "owner"),
    [("new/song", "1000:1000"), ("db/new/file", "70:70"), ("db", "70:70"), ("db/old", "0:0")],
)
def test_a_file_belongs_to_its_folders_owner_or_else_to_the_service(path, owner):
    present = {"": FileEntry(), "db": FileEntry(owner="70:70"), "db/old": FileEntry(mode=0o100644)}
    assert owner_for(path, present, "1000:1000") == owner


def test_a_list_of_names_is_short_and_cannot_control_the_terminal():
    text = listed(map(shown, ["\x1b[2J", *"abcdefghijk"]))
    assert "\x1b" not in text
    assert text.endswith("- i\n- and 2 more")


@pytest.mark.parametrize(
    ("replicas", "read_only", "check", "users", "has_writer"),
    [
        (1, False, "", {"s_web"}, True),
        (1, False, "", set(), True),
        (0, False, "", set(), False),
        (1, True, "", {"s_web"}, False),
        (1, True, "", {"s_web", "by-hand"}, True),
        (1, False, FILLED, {"s_web"}, False),
    ],
    ids=["runs", "crashes", "is stopped", "only reads", "is not alone", "is a filler"],
)
def test_only_what_may_write_to_a_volume_must_stop(replicas, read_only, check, users, has_writer):
    spec = service("s_web", replicas)["Spec"]
    spec["TaskTemplate"]["ContainerSpec"] |= {
        "Mounts": [{"Type": "volume", "Source": VOLUME, "Target": "/a", "ReadOnly": read_only}],
        "Healthcheck": {"Test": ["CMD", "test", "-e", check]},
    }
    copy = plain("a", users=frozenset(users))
    target = CopyTarget(host=None, copy=copy, user="0:0", is_interrupted=False, services=[spec])
    assert target.has_writer is has_writer
