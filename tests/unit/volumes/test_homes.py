"""`up` keeps a volume's services with the data, restores a lost volume, or stops and explains."""

from dataclasses import replace
from datetime import UTC, datetime, timedelta

import pytest

from cloudlet.operations.errors import OperationError
from cloudlet.operations.volumes import move
from components.placement.groups import VolumeGroup
from components.remote.ssh import Host, PhoneError, UnreachableError
from components.volumes import on_phones
from components.volumes.locating import HomeError, Inventory, LocalVolume
from components.volumes.volume_homes import VolumesProvider

DATA = "shop_data"
IN_USE = LocalVolume(users=frozenset({"shop_db"}))


class Phones:
    """Three phones, and the outputs of the last `up`."""

    def __init__(self):
        self.volumes = {name: {} for name in "abc"}
        self.room = {"a": (9000, 200), "b": (8000, 1500), "c": (500, 1800)}
        self.keys = {name: name for name in "abc"}
        self.off = set()
        self.without_docker = set()
        self.copy_by = ""
        self.unreadable = False
        self.restored = []
        self.outputs = {}

    def inventory(self, host):
        if host.name in self.off:
            raise UnreachableError("off")
        if host.name in self.without_docker:
            raise PhoneError(f"{host.name}: Docker did not answer")
        disk, memory = self.room[host.name]
        return Inventory(
            volumes=dict(self.volumes[host.name]),
            free_disk_mb=disk,
            free_memory_mb=memory,
            facts={"node.hostname": f"host-{host.name}"},
        )

    def claim(self, host, volume, generation, labels):
        own = self.volumes[host.name]
        own[volume] = replace(own.get(volume, LocalVolume()), generation=generation)

    def run(self, host, script, task, *arguments, seconds=0):
        if task == "bring":
            self.restored.append(host.name)
        if task == "report" and self.copy_by and host.name == "a":
            return f"kept\t{DATA}\t1"
        if task == "newest" and (self.unreadable or "a" in self.off):
            raise PhoneError("cannot read the copies")
        if task == "newest" and self.copy_by and arguments[1] in ("", self.copy_by):
            made = datetime.now(UTC) - timedelta(hours=3, minutes=5)
            return f"{made:%Y-%m-%dT%H:%M:%S}.5Z {self.copy_by} 70:70 700 abc sftp://x"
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

    def lose(self, phone):
        self.volumes[phone], self.keys[phone] = {}, "new"


@pytest.fixture
def phones(monkeypatch):
    made = Phones()
    for name in ("inventory", "claim", "run"):
        monkeypatch.setattr(on_phones, name, getattr(made, name))
    monkeypatch.setattr("components.volumes.volume_homes.echo_once", print)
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
    phones.volumes |= {"b": {DATA: LocalVolume()}, "c": {DATA: IN_USE}}
    assert phones.up() == ["c"]
    assert f"b also has a volume {DATA}" in capsys.readouterr().out
    phones.outputs = {}
    phones.volumes["c"][DATA] = replace(phones.volumes["c"][DATA], users=frozenset())
    assert phones.up() == ["c"]


@pytest.mark.parametrize(
    "pair", [(LocalVolume(), LocalVolume()), (IN_USE, IN_USE), (LocalVolume(generation=1), IN_USE)]
)
def test_between_two_equal_claims_only_the_user_decides(phones, pair):
    phones.volumes |= {"a": {DATA: pair[0]}, "c": {DATA: pair[1]}}
    with pytest.raises(HomeError, match=r"is on a and c.*NO_COPY=1"):
        phones.up()


def test_replicas_that_an_older_lab_has_spread_keep_their_phones(phones):
    phones.volumes |= {"a": {DATA: IN_USE}, "c": {DATA: IN_USE}}
    assert phones.up(has_replicas=True) == phones.up(has_replicas=True) == ["a", "c"]


def test_a_silent_phone_that_may_have_the_data_stops_up(phones):
    phones.off = {"c"}
    with pytest.raises(HomeError, match=r"may be on c\. c does not answer; switch it on"):
        phones.up()


def test_nobody_is_asked_to_switch_on_a_phone_whose_docker_is_stopped(phones):
    phones.without_docker = {"c"}
    with pytest.raises(HomeError, match=r"Docker did not answer; `make refresh up` starts") as got:
        phones.up()
    assert "switch" not in str(got.value).lower()


def test_a_silent_phone_that_never_had_a_volume_does_not_stop_it(running):
    running.off = {"c"}
    running.up(volumes=["shop_new"])
    assert running.outputs["homes"]["shop_new"] == ["b"]


def test_a_home_that_is_off_stays_the_home_though_a_copy_exists(running, capsys):
    running.off, running.copy_by = {"b"}, "b"
    running.volumes["a"][DATA] = LocalVolume(generation=1)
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
    running.volumes["c"]["shop_logs"] = LocalVolume()
    with pytest.raises(HomeError, match="shop_data is on b, shop_logs is on c"):
        running.up(volumes=[DATA, "shop_logs"])


def test_the_volume_of_a_replaced_phone_comes_back_on_it_with_its_age(running, capsys):
    running.lose("b")
    running.copy_by = "b"
    assert running.up() == running.restored == ["b"]
    assert "b now has its newest copy, 3 h old" in capsys.readouterr().out


def test_the_volume_of_a_dead_phone_that_was_taken_out_comes_back_on_one_phone(running):
    running.off, running.copy_by = {"b"}, "b"
    assert running.up("node.hostname == host-c", names="ac") == running.restored == ["c"]


def test_without_a_copy_a_dead_phone_goes_only_when_the_user_gives_up_its_data(running):
    running.off = {"b"}
    with pytest.raises(HomeError, match=r"shop_db would lose the data.*NO_COPY=1"):
        running.up(names="ac")
    running.volumes["c"][DATA] = LocalVolume(generation=2**40, is_empty=True)
    assert running.up(names="ac") == ["c"]


@pytest.mark.parametrize("away", [True, False])
def test_copies_that_cannot_be_read_start_no_empty_database(running, away):
    running.lose("b")
    running.unreadable, running.off = away, set() if away else {"a"}
    with pytest.raises(HomeError, match="must not start empty"):
        running.up(away=away)
    assert not any(running.volumes.values())


def test_a_blank_phone_without_a_copy_starts_empty_with_a_warning(running, capsys):
    running.lose("b")
    assert running.up() == ["b"]
    assert "there is no copy, so the volume starts empty" in capsys.readouterr().out


def test_a_lab_that_starts_anew_starts_empty_and_names_its_old_copies(phones, capsys):
    phones.copy_by = "c"
    phones.up()
    assert phones.restored == []
    assert f"`make restore VOLUMES={DATA}` restores it" in capsys.readouterr().out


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
    scan, _ = on_phones.scan_volumes(inputs["phones"], running.outputs)

    def check():
        group = move.group_of(volume, [VolumeGroup(**inputs["groups"][0])])
        move.check_target(group, target, scan)
        move.sources(group, volume, scan, copy=True)

    with pytest.raises(OperationError, match=words):
        check()
