"""The tutorial's commands lead from a downloaded image to an application with HTTPS, and back.

The phone is a simulated one with a downloaded image, Alpine's BusyBox and Docker 29. The catalogue
has Debian's Miniflux. The tests build on each other. Each command runs in a new terminal, on a
computer without a keyring.
"""

import re
import shutil
from contextlib import contextmanager

import pytest
import yaml

from tests.support.lab import real_programs, recipes
from tests.support.lab.access import cable, logs_in
from tests.support.lab.harness import (
    NAME,
    PLUGIN_ON_PATH,
    ROOT,
    cloudlet,
    own_configuration,
    wait_for,
)
from tests.support.lab.https import CATALOGUE, NAMES, Visitor
from tests.support.lab.terminal import running

pytestmark = [pytest.mark.slow, pytest.mark.phones(1), pytest.mark.promise("tutorial")]

STACK = f"{NAME}-school"
PHONE = "phone-1"
ADDRESS = NAMES.phone(1).address
KEY = own_configuration(1)["cloudlet:ssh"]["privateKeyFile"]
PAGE = f"https://miniflux-{STACK}.local"
PUBLIC, INVENTED, PASSPHRASE = "147147", "old: phone's $new job", "…"
(NEW_LAB,), (ADOPT,), (ADD,), (UP,), (SECRET, STATUS), (DOWN,) = recipes.tutorial().values()
# make's own, for a command that failed.
FAILED = 2
QUESTION = f"Passphrase of the lab {STACK}: "


class Reader:
    """Types the tutorial's commands. No variable names the lab or has its passphrase."""

    def __init__(self, lab):
        self.file = lab.folder / f"Pulumi.{STACK}.yaml"
        self.environment = {**lab.environment}
        del self.environment["PULUMI_CONFIG_PASSPHRASE_FILE"]

    @contextmanager
    def terminal(self, command, *, status=0, asks=True):
        environment = self.environment | {"PULUMI_OPTION_CONFIG_FILE": str(self.file)}
        with running(command, environment, status=status) as terminal:
            if asks:
                terminal.answer(QUESTION, PASSPHRASE)
            yield terminal
        assert len(re.findall("passphrase.*: ", terminal.screen, re.IGNORECASE)) == asks

    def run(self, step, *, status=0, asks=True):
        with self.terminal(typed(step), status=status, asks=asks) as terminal:
            pass
        return terminal.screen


@pytest.fixture(scope="module")
def printed():
    """What each command has printed."""
    return []


@pytest.fixture(scope="module")
def visitor(lab, tmp_path_factory):
    real_programs.provide(["miniflux"], tmp_path_factory.mktemp("images"))
    made = Visitor()
    made.arrive()
    yield made
    made.leave()


@pytest.fixture(scope="module")
def reader(lab, printed):
    """Has flashed the phone and described the lab, and runs the other steps."""
    lab.lab("replace", PHONE, "--kind=stock,alpine").ok()
    file = ROOT / f"Pulumi.{STACK}.yaml"
    made = Reader(lab)
    try:
        with running(typed(NEW_LAB), made.environment) as terminal:
            for question, answer in {
                "Begin with the best-tried lab": "",
                "Address of the phone?": ADDRESS,
                "The router's address?": NAMES.gateway,
                "Name of the wifi?": "cloudlet",
                "User on the phones? [user]": "",
                "Your SSH key?": KEY,
                "send alerts": "",
                "on the phones: ": INVENTED,
                "wifi cloudlet: ": "my-secure-password",
                "secrets: ": PASSPHRASE,
                "again: ": PASSPHRASE,
                "for all commands in this folder?": "",
            }.items():
                terminal.answer(question, answer)
        # `add` writes the folder apps beside the lab's file, and the checkout may have its own.
        shutil.move(file, lab.folder)
    finally:
        file.unlink(missing_ok=True)
    keep(printed, terminal.screen)
    lead_to_the_simulator(made.file)
    return made


def typed(step):
    return ["bash", "-ec", step.text.replace("school", STACK)]


def keep(printed, text):
    print(text)
    printed.append(text.replace("\r", ""))
    return text


def lead_to_the_simulator(file):
    """Adds what only a simulated lab needs: its images, and a catalogue of its own."""
    written = yaml.safe_load(file.read_text())
    written["config"]["cloudlet:engine"] = own_configuration(1)["cloudlet:engine"]
    written["config"]["cloudlet:catalogue"] = str(CATALOGUE)
    file.write_text(yaml.safe_dump(written, sort_keys=False))


def adopting(reader, *, status):
    """On the simulated computer, whose only way to 172.16.42.1 is the phone's cable."""
    command = cloudlet("lab", "--name", NAME, "usb", "run", *typed(ADOPT))
    return reader.terminal(command, status=status)


def interface(lab):
    """Whether it runs, and whether it starts at boot."""
    return lab.on(PHONE, "systemctl is-active greetd; systemctl is-enabled greetd; true").split()


def may_suspend(lab):
    manager = "org.freedesktop.login1 /org/freedesktop/login1 org.freedesktop.login1.Manager"
    return lab.on(PHONE, f"busctl call {manager} CanSuspend").split() != ["s", '"no"']


