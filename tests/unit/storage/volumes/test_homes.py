"""`up` keeps a volume's services with the data, restores a lost volume, or stops and explains."""

import re
import time
from contextlib import nullcontext
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from unittest.mock import Mock

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.volumes import homes, move
from components.placement.groups import VolumeGroup
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.state import state_edits
from components.storage.backups import backup_destinations
from components.storage.volumes import advice, choosing, inventory, on_phones
from components.storage.volumes.scan_model import Copy, HomeError, Inventory, Kind
from components.storage.volumes.volume_homes import VolumesProvider

DATA = "shop_data"
READ = inventory.read


def held(**facts):
    """A plain volume. The phone that has it gives it its name."""
    return Copy(volume="", phone="", **facts)


IN_USE = held(users=frozenset({"shop_db"}))


class Phones:
    """Three phones, and the outputs of the last `up`."""

    machine = "-"

    def __init__(self):
        self.volumes = {name: {} for name in "abc"}
        self.room = {"a": (9000, 200), "b": (8000, 1500), "c": (500, 1800)}
        self.keys = {name: name for name in "abc"}
        self.off = set()
        self.without_docker = set()
        self.copy_by = ""
        self.size = 1024
        self.unreadable = False
        self.restored = []
        self.outputs = {}

    def read(self, host, measured=(), seconds=0):
        if host.name in self.off:
            raise UnreachableError("off")
        if host.name in self.without_docker:
            return READ(host)
        disk, memory = self.room[host.name]
        return Inventory(
            copies=[
                replace(copy, volume=name.partition(".moved-")[0], phone=host.name)
                for name, copy in self.volumes[host.name].items()
            ],
            free_disk_mb=disk,
            free_memory_mb=memory,
            facts={"node.hostname": f"host-{host.name}"},
        )

    def claim(self, host, volume, generation, labels):
        own = self.volumes[host.name]
        own[volume] = replace(own.get(volume, held()), generation=generation)

    def run(self, host, script, task, *arguments, **_):
        if task == "bring":
            self.restored.append(host.name)
        if task == "report" and self.copy_by and host.name == "a":
            return f"kept\t{DATA}\t1"
        if task.startswith("newest") and (self.unreadable or "a" in self.off):
            raise PhoneError("cannot read the copies")
        if task.startswith("newest") and self.copy_by and arguments[1] in ("", self.copy_by):
            made = datetime.now(UTC) - timedelta(hours=3, minutes=5)
            rest = f"70:70 700 abc sftp://x {self.size} 1 0 - 0 {self.machine} 0 - - - -"
            return f"{made:%Y-%m-%dT%H:%M:%S}.5Z {self.copy_by} {rest} {made.timestamp():.0f}"
        if task == "room":
            free = self.room[host.name][0] * 1024
            return f"0 {free} {free} no"
        return ""

    def inputs(self, *constraints, names="abc", drained="", volumes=(DATA,), away=False, **group):
        phones = [
            {
                "name": name,
                "host": Host(
                    name=name, host=name, port=22, user="me", key_file="k", host_key=self.keys[name]
                ).to_inputs(),
                "address": f"10.0.0.{ord(name)}",
                "role": "worker",
                "labels": {},
                "availability": "drain" if name in drained else "active",
            }
            for name in names
        ]
        group |= {
            "stack": "shop",
            "volumes": {name: {} for name in volumes},
            "services": {"shop_db": list(constraints)},
        }
        return {"phones": phones, "groups": [group], "copies": True, "away": away}

    def up(self, *constraints, **changes):
        news = self.inputs(*constraints, **changes)
        self.outputs = VolumesProvider().update("", self.outputs, news).outs or {}
        return self.outputs["homes"].get(DATA)

    def doubt(self, *constraints, **changes):
        """What the user must decide. No phone changes meanwhile."""
        before = {phone: dict(own) for phone, own in self.volumes.items()}
        self.up(*constraints, **changes)
        assert (self.volumes, self.restored, self.outputs["unsettled"]) == (before, [], True)
        return self.outputs["doubts"][DATA]

    def lose(self, phone):
        self.volumes[phone], self.keys[phone] = {}, "new"


@pytest.fixture
def phones(monkeypatch):
    made = Phones()
    monkeypatch.setattr(inventory, "read", made.read)
    monkeypatch.setattr(inventory, "engine", Mock(side_effect=PhoneError("Docker did not answer")))
    for name in ("claim", "run"):
        monkeypatch.setattr(on_phones, name, getattr(made, name))
    monkeypatch.setattr("components.storage.volumes.volume_homes.echo_once", print)
    return made


@pytest.fixture
def running(phones):
    """The volume is on b."""
    assert phones.up() == ["b"]
    return phones


