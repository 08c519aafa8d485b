"""What `up` and `down` do to a machine, seen in the docker commands that they run."""

from __future__ import annotations

import json
import platform
from collections.abc import Sequence
from pathlib import Path

import pytest

from cloudlet.simulator import (
    alpine_busybox,
    kinds,
    lifecycle,
    machine_images,
    newer_docker,
    power,
    registry,
    ssh,
    usb,
)
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.lifecycle import Lifecycle
from cloudlet.simulator.system import Completed
from cloudlet.simulator.topology import SimulatedLab
from tests.support.lab_machine import Machine

LAB = SimulatedLab(name="unit")
READS = {"version", "ps", "ls", "inspect", "info"}


class Host(Machine):
    """A machine with a Docker engine. `containers` maps names to (running, image)."""

    def __init__(self, containers: dict[str, tuple[bool, str]], networks: dict[str, str]) -> None:
        super().__init__(programs={"docker"}, answer=self.docker)
        self.containers = containers
        self.networks = networks
        self.refused = ""
        self.shares_loopback = True
        self.kernel = platform.release()
        self.endpoint = "unix:///var/run/docker.sock"
        self.boots = 1
        self.engine_runs = True
        # As the label holds it, by container.
        self.kinds: dict[str, str] = {}
        # The folder .cloudlet of whoever started the lab.
        self.state = ""

    def docker(self, command: Sequence[str]) -> Completed | None:
        if command[0] == "dockerd":
            self.engine_runs = True
            return None
        words = list(command[1:])
        if words[0] == "version":
            return Completed(code=0, out="26\n" if self.engine_runs else "")
        if words[0] == "ps":
            return Completed(code=0, out="\n".join(self._rows(words)))
        if words[:2] == ["network", "ls"] and "--quiet" not in words:
            return Completed(code=0, out=" ".join(self.networks))
        if words[:2] == ["network", "inspect"]:
            nets = [
                {"Name": name, "IPAM": {"Config": [{"Subnet": subnet}]}}
                for name, subnet in self.networks.items()
            ]
            return Completed(code=0, out=json.dumps(nets))
        if words[:2] == ["image", "ls"]:
            return Completed(code=0, out="cloudlet-lab/phone:1 cloudlet-lab/phone:<none>")
        if words[0] == "inspect" and words[-1] == LAB.registry:
            return Completed(code=0, out=f"{self.state}/cache/registry\n")
        if words[0] == "inspect":
            return Completed(code=0, out=f"boot {self.boots}")
        if words[0] == "exec" and words[-1] == "reboot":
            self.boots += 1
        if words[0] == "logs":
            return Completed(code=0, error="init: no space left")
        if words[0] == "rm":
            del self.containers[words[-1]]
        return self._run_container(words) if words[0] == "run" else self._describe(words[0])

    def _describe(self, command: str) -> Completed | None:
        answers = {"info": self.kernel, "context": self.endpoint}
        return Completed(code=0, out=f"{answers[command]}\n") if command in answers else None

    def _run_container(self, words: Sequence[str]) -> Completed | None:
        if "/sbin/docker-init" in words and self.shares_loopback:
            return Completed(code=125, error="bind: address already in use")
        if self.refused and self.refused in words:
            return Completed(code=125, error="docker: Error response from daemon: invalid CapDrop")
        return None

    def _rows(self, words: Sequence[str]) -> list[str]:
        mine = f"--filter=label=cloudlet.lab={LAB.name}" in words
        return [
            json.dumps(
                {
                    "Names": name,
                    "Image": image,
                    "State": "running" if running else "exited",
                    "Status": "",
                    "Labels": f"cloudlet.kind={self.kinds.get(name, 'sudo')},cloudlet.lab=unit",
                }
            )
            for name, (running, image) in self.containers.items()
            if name.startswith("cloudlet-unit-") or not mine
        ]

    @property
    def changes(self) -> list[list[str]]:
        """The docker commands, without docker, that were not just looking."""
        commands = [command[1:] for command in self.commands]
        return [each for each in commands if not READS & set(each[:2])]


