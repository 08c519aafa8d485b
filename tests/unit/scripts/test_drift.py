"""A refresh names what somebody removed or stopped on a phone, and the next `up` puts it back."""

import shutil
from dataclasses import asdict
from types import SimpleNamespace

import pytest

from components.phones import installed, step
from components.phones.step import Script, StepProvider
from components.remote import shell
from components.remote.ssh import Host
from components.storage.backups import scheduled_backups
from components.storage.backups.scheduled_backups import CopiesProvider
from tests.support.fake_phone import ADDRESS, ENGINE

PHONE = Host(name="phone-2", host="h", port=22, user="cloudlet", key_file="k").to_inputs()
FOLDER = "var/lib/cloudlet"
COPIES = {
    "phone": PHONE,
    "phones": ["phone-1", "phone-2"],
    "every": 3600.0,
    "keep": 3.0,
    "copies": 1.0,
    "places": ["phone-1 sftp://cloudlet-copies@192.168.8.11:22/volumes"],
    "commands": ["shop_data\tshop_db\tpg_dump shop"],
    "password": "a-second-drawer",
    "environment": {"B": "2", "A": "1"},
    "known_hosts": ["192.168.8.11 ssh-ed25519 AAAA-1"],
    "scripts": CopiesProvider().digest(),
}
SCRIPT = Script(name="programs.sh", arguments=["100", "0", "100"], programs=["keep_reserves"])
PROGRAMS = {"phone": PHONE, "script": asdict(SCRIPT), "digest": SCRIPT.digest()}


@pytest.fixture
def reached(phone, monkeypatch):
    """The providers run their scripts on this phone."""

    def run(_props, script, *arguments, settings=None, **_options):
        return phone.succeeds(script, *arguments, **(settings or {}))

    def run_step(props):
        phone.succeeds("programs.sh", *SCRIPT.arguments, KEEP_RESERVES="sleep 1")
        return dict(props)

    monkeypatch.setattr(installed, "run", run)
    monkeypatch.setattr(step, "_run", run_step)
    monkeypatch.setattr(step, "cached_survey", lambda _host: SimpleNamespace(root=True))
    phone.program("restic", "echo --stdin-from-command\n")
    phone.program("ssh", "")
    return phone


def drift(provider, props):
    """What a refresh finds, after checking that the next plan has an update just then."""
    found = provider.read("phone-2", props).outs
    assert provider.diff("phone-2", found, props).changes == (installed.DRIFT in found)
    return found.get(installed.DRIFT, "")


def restarts(phone):
    return [call for call in phone.calls() if "restart" in call]


@pytest.mark.slow
def test_a_refresh_names_each_missing_part_of_copies_and_up_puts_it_back(reached):
    provider = CopiesProvider()
    provider.create(COPIES)
    assert drift(provider, COPIES | {"environment": {"A": "1", "B": "2"}}) == ""
    made = [it for it in reached.root.rglob("*") if "copies" in str(it.relative_to(reached.root))]
    # The program deletes the mark `new-keys` as soon as it has read it.
    files = [path for path in made if path.is_file() and path.name != "new-keys"]
    parts = [*files, reached.state / "cloudlet-copies.on"]
    assert len(parts) > 10
    for part in parts:
        part.unlink()
        assert part.stem in drift(provider, COPIES)
        provider.update("phone-2", COPIES, COPIES)
        assert part.exists()
    assert drift(provider, COPIES) == ""


def test_a_phone_that_lost_much_gets_one_short_line(reached):
    CopiesProvider().create(COPIES)
    shutil.rmtree(reached.root / FOLDER)
    assert drift(CopiesProvider(), COPIES).endswith("is missing, and 6 more faults")


def test_the_key_that_ssh_adds_for_a_server_is_no_fault(reached):
    CopiesProvider().create(COPIES)
    file = f"{FOLDER}/copies/known_hosts"
    reached.write(file, reached.read(file) + "nas ssh-ed25519 AAAA-nas\n")
    assert drift(CopiesProvider(), COPIES) == ""


def test_a_new_host_key_does_not_restart_the_copies_but_a_new_setting_does(reached):
    CopiesProvider().create(COPIES)
    reached.calls()
    renewed = COPIES | {"known_hosts": ["192.168.8.11 ssh-ed25519 AAAA-new"]}
    CopiesProvider().update("phone-2", COPIES, renewed)
    assert "AAAA-new" in reached.read(f"{FOLDER}/copies/known_hosts")
    assert not restarts(reached)
    CopiesProvider().update("phone-2", renewed, renewed | {"keep": 4.0})
    assert restarts(reached)