@pytest.mark.parametrize(
    ("constraints", "home"),
    [((), "b"), (("node.hostname == host-c",), "c"), (("node.ip != 10.0.0.98/31",), "a")],
)
def test_a_new_volume_gets_the_allowed_phone_with_most_disk_and_memory(phones, constraints, home):
    assert phones.up(*constraints) == [home]


def test_of_two_phones_the_one_in_use_wins_also_after_down(phones, capsys):
    phones.volumes |= {"b": {DATA: held()}, "c": {DATA: IN_USE}}
    assert phones.up() == ["c"]
    assert f"b also has a volume {DATA}" in capsys.readouterr().out
    phones.outputs = {}
    phones.volumes["c"][DATA] = replace(phones.volumes["c"][DATA], users=frozenset())
    assert phones.up() == ["c"]


@pytest.mark.parametrize("pair", [(held(), held()), (IN_USE, IN_USE), (held(generation=1), IN_USE)])
def test_between_two_equal_claims_only_the_user_decides(phones, pair):
    phones.volumes |= {"a": {DATA: pair[0]}, "c": {DATA: pair[1]}}
    assert re.search(r"(?s)is on a and c.*PHONE=a NO_COPY=1.*PHONE=c NO_COPY=1", phones.doubt())


def test_replicas_that_an_older_lab_has_spread_keep_their_phones(phones):
    phones.volumes |= {"a": {DATA: IN_USE}, "c": {DATA: IN_USE}}
    assert phones.up(has_replicas=True) == phones.up(has_replicas=True) == ["a", "c"]


def test_spread_replicas_keep_their_phones_while_one_of_them_is_off(phones):
    phones.volumes |= {"a": {DATA: IN_USE}, "c": {DATA: IN_USE}}
    phones.up(has_replicas=True)
    phones.off = {"c"}
    assert phones.up(has_replicas=True) == ["a", "c"]


def test_a_silent_phone_that_may_have_the_data_stops_up(phones):
    phones.off = {"c"}
    assert re.search(r"(?s)may be on c\..*c does not answer; switch it on", phones.doubt())


def test_nobody_is_asked_to_switch_on_a_phone_whose_docker_is_stopped(phones):
    phones.without_docker = {"c"}
    said = phones.doubt()
    assert "Docker did not answer; `make refresh up` starts" in said
    assert "switch" not in said.lower()


def test_a_silent_phone_that_never_had_a_volume_does_not_stop_it(running):
    running.off = {"c"}
    running.up(volumes=["shop_new"])
    assert running.outputs["homes"]["shop_new"] == ["b"]


def test_a_home_that_is_off_stays_the_home_though_a_copy_exists(running, capsys):
    running.off, running.copy_by = {"b"}, "b"
    running.volumes["a"][DATA] = held(generation=1)
    assert (running.up(), running.restored) == (["b"], [])
    assert "shop_db must wait" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("constraints", "names"), [(["node.labels.cloudlet.phone == a"], "abc"), ([], "ac")]
)
def test_plan_and_up_name_the_move_that_a_change_needs(running, constraints, names):
    remedy = f"make move VOLUME={DATA} PHONE=a"
    plan = VolumesProvider().reasons(running.outputs, running.inputs(*constraints, names=names))
    assert remedy in "".join(plan)
    with pytest.raises(HomeError, match=remedy):
        running.up(*constraints, names=names)


def test_an_empty_volume_follows_a_new_constraint(running):
    running.volumes["b"][DATA] = replace(running.volumes["b"][DATA], is_empty=True)
    assert running.up("node.hostname == host-a") == ["a"]


def test_a_drain_names_the_service_that_stops(running, capsys):
    assert running.up(drained="b") == ["b"]
    assert "shop_db will not run while b is drained" in capsys.readouterr().out


def test_a_renamed_phone_keeps_its_volumes(running):
    for each in (running.volumes, running.keys, running.room):
        each["d"] = each["b"]
    assert running.up(names="acd") == ["d"]


def test_volumes_on_two_phones_cannot_get_one_service(running):
    running.volumes["c"]["shop_logs"] = held()
    with pytest.raises(HomeError, match="shop_data is on b, shop_logs is on c"):
        running.up(volumes=[DATA, "shop_logs"])


def test_the_volume_of_a_replaced_phone_comes_back_on_it_with_its_age(running, capsys):
    running.lose("b")
    running.copy_by = "b"
    assert running.up() == running.restored == ["b"]
    assert "b now has its newest backup, 3 h old" in capsys.readouterr().out


def test_a_new_lab_on_new_phones_gets_its_volume_from_the_nas(phones):
    phones.copy_by, phones.machine = "b", "of-the-dead-phone"
    assert phones.up(names="b", away=True) == phones.restored == ["b"]