@pytest.fixture(autouse=True)
def nothing_but_docker(monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    def quick(*_: object) -> bool:
        return True

    def nothing(*_: object) -> None:
        return None

    monkeypatch.setattr(lifecycle, "STATE", tmp_path)
    monkeypatch.setattr(ssh, "answers", quick)
    monkeypatch.setattr(registry, "prepare", nothing)
    monkeypatch.setattr(registry, "retry_pulls", nothing)
    monkeypatch.setattr(registry, "fill", nothing)
    monkeypatch.setattr(registry, "wait_until_ready", nothing)
    monkeypatch.setattr(machine_images, "save", nothing)
    monkeypatch.setattr(machine_images, "ensure_phone", lambda *_: machine_images.phone_tag())
    monkeypatch.setattr(machine_images, "ensure_registry", lambda *_: machine_images.registry_tag())


def lab(host: Host, tmp_path: Path, said: list[str] | None = None) -> Lifecycle:
    log = (said if said is not None else []).append
    engine = LocalDaemon(log=log, system=host, folder=tmp_path / "engine")
    return Lifecycle(lab=LAB, engine=engine, log=log)


def is_probe(command: Sequence[str]) -> bool:
    return any(word.startswith("cloudlet-lab/probe:") for word in command)


def running(count: int, image: str | None = None) -> dict[str, tuple[bool, str]]:
    tag = image or machine_images.phone_tag()
    phones = {phone.container: (True, tag) for phone in LAB.phones(count)}
    return phones | {LAB.registry: (True, machine_images.registry_tag())}


def test_up_of_a_lab_that_is_up_only_looks(tmp_path: Path) -> None:
    host = Host(running(4), {LAB.network: LAB.subnet})
    said: list[str] = []
    lab(host, tmp_path, said).up(4)
    assert host.changes == []
    assert said == ["lab unit was up already: 4 phones"]


def test_a_lab_that_runs_for_another_folder_is_left_alone(tmp_path: Path) -> None:
    """A checkout and a folder with an installed cloudlet both call their simulated lab dev."""
    host = Host(running(4), {LAB.network: LAB.subnet})
    host.state = "/home/me/checkout/.cloudlet"
    host.files = {f"{host.state}/labs/unit/id_ed25519": ""}
    said: list[str] = []
    here = lab(host, tmp_path, said)
    with pytest.raises(LabError, match="runs already, for the folder /home/me/checkout: go there"):
        here.up(4)
    here.down(keep_images=False, only_own=True)
    assert "stay, because they run for the folder /home/me/checkout" in said[-1]
    assert host.changes == []
    # That folder is gone, or the lab has moved here with its key.
    host.files = {}
    here.up(4)
    assert host.changes == []
    here.down(keep_images=True)
    assert host.containers == {}


def test_up_starts_a_phone_that_was_off_and_leaves_the_others(tmp_path: Path) -> None:
    containers = running(4)
    containers[LAB.phone(2).container] = (False, machine_images.phone_tag())
    host = Host(containers, {LAB.network: LAB.subnet})
    lab(host, tmp_path).up(4)
    assert host.changes == [["start", LAB.phone(2).container]]


def test_up_makes_only_the_phones_that_are_missing(tmp_path: Path) -> None:
    host = Host(running(2), {LAB.network: LAB.subnet})
    lab(host, tmp_path).up(3)
    made = [each for each in host.changes if each[0] == "run" and "--rm" not in each]
    assert [name for each in made for name in each if name.startswith("--name=")] == [
        f"--name={LAB.phone(3).container}"
    ]


@pytest.mark.parametrize("has_modules", [True, False])
def test_a_phone_sees_the_kernels_modules_where_this_machine_has_them(
    tmp_path: Path, has_modules: bool
) -> None:
    host = Host(running(1), {LAB.network: LAB.subnet})
    host.files = {"/lib/modules": ""} if has_modules else {}
    lab(host, tmp_path).up(2)
    assert host.ran("run", "--volume=/lib/modules:/lib/modules:ro") == has_modules


def test_a_phone_is_made_of_the_kind_that_is_asked_for(tmp_path: Path) -> None:
    host = Host(running(1), {LAB.network: LAB.subnet})
    lab(host, tmp_path).up(3, {"phone-2": kinds.parse("doas,firewall")})
    made = {each[-3:][0]: each for each in host.changes if each[0] == "run" and "--rm" not in each}
    assert made["/usr/local/sbin/phone-init"][-2:] == ["doas", "firewall"]
    assert "--label=cloudlet.kind=doas+firewall" in made["/usr/local/sbin/phone-init"]
    assert made[machine_images.phone_tag()][-1] == "sudo"


def test_a_newer_docker_is_made_for_phones_that_have_it_only(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(newer_docker, "ensure", lambda *_: tmp_path / "programs")
    host = Host(running(1), {LAB.network: LAB.subnet})
    lab(host, tmp_path).up(3, {"phone-2": kinds.parse("docker-29")})
    mounted = f"--volume={tmp_path}/programs:/usr/local/lib/phone/docker-29:ro"
    having = [each for each in host.changes if mounted in each]
    assert [f"--name={LAB.phone(2).container}" in each for each in having] == [True]


def test_alpines_busybox_is_built_only_for_phones_that_have_it(monkeypatch, tmp_path) -> None:
    built = []
    monkeypatch.setattr(newer_docker, "ensure", lambda *_: tmp_path / "programs")
    monkeypatch.setattr(alpine_busybox, "ensure", lambda *_: built.append(1) or tmp_path / "own")
    lab(Host(running(1), {LAB.network: LAB.subnet}), tmp_path).up(2)
    assert built == []
    host = Host(running(1), {LAB.network: LAB.subnet})
    lab(host, tmp_path).up(3, {"phone-2": kinds.parse("alpine")})
    having = [it for it in host.changes if f"--volume={tmp_path}/own:/usr/bin/busybox:ro" in it]
    assert [f"--name={LAB.phone(2).container}" in each for each in having] == [True]


def test_a_phone_that_is_there_keeps_its_kind(tmp_path: Path) -> None:
    host = Host(running(2), {LAB.network: LAB.subnet})
    host.kinds[LAB.phone(2).container] = "doas+firewall"
    lab(host, tmp_path).up(2)
    lab(host, tmp_path).up(2, {"phone-2": kinds.parse("firewall,doas")})
    assert host.changes == []
    with pytest.raises(LabError, match=r"phone-2 is of the kind doas,firewall, .* --kind sudo-rs"):
        lab(host, tmp_path).up(2, {"phone-2": kinds.parse("sudo-rs")})


def test_a_kind_for_a_phone_that_the_lab_will_not_have_is_a_mistake(tmp_path: Path) -> None:
    host = Host({}, {})
    with pytest.raises(LabError, match="--kind phone-5: the lab has only 4 phones"):
        lab(host, tmp_path).up(4, {"phone-5": kinds.parse("doas")})
    assert host.commands == []


@pytest.mark.parametrize(("asked", "got"), [(None, ["doas"]), ("firewall", ["sudo", "firewall"])])
def test_a_replaced_phone_is_of_the_old_ones_kind_by_default(
    tmp_path: Path, asked: str | None, got: list[str]
) -> None:
    host = Host(running(2), {LAB.network: LAB.subnet})
    host.kinds[LAB.phone(2).container] = "doas"
    lab(host, tmp_path).replace("phone-2", kinds.parse(asked) if asked else None)
    made = host.changes[-1]
    assert made[made.index("/usr/local/sbin/phone-init") + 1 :] == got


def test_a_phone_from_an_older_image_is_reported_and_left(tmp_path: Path) -> None:
    host = Host(running(2, "cloudlet-lab/phone:old"), {LAB.network: LAB.subnet})
    said: list[str] = []
    lab(host, tmp_path, said).up(2)
    assert host.changes == []
    assert any("phone-1 uses an older image" in line for line in said)
    assert any("replace phone-2" in line for line in said)


def test_an_engine_that_refuses_to_drop_a_capability_is_not_asked_to(tmp_path: Path) -> None:
    host = Host(running(1), {LAB.network: LAB.subnet})
    host.refused = "--cap-drop=SYS_RESOURCE"
    lab(host, tmp_path).up(2)
    (made,) = [each for each in host.changes if each[0] == "run" and "--rm" not in each]
    assert "--cap-add=ALL" in made
    assert "--cap-drop=SYS_RESOURCE" not in made


def test_an_engine_that_can_run_no_phone_says_why_before_any_is_made(tmp_path: Path) -> None:
    host = Host(running(1), {LAB.network: LAB.subnet})
    host.refused = "--cap-add=ALL"
    with pytest.raises(LabError, match="cannot run a simulated phone: invalid CapDrop"):
        lab(host, tmp_path).up(2)
    assert all("--rm" in each for each in host.changes if each[0] == "run")


@pytest.mark.parametrize(
    "fault", [{"refused": "--cap-add=ALL"}, {"programs": set(), "root": False}]
)
def test_a_computer_that_can_run_no_phone_builds_nothing_and_names_preview(
    tmp_path, monkeypatch, fault
):
    monkeypatch.setattr(registry, "prepare", lambda *_: pytest.fail("built"))
    monkeypatch.setattr(machine_images, "ensure_phone", lambda *_: pytest.fail("built"))
    host = Host({}, {})
    vars(host).update(fault)
    with pytest.raises(LabError, match="`make preview`"):
        lab(host, tmp_path).up(1)


@pytest.mark.parametrize(
    ("phones", "closed", "retries"), [(0, False, 1), (1, False, 0), (0, True, 0)]
)
def test_stand_ins_are_replaced_only_for_a_users_new_lab(
    tmp_path, monkeypatch, phones, closed, retries
):
    asked = []
    monkeypatch.setattr(registry, "retry_pulls", lambda *given: asked.append(given))
    lab(Host(running(phones) if phones else {}, {}), tmp_path).up(2, closed=closed)
    assert len(asked) == retries


def test_a_network_in_the_way_is_named_and_nothing_is_made(tmp_path: Path) -> None:
    host = Host({}, {"bridge": "172.17.0.0/16", "other": "10.213.0.0/16"})
    with pytest.raises(LabError, match="the Docker network other uses the lab's addresses"):
        lab(host, tmp_path).up(1)
    assert all(map(is_probe, host.changes))


def test_down_leaves_the_images_while_another_lab_uses_them(tmp_path: Path) -> None:
    host = Host(running(1) | {"cloudlet-other-phone-1": (True, "x")}, {})
    lab(host, tmp_path).down(keep_images=False)
    assert not host.ran("rmi")
    assert list(host.containers) == ["cloudlet-other-phone-1"]


def test_down_of_the_last_lab_removes_its_images_unless_they_are_to_be_kept(tmp_path: Path) -> None:
    host = Host(running(1), {})
    lab(host, tmp_path).down(keep_images=True)
    assert not host.ran("rmi")
    lab(host, tmp_path).down(keep_images=False)
    assert host.changes[-1] == ["rmi", "--force", "cloudlet-lab/phone:1"]


def test_down_keeps_archives_of_the_machines_before_it_removes_their_images(tmp_path, monkeypatch):
    host, saved = Host(running(1), {}), {}
    monkeypatch.setattr(machine_images, "save", lambda *to: saved.update({to[-1]: host.ran("rmi")}))
    lab(host, tmp_path).down(keep_images=False)
    assert list(saved) == [machine_images.phone_tag(), machine_images.registry_tag()]
    assert not any(saved.values())


def test_down_stops_an_engine_that_the_lab_started_unless_others_use_it(tmp_path: Path) -> None:
    engine = tmp_path / "engine"
    engine.mkdir()
    (engine / "started.json").write_text('{"how": "process"}')
    host = Host(running(1) | {"shop": (True, "x")}, {})
    said: list[str] = []
    lab(host, tmp_path, said).down(keep_images=True)
    assert engine.exists()
    assert "keeps running" in said[-1]
    del host.containers["shop"]
    lab(host, tmp_path, said).down(keep_images=True)
    assert not engine.exists()


def test_down_without_any_engine_is_no_error(tmp_path: Path) -> None:
    host = Host({}, {})
    host.programs = set()
    lab(host, tmp_path).down(keep_images=False)
    assert host.commands == []


def test_down_removes_the_phones_after_a_reboot_of_this_machine(tmp_path: Path) -> None:
    host = Host(running(2), {})
    host.programs.add("dockerd")
    host.engine_runs = False
    made_here = lab(host, tmp_path)
    made_here.folder.mkdir(parents=True)
    made_here.down(keep_images=True)
    assert host.containers == {}


def test_blank_phones_take_the_place_of_those_that_an_earlier_lab_left(tmp_path: Path) -> None:
    host = Host(running(2), {LAB.network: LAB.subnet})
    lab(host, tmp_path).up(2, blank=True)
    removed = [each[-1] for each in host.changes if each[0] == "rm"]
    made = [each for each in host.changes if each[0] == "run"]
    for phone in LAB.phones(2):
        assert phone.container in removed
        assert any(f"--name={phone.container}" in each for each in made)


def test_replace_removes_machine_and_disk_and_makes_both_anew(tmp_path: Path) -> None:
    host = Host(running(2), {LAB.network: LAB.subnet})
    lab(host, tmp_path).replace("phone-2")
    phone = LAB.phone(2)
    verbs = [each[:2] for each in host.changes]
    assert ["volume", "rm"] in verbs
    assert ["volume", "create"] in verbs
    assert f"--name={phone.container}" in host.changes[-1]
    assert f"--ip={phone.address}" in host.changes[-1]


def test_a_reboot_is_done_on_the_phone_itself(tmp_path: Path) -> None:
    host = Host(running(2), {LAB.network: LAB.subnet})
    power.reboot(lab(host, tmp_path), "phone-2")
    assert host.changes == [["exec", LAB.phone(2).container, "reboot"]]
    assert host.boots == 2


def test_a_phone_that_is_off_can_not_be_rebooted(tmp_path: Path) -> None:
    containers = running(2) | {LAB.phone(2).container: (False, machine_images.phone_tag())}
    with pytest.raises(LabError, match=r"phone-2 is off: .* start phone-2"):
        power.reboot(lab(Host(containers, {LAB.network: LAB.subnet}), tmp_path), "phone-2")


def test_a_phone_that_the_lab_does_not_have_can_not_be_stopped(tmp_path: Path) -> None:
    host = Host(running(2), {LAB.network: LAB.subnet})
    with pytest.raises(LabError, match="lab unit has no phone-3"):
        power.stop(lab(host, tmp_path), "phone-3")


def test_a_phone_that_does_not_boot_shows_the_end_of_its_log(tmp_path, monkeypatch) -> None:
    monkeypatch.setattr(ssh, "answers", lambda *_: False)
    host = Host({LAB.phone(1).container: (True, "image")}, {})
    with pytest.raises(LabError, match="its log ends with:\ninit: no space left"):
        power.start(lab(host, tmp_path), "phone-1")


def firewall_commands(host: Host) -> list[list[str]]:
    return [each[each.index("nft") + 1 :] for each in host.changes if "nft" in each]


def test_a_closed_lab_has_its_rules_before_its_first_machine_starts(tmp_path: Path) -> None:
    host = Host({}, {})
    lab(host, tmp_path).up(1, closed=True)
    rules, *_ = (it for it in host.changes if it[0] == "run" and not is_probe(it))
    assert rules[-2:] == ["nft", "--file=-"]
    (phone,) = (each for each in host.changes if "--hostname=phone-1" in each)
    assert f"--dns={LAB.name_server_address}" in phone


def test_a_lab_stays_closed_until_its_phones_are_removed(tmp_path: Path) -> None:
    host = Host(running(1), {LAB.network: LAB.subnet})
    lab(host, tmp_path).up(1, closed=True)
    lab(host, tmp_path).up(2)
    assert firewall_commands(host) == [["--file=-"]] * 2
    host.commands.clear()
    lab(host, tmp_path).up(1, blank=True)
    assert firewall_commands(host) == [["delete", "table", "inet", LAB.network]]
    assert not [word for each in host.changes for word in each if word.startswith("--dns")]


def test_a_users_lab_never_touches_the_computers_firewall(tmp_path: Path) -> None:
    host = Host({}, {})
    lab(host, tmp_path).up(1)
    lab(host, tmp_path).down(keep_images=True)
    assert firewall_commands(host) == []


def test_a_phone_starts_behind_the_new_router_although_its_old_port_is_dead(tmp_path, monkeypatch):
    monkeypatch.setattr(ssh, "answers", lambda *_: pytest.fail("waits at the old address"))
    host = Host(running(1), {})
    made = lab(host, tmp_path)
    made.folder.mkdir(parents=True, exist_ok=True)
    made.new_router_mark.touch()
    power.start(made, "phone-1")
    assert LAB.behind_new_router(LAB.phones(1)[0].address) in host.changes[0][-1]


def test_root_keeps_only_the_capability_that_ssh_needs_at_the_usb_ports(tmp_path, monkeypatch):
    monkeypatch.setattr(usb.Hub, "_start", lambda *_: "4242")
    hub = usb.Hub(lifecycle=lab(Host(running(1), {}), tmp_path))
    assert "--bounding-set=-all,+setgid" in hub.entry()


@pytest.fixture
def remote_host(monkeypatch):
    monkeypatch.setattr("platform.system", lambda: "Linux")
    host = Host({}, {"bridge": "172.17.0.0/16"})
    host.shares_loopback = False
    return host


@pytest.mark.parametrize(
    "facts",
    [{}, {"kernel": "6.1.0-other", "endpoint": "ssh://server.example"}],
    ids=["mounted socket", "remote"],
)
def test_a_docker_on_a_different_network_is_refused_and_keeps_nothing(remote_host, tmp_path, facts):
    vars(remote_host).update(facts)
    with pytest.raises(LabError, match=r"(?s)different network.*machine that runs.*`make preview`"):
        lab(remote_host, tmp_path).up(1)
    assert [command[0] for command in remote_host.changes] == ["import", "run", "rmi"]
    assert not lab(remote_host, tmp_path).folder.exists()


@pytest.mark.parametrize(
    "facts",
    [
        {"shares_loopback": True},
        {"networks": {}},
        {"files": {"/run/WSL": ""}},
        {"kernel": "6.1.0-other"},
    ],
    ids=["same loopback", "no default bridge", "WSL", "virtual machine"],
)
def test_a_docker_whose_ports_may_be_in_reach_is_used(remote_host, tmp_path, facts):
    vars(remote_host).update(facts)
    lab(remote_host, tmp_path).up(1)
    assert remote_host.ran("run", "--hostname=phone-1")


def test_no_phone_starts_if_the_registry_is_out_of_reach(tmp_path, monkeypatch):
    def time_out(_lab):
        raise LabError("the registry does not answer")

    monkeypatch.setattr(registry, "wait_until_ready", time_out)
    host = Host({}, {})
    with pytest.raises(LabError, match="does not answer"):
        lab(host, tmp_path).up(1)
    assert not host.ran("run", "--hostname=phone-1")
