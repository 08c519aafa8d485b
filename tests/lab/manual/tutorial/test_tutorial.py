"""The tutorial's commands lead from a blank phone to an application with HTTPS, and back.

The phone is a simulated one, and the catalogue has Debian's Miniflux.
"""

import re
import shutil
from dataclasses import replace

import pytest
import yaml

from tests.lab.support import real_programs, recipes
from tests.lab.support.harness import NAME, ROOT, own_configuration, wait_for
from tests.lab.support.https import CATALOGUE, NAMES, Visitor

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

STACK = f"{NAME}-school"
LAST = "6. Take it down"


@pytest.fixture(scope="module")
def visitor(lab, tmp_path_factory):
    real_programs.provide(["miniflux"], tmp_path_factory.mktemp("images"))
    made = Visitor()
    made.arrive()
    yield made
    made.leave()


@pytest.fixture(scope="module")
def reader(lab):
    """Has done the first step, and runs the others."""
    address = NAMES.phone(1).address
    answers = {
        "ADDRESS": address,
        "GATEWAY": f"{address.rpartition('.')[0]}.1",
        "KEY_FILE": own_configuration(1)["cloudlet:ssh"]["privateKeyFile"],
        "CLOUDLET_PHONE_PASSWORD": "1234",
        "CLOUDLET_WIFI_PASSWORD": "my-secure-password",
        "PULUMI_CONFIG_PASSPHRASE": "…",
    }
    file = ROOT / f"Pulumi.{STACK}.yaml"
    runner = recipes.Runner(lab=lab, stack=STACK, file=file, environment=answers)
    (new_lab,), *_ = recipes.tutorial().values()
    try:
        print(runner.run(new_lab))
        # `add` writes the folder apps beside the lab's file, and the checkout may have its own.
        shutil.move(file, lab.folder)
    finally:
        file.unlink(missing_ok=True)
    runner = replace(runner, file=lab.folder / file.name)
    lead_to_the_simulator(runner.file)
    return runner


def lead_to_the_simulator(file):
    """Adds what only a simulated lab needs: its ports, its images, and a catalogue of its own."""
    written, own = yaml.safe_load(file.read_text()), own_configuration(1)
    config = written["config"]
    config["cloudlet:phones"]["phone-1"]["ssh"] = own["cloudlet:phones"]["phone-1"]["ssh"]
    config["cloudlet:engine"] = own["cloudlet:engine"]
    config["cloudlet:routing"] = "host"
    config["cloudlet:catalogue"] = str(CATALOGUE)
    file.write_text(yaml.safe_dump(written, sort_keys=False))


@pytest.fixture(scope="module")
def printed(visitor, reader):
    """What each block prints, from the second step to the running application."""
    _, *running = (steps for title, steps in recipes.tutorial().items() if title != LAST)
    found = {}
    for step in (step for steps in running for step in steps):
        found[step.text.strip()] = reader.run(step)
        print(step.text, found[step.text.strip()], sep="")
    return found


def test_a_visitor_trusts_the_lab_and_logs_in(visitor, printed):
    front, page = f"http://{STACK}.local", f"https://miniflux-{STACK}.local"
    download = "curl -s --noproxy '*' --max-time 5"
    assert wait_for(lambda: page in visitor.run(f"{download} {front}"), 60)
    visitor.trust(visitor.run(f"{download} {front}/root.crt"))
    assert wait_for(lambda: visitor.get(f"{page}/healthcheck") == "OK", 90)
    user = re.search(r"miniflux +user (\w+);", printed["make up"])[1]
    password = printed["make secret GET=miniflux.ADMIN_PASSWORD"].split()[-1]
    assert visitor.browse("--log-in", page, user, password)[0]["url"] == f"{page}/unread"


def test_the_commands_print_what_the_tutorial_shows(printed):
    page = recipes.TUTORIAL.read_text(encoding="utf-8").replace("school", STACK)
    shown = "".join(re.findall(r"^```text\n(.*?)^```$", page, re.MULTILINE | re.DOTALL))
    # The width of a column depends on the lab's name.
    everything = re.sub(" +", " ", "".join(printed.values()))
    assert shown
    for line in re.sub(" +", " ", shown).splitlines():
        assert re.search(".*".join(map(re.escape, line.split("…"))), everything), line


def test_down_stops_the_application_and_keeps_its_data(lab, reader, visitor, printed):
    for step in recipes.tutorial()[LAST]:
        print(reader.run(step))
    assert visitor.get(f"http://{NAMES.phone(1).address}", "-w %{http_code}") == "000"
    assert lab.on("phone-1", "find /var/lib/docker/volumes/miniflux_* -name PG_VERSION")