def test_a_new_lab_on_the_same_phone_asks_before_it_revives_a_deleted_volume(phones):
    phones.copy_by, phones.machine = "b", backup_destinations.machine(phones.keys["b"])
    assert "restores the scheduled backup" in phones.doubt(names="b", away=True)


def test_a_phone_that_cannot_list_its_backups_may_have_some(running, monkeypatch):
    def run(host, script, task, *arguments, **_):
        if task == "report":
            raise PhoneError("timed out")
        return running.run(host, script, task, *arguments)

    monkeypatch.setattr(on_phones, "run", run)
    running.lose("b")
    running.copy_by = "b"
    assert running.up() == running.restored == ["b"]


def test_a_copy_is_not_unpacked_onto_a_disk_that_it_would_fill(running):
    running.lose("b")
    running.copy_by, running.size = "b", 7950 * 1024 * 1024
    with pytest.raises(PhoneError, match=r"b has only .* free, but the data needs"):
        running.up()
    assert not running.restored


def test_the_volume_of_a_dead_phone_that_was_taken_out_comes_back_on_one_phone(running):
    running.off, running.copy_by = {"b"}, "b"
    assert running.up("node.hostname == host-c", names="ac") == running.restored == ["c"]


def test_without_a_copy_a_dead_phone_goes_only_when_the_user_gives_up_its_data(running):
    running.off = {"b"}
    for _ in range(2):
        said = running.doubt(names="ac")
        assert re.search(r"(?s)would lose the data.*put it back.*NO_COPY=1", said)
    running.volumes["c"][DATA] = held(generation=2**40, is_empty=True)
    assert running.up(names="ac") == ["c"]


@pytest.mark.parametrize("away", [True, False])
def test_copies_that_cannot_be_read_start_no_empty_database(running, away):
    running.lose("b")
    running.unreadable, running.off = away, set() if away else {"a"}
    assert "must not start empty" in running.doubt(away=away)
    assert not any(running.volumes.values())


def test_a_phone_that_may_have_the_data_is_named_before_unreadable_backups(running):
    running.unreadable, running.off = True, {"b"}
    said = running.doubt(names="ac", away=True)
    assert f"{DATA} may be on b" in said
    assert "No phone has" not in said
    assert "repair the backup destination" in said


@pytest.mark.parametrize(("away", "off"), [(True, ""), (False, "a")])
def test_nobody_hears_that_there_is_no_copy_while_no_phone_can_look(phones, away, off):
    """As in `adopt`: the new phone has neither Docker nor the places of the copies yet."""
    assert phones.up(names=f"b{off}", away=away) == ["b"]
    phones.lose("b")
    phones.off = {"b", off}
    inputs = phones.inputs(names=f"b{off}")
    groups = [VolumeGroup(**inputs["groups"][0])]
    scan, hosts = inventory.scan_lab(inputs["phones"], phones.outputs)
    scan = inventory.with_blank_phones(scan, ["b"])
    scan = inventory.complete(scan, hosts, inventory.volumes_of(groups), copies=True, away=away)
    said = "\n".join(choosing.explain(groups[0], scan))
    assert said.startswith(f"Scheduled backups of {DATA} may exist")
    assert "`make up` starts Docker, and looks for the backups" in said
    assert "repair the backup destination" not in said


def test_a_blank_phone_without_a_copy_starts_empty_only_if_the_user_asks(running):
    running.lose("b")
    for _ in range(2):
        assert (
            f"`make move VOLUME={DATA} PHONE=b NO_COPY=1` starts with an empty" in running.doubt()
        )


def test_a_lab_that_starts_anew_asks_about_its_old_copies(phones):
    phones.copy_by = "c"
    assert f"`make restore VOLUMES={DATA}` restores the scheduled backup" in phones.doubt()


def test_a_volume_that_somebody_deleted_by_hand_does_not_start_empty(running):
    del running.volumes["b"][DATA]
    assert VolumesProvider().read("", running.outputs).outs["unsettled"]
    assert f"{DATA} is missing from b, and there is no copy" in running.doubt()


def test_a_refresh_of_a_lab_that_is_well_or_has_a_phone_off_finds_nothing(running):
    for running.off in (set(), {"a"}, {"b"}):
        assert VolumesProvider().read("", running.outputs).outs == running.outputs


def test_a_volume_that_the_user_has_deleted_starts_empty_without_a_question(running):
    state = {
        "deployment": {
            "resources": [
                {"type": "pulumi-python:dynamic/cloudlet:Volumes", "outputs": running.outputs}
            ]
        }
    }
    (resource,) = state_edits.without_volume(state, DATA, 2**31)["deployment"]["resources"]
    running.outputs, running.volumes["b"], running.copy_by = resource["outputs"], {}, "b"
    assert (running.up(), running.restored) == (["b"], [])