@pytest.mark.parametrize(
    ("part", "words"),
    [
        (f"root/{FOLDER}/keep-reserves", "keep-reserves is missing"),
        ("root/etc/init.d/cloudlet-keep-reserves", "cloudlet-keep-reserves is missing"),
        ("root/etc/runlevels/default/cloudlet-keep-reserves", "does not start at boot"),
        ("state/cloudlet-keep-reserves.on", "cloudlet-keep-reserves does not run"),
    ],
)
def test_a_refresh_names_a_program_that_does_not_work(reached, monkeypatch, part, words):
    # The fake phone would move the paths in the real program's text.
    monkeypatch.setattr(shell, "program", lambda _name: "sleep 1")
    props = PROGRAMS | {"digest": SCRIPT.digest()}
    StepProvider().create(props)
    assert drift(StepProvider(), props) == ""
    (reached.root.parent / part).unlink()
    assert words in drift(StepProvider(), props)
    StepProvider().update("phone-2", props, props)
    assert drift(StepProvider(), props) == ""
    reached.write(f"{FOLDER}/keep-reserves", "sleep 2\n")
    assert "somebody changed" in drift(StepProvider(), props)


@pytest.mark.parametrize(
    ("provider", "props"),
    [
        (CopiesProvider(), COPIES | {"scripts": "older"}),
        (StepProvider(), PROGRAMS | {"digest": "older"}),
        (StepProvider(), PROGRAMS | {"script": asdict(SCRIPT) | {"programs": ["gone"]}}),
    ],
)
@pytest.mark.usefixtures("reached")
def test_nobody_is_blamed_for_the_files_of_an_older_release(provider, props):
    assert drift(provider, props) == ""


def test_a_phone_that_is_off_keeps_its_fault_and_gets_no_second_line(monkeypatch, capsys):
    monkeypatch.setattr(step, "cached_survey", lambda _host: None)
    known = PROGRAMS | {installed.DRIFT: "a fault"}
    assert StepProvider().read("phone-2", known).outs == known
    assert capsys.readouterr().out == ""


def test_a_stopped_program_does_not_block_the_repair_of_root(monkeypatch):
    monkeypatch.setattr(step, "cached_survey", lambda _host: SimpleNamespace(root=False))
    assert StepProvider().read("phone-2", PROGRAMS | {installed.DRIFT: "a fault"}).outs == PROGRAMS


@pytest.mark.parametrize("init", ["openrc", "systemd"])
def test_a_survey_names_each_missing_file_of_the_engine(phone, init):
    def missing():
        return shell.parse_facts(phone.succeeds("survey.sh", "cloudlet"))["missing_files"]

    if init == "systemd":
        phone.with_systemd()
        (phone.state / "systemd-oomd.service.there").touch()
    phone.write("etc/elogind/logind.conf", "")
    phone.write("proc/net/ip_vs", "")
    before = {*phone.root.rglob("*")}
    phone.succeeds(*ENGINE)
    assert missing() == ""
    made = {*phone.root.rglob("*")} - before
    files = sorted(str(it) for it in made if it.is_file() and "runlevels" not in it.parts)
    for file in files:
        (phone.root / file).unlink()
    assert sorted(missing().split()) == files != []


@pytest.mark.parametrize(
    "call",
    [
        ("floating_address.sh", "hold", "192.168.8.250", ADDRESS, "254", "swarm"),
        ("names.sh", "serve", ADDRESS, "192.168.8.250", "school.local"),
    ],
    ids=["floating address", "names"],
)
def test_a_refresh_names_what_the_next_boot_would_lack(phone, call):
    texts = dict.fromkeys(("CADDYFILE", "PAGE", "CERTIFICATE", "ROOT", "EXPIRES"), "text")
    for program in ("keepalived", "avahi-daemon", "avahi-publish"):
        phone.program(program, "")
    phone.with_firewall()
    (phone.state / "docker.on").touch()
    phone.succeeds(*call, **texts)
    parts = [*phone.root.glob("etc/nftables.d/*"), *phone.root.glob("etc/runlevels/default/*")]
    assert len(parts) >= 2
    for part in parts:
        part.unlink()
        assert part.name in phone.succeeds(call[0], "state", *call[2:], **texts)
        phone.succeeds(*call, **texts)
        assert phone.succeeds(call[0], "state", *call[2:], **texts) == ""


def test_a_fault_that_the_refresh_of_an_older_release_found_is_repaired(reached, capsys):
    fault = f"phone-2: {reached.root}/keep-reserves is missing"
    older = PROGRAMS | {"amiss": fault}
    assert StepProvider().diff("phone-2", older, PROGRAMS).changes
    assert fault in capsys.readouterr().out
    reached.succeeds("programs.sh", *SCRIPT.arguments, KEEP_RESERVES="sleep 1")
    assert "amiss" not in StepProvider().read("phone-2", older).outs


def test_up_warns_if_a_phone_is_its_own_only_destination(reached, monkeypatch):
    said = []
    monkeypatch.setattr(scheduled_backups, "echo", said.append)
    CopiesProvider().create(COPIES | {"copies": 0.0, "targets": 1.0})
    assert "gets no backup" in said[-1]