def test_adopt_says_which_line_starts_ssh_on_the_phone(lab, reader, printed):
    assert wait_for(lambda: lab.on(PHONE, "cat /sys/power/state").startswith("mem"), 60)
    lab.lab("usb", "plug", PHONE).ok()
    with adopting(reader, status=FAILED) as terminal:
        terminal.until("type this line:\r\n")
        line = terminal.until("\r\n")
    keep(printed, terminal.screen)
    assert f"\n{line.strip()}\n" in recipes.TUTORIAL.read_text(encoding="utf-8")
    console = ["docker", "exec", "-it", "--user=user", NAMES.phone(1).container, "sh", "-c", line]
    with running(console, lab.environment) as on_phone:
        on_phone.answer("assword", PUBLIC)


def test_a_key_with_the_mode_777_changes_nothing_on_the_phone(lab, reader):
    key = ROOT / KEY
    key.chmod(0o777)
    try:
        with adopting(reader, status=FAILED) as terminal:
            pass
        for screen in (terminal.screen, reader.run(UP, status=FAILED)):
            # The length of the key's path decides where the line breaks.
            assert "has the mode 777" in " ".join(screen.split())
    finally:
        key.chmod(0o600)
    lab.on(PHONE, "test ! -e /var/lib/cloudlet && test ! -e /home/user/.ssh")


def test_adopt_replaces_the_public_password_and_leaves_the_screen_on(lab, reader, printed):
    with adopting(reader, status=0) as terminal:
        pass
    assert INVENTED not in keep(printed, terminal.screen)
    lab.lab("usb", "pull", PHONE).ok()
    assert not logs_in(NAMES.phone(1).ssh_port, user="user", password=INVENTED)
    with cable(lab, PHONE) as port:
        assert logs_in(port, user="user", password=INVENTED)
        assert not logs_in(port, user="user", password=PUBLIC)
    assert interface(lab) == ["active", "enabled"]
    assert not may_suspend(lab)


def test_on_a_system_that_is_too_old_up_installs_nothing(lab, reader, visitor, printed):
    keep(printed, reader.run(ADD))
    newer = "/var/lib/phone/newer-packages"
    lab.on(PHONE, f"mkdir {newer} && touch {newer}/musl")
    refusal = " ".join(reader.run(UP, status=FAILED).split())
    assert "the system is too old for today's package docker" in refusal
    lab.on(PHONE, f"rm -r {newer}")
    assert lab.on(PHONE, "command -v dockerd; true") == ""
    assert interface(lab) == ["active", "enabled"]


def test_up_frees_the_memory_of_the_interface(lab, reader, visitor, printed):
    lab.on(PHONE, "test -s /run/greetd/memory")
    assert "warning" not in PLUGIN_ON_PATH.sub("", keep(printed, reader.run(UP)))
    assert interface(lab) == ["inactive", "disabled"]
    lab.on(PHONE, "test ! -e /run/greetd")


def test_replacing_the_resource_of_the_interface_leaves_it_off(lab, reader):
    containers = lab.on(PHONE, "docker ps -q")
    words = ("--yes", "--skip-preview", "--non-interactive", "--replace=**:GraphicalInterface::**")
    environment = reader.environment | {"PULUMI_CONFIG_PASSPHRASE": PASSPHRASE}
    command = cloudlet("pulumi", "up", *words, "--stack", STACK, "--config-file", str(reader.file))
    with running([*command, "--color=never"], environment) as terminal:
        terminal.until(f"{PHONE}-graphical-interface replaced")
    assert interface(lab) == ["inactive", "disabled"]
    assert lab.on(PHONE, "docker ps -q") == containers


def test_a_visitor_trusts_the_lab_and_logs_in(reader, visitor, printed):
    front = f"http://{STACK}.local"
    download = "curl -s --noproxy '*' --max-time 5"
    assert wait_for(lambda: PAGE in visitor.run(f"{download} {front}"), 60)
    visitor.trust(visitor.run(f"{download} {front}/root.crt"))
    assert wait_for(lambda: visitor.get(f"{PAGE}/healthcheck") == "OK", 90)
    user = re.search(r"miniflux +user (\w+);", printed[-1])[1]
    secret = keep(printed, reader.run(SECRET))
    keep(printed, reader.run(STATUS, asks=False))
    assert visitor.browse("--log-in", PAGE, user, secret.split()[-1])[0]["url"] == f"{PAGE}/unread"


def test_after_a_reboot_the_phone_serves_without_the_interface(lab, reader, visitor):
    lab.lab("reboot", PHONE).ok()
    assert wait_for(lambda: visitor.get(f"{PAGE}/healthcheck") == "OK", 180)
    assert interface(lab) == ["inactive", "disabled"]


def test_down_keeps_the_data_and_gives_the_phone_its_interface_back(lab, reader, visitor, printed):
    with reader.terminal(typed(DOWN)) as terminal:
        terminal.answer("Type yes", "yes")
    keep(printed, terminal.screen)
    assert visitor.get(f"http://{ADDRESS}", "-w %{http_code}") == "000"
    assert lab.on(PHONE, "find /var/lib/docker/volumes/miniflux_* -name PG_VERSION")
    assert interface(lab) == ["active", "enabled"]
    assert may_suspend(lab)


def test_the_commands_print_what_the_tutorial_shows(printed):
    page = recipes.TUTORIAL.read_text(encoding="utf-8").replace("school", STACK)
    shown = "".join(re.findall(r"^```text\n(.*?)^```$", page, re.MULTILINE | re.DOTALL))
    # The width of a column depends on the lab's name.
    everything = re.sub(" +", " ", "".join(printed))
    assert shown
    assert "export" not in page
    for line in re.sub(" +", " ", shown).splitlines():
        assert re.search(".*".join(map(re.escape, line.split("…"))), everything), line