def test_a_set_aside_copy_that_is_newer_than_the_scheduled_one_is_offered_first(running):
    running.lose("b")
    running.copy_by, name = "b", f"{DATA}.moved-1"
    running.volumes["a"][name] = held(kind=Kind.SET_ASIDE, name=name, written=int(time.time()))
    first, second, *_ = running.doubt().partition("Next steps:\n")[2].splitlines()
    assert f"make move VOLUME={name} PHONE=a NO_COPY=1" in first
    assert f"make restore VOLUMES={DATA}" in second


def test_a_doubt_about_one_stack_leaves_the_others_their_homes(running):
    running.lose("b")
    news = running.inputs()
    news["groups"].append({"stack": "blog", "volumes": {"blog_data": {}}, "services": {"x": []}})
    outputs = VolumesProvider().update("", running.outputs, news).outs
    assert ([*outputs["doubts"]], len(outputs["homes"]["blog_data"])) == ([DATA], 1)


def test_an_older_lab_whose_service_has_left_a_lost_phone_hears_of_the_copy(phones, capsys):
    phones.outputs = {"phones": phones.inputs()["phones"]}
    phones.off, phones.copy_by, phones.volumes["b"] = {"c"}, "c", {DATA: IN_USE}
    assert (phones.up(names="ab"), phones.restored) == (["b"], [])
    assert f"restore VOLUMES={DATA} PHONE=c` replaces it" in capsys.readouterr().out


@pytest.mark.parametrize(
    ("volume", "target", "off", "words"),
    [
        ("data", "a", "", f"did you mean {DATA}"),
        ("shop_db", "a", "", f"did you mean {DATA}"),
        (DATA, "c", "", "shop_db needs node.hostname != host-c"),
        (DATA, "a", "a", "a does not answer; switch it on"),
        (DATA, "a", "b", "is on b. b does not answer"),
    ],
)
def test_an_impossible_move_is_refused_with_the_reason(running, volume, target, off, words):
    running.off = set(off)
    inputs = running.inputs("node.hostname != host-c")
    scan, _ = inventory.scan_lab(inputs["phones"], running.outputs)

    def check():
        group = move.group_of(volume, [VolumeGroup(**inputs["groups"][0])])
        move.check_target(group, target, scan)
        move.sources(group, scan)

    with pytest.raises(OperationError, match=words):
        check()


def up_without_copies(phones, **changes):
    """With cloudlet:backup taken out of the lab's file."""
    news = phones.inputs(**changes) | {"copies": False}
    return VolumesProvider().update("", phones.outputs, news).outs


def test_the_last_phone_restores_a_lost_ones_copy_although_the_lab_stops_its_copies(running):
    running.off, running.copy_by = {"b", "c"}, "b"
    assert up_without_copies(running, names="a")["homes"][DATA] == running.restored == ["a"]


def test_old_copies_whose_password_is_gone_are_named_with_the_setting_that_reads_them(
    running, monkeypatch
):
    running.off, running.copy_by = {"b", "c"}, "b"
    refusal = PhoneError(f"a: cannot read the copies of {DATA}: this phone {advice.NO_SETTINGS}")
    monkeypatch.setattr(inventory, "_scheduled", Mock(side_effect=refusal))
    said = up_without_copies(running, names="a")["doubts"][DATA]
    assert "write cloudlet:backup into the lab's file again" in said


def test_old_copies_do_not_block_a_new_volume_in_a_lab_that_makes_none(phones):
    phones.copy_by = "c"
    assert "doubts" not in up_without_copies(phones)


@pytest.mark.parametrize(
    ("source", "target", "yes", "moves"),
    [
        ("armv7l", "aarch64", False, False),
        ("x86_64", "armv7l", False, False),
        ("armv7l", "aarch64", True, True),
        ("x86_64", "aarch64", False, True),
    ],
)
def test_data_moves_between_32_and_64_bits_only_with_consent(
    running, monkeypatch, source, target, yes, moves
):
    inputs = running.inputs()
    scan, hosts = inventory.scan_lab(inputs["phones"], running.outputs)
    processors = {"a": target, "b": source, "c": "armv6l"}
    nodes = {name: replace(one, architecture=processors[name]) for name, one in scan.nodes.items()}
    groups = [VolumeGroup(**inputs["groups"][0])]
    found = homes.Homes(groups=groups, scan=replace(scan, nodes=nodes), hosts=hosts, swarm_id="")
    monkeypatch.setattr(homes, "find_homes", lambda _lab: found)
    monkeypatch.setattr(homes, "locked", lambda *_: nullcontext())
    monkeypatch.setattr(move, "Move", transfer := Mock())
    monkeypatch.setattr("sys.stdin.isatty", lambda: False)
    with nullcontext() if moves else pytest.raises(OperationError, match="no terminal"):
        move.move(Mock(), DATA, "a", print, copy=True, yes=yes)
    assert transfer.called == moves
