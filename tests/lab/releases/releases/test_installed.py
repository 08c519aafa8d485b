"""cloudlet as pip installs it, with its labs in folders outside the checkout."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from tests.support.lab import harness, released
from tests.support.lab.deployments import tasks_of
from tests.support.lab.harness import NAME, ROOT, Lab, Run, coffee, http, wait_for
from tests.support.lab.installing import Installed, wheel, with_our_packages

pytestmark = pytest.mark.slow

CUSTOMER = "11111111-1111-4111-8111-111111111111"
PHONES = harness.PHONES[:2]


@pytest.fixture(scope="module")
def environment(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A virtual environment with the wheel, and the dependencies that pip chooses for it."""
    folder = tmp_path_factory.mktemp("wheel")
    subprocess.run([sys.executable, "-m", "venv", folder / "env"], check=True)
    pip = [folder / "env" / "bin" / "python", "-m", "pip", "install", "--quiet"]
    subprocess.run([*pip, "--disable-pip-version-check", wheel(folder)], check=True)
    return folder / "env"


def new_project(environment: Path, folder: Path) -> Installed:
    made = Installed(environment=environment, folder=folder / "labs", home=folder / "home")
    for one in (made.folder, made.home):
        one.mkdir()
    released.lend_pulumi(made.folder)
    made.cloudlet("init").ok()
    return made


@pytest.fixture(scope="module")
def installed(environment: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Installed]:
    """With a lab of this test run's own name: the dev lab may be somebody's."""
    made = new_project(environment, tmp_path_factory.mktemp("project"))
    config = yaml.safe_load((made.folder / "Pulumi.dev.yaml").read_text())
    config["config"] |= harness.own_configuration(len(PHONES))
    (made.folder / f"Pulumi.{NAME}.yaml").write_text(yaml.safe_dump(config))
    made.cloudlet("lab", "--name", NAME, "down", "--keep-images").ok()
    try:
        made.cloudlet("lab", "--name", NAME, "up", str(len(PHONES)), "--closed").ok()
        yield made
    finally:
        made.cloudlet("lab", "--name", NAME, "down", "--keep-images").ok()


def test_pip_installs_the_same_files_from_git_as_from_the_wheel(tmp_path: Path) -> None:
    """So the tests of the wheel also cover an installation from git."""
    clone = tmp_path / "clone"
    subprocess.run(["git", "clone", "--quiet", ROOT, clone], check=True)
    files = []
    for name, source in {"wheel": wheel(tmp_path, clone), "git": f"git+file://{clone}"}.items():
        made = with_our_packages(tmp_path / name, "lab")
        made.run("python", "-m", "pip", "install", "--no-deps", source).ok()
        (record,) = (made.environment / "lib").rglob("cloudlet-*.dist-info/RECORD")
        # A line has a file's path and its hash. These two name the source and the environment.
        own = ("direct_url.json,", "bin/cloudlet,")
        lines = record.read_text().splitlines()
        files.append({line for line in lines if not any(it in line for it in own)})
    assert files[0] == files[1]


def test_only_two_names_of_ours_stand_beside_other_packages(installed: Installed) -> None:
    (record,) = (installed.environment / "lib").rglob("cloudlet-*.dist-info/RECORD")
    files = {line.split("/")[0] for line in record.read_text().splitlines()}
    assert {name for name in files if "." not in name} == {"cloudlet", "components"}


def test_each_commit_has_a_version_of_its_own(installed: Installed) -> None:
    """`pip install --upgrade` keeps what is installed if its version is the same."""
    commit = subprocess.check_output(["git", "rev-parse", "HEAD"], cwd=ROOT, text=True)[:7]
    assert f"+g{commit}" in installed.cloudlet("--version").ok().output


def test_pulumi_previews_by_hand_what_init_wrote(installed: Installed) -> None:
    installed.cloudlet("ready").ok()
    plan = installed.run("sh", "-c", 'eval "$(cloudlet env)" && pulumi preview --stack dev').ok()
    assert re.search(r"^    \+ \d+ to create$", plan.output, re.MULTILINE), plan.output


def test_a_lab_runs_from_an_installed_cloudlet(installed: Installed) -> None:
    before = installed.packages()
    done = installed.cloudlet("up", "--stack", NAME).ok()
    assert "Where to look" in done.output
    assert f"cloudlet secret get PORTAINER_ADMIN_PASSWORD --stack {NAME}" in done.output

    assert http(5000, "/v1/api/orders", coffee(CUSTOMER, kitchenItems=[{"itemType": 7}])) == (
        200,
        {},
    )

    def fulfilled() -> bool:
        return [
            one["orderStatus"] for one in http(5000, "/v1/fulfillment-orders")[1]["orders"]
        ] == [2]

    assert wait_for(fulfilled, 30)

    again = installed.cloudlet("up", "--stack", NAME).ok()
    assert re.search(r"^Resources:\n    \d+ unchanged$", again.output, re.MULTILINE), again.output

    status = installed.cloudlet("status", "--stack", NAME).ok().output
    assert [phone for phone in PHONES if phone in status] == list(PHONES)
    assert installed.packages() == before
    assert list(installed.home.iterdir()) == []


def test_pulumi_works_by_hand_with_resources_of_ones_own(installed: Installed) -> None:
    page = (ROOT / "docs" / "start" / "install.md").read_text()
    (program,) = re.findall(r"^```python\n(.*?)^```$", page, re.MULTILINE | re.DOTALL)
    (installed.folder / "__main__.py").write_text(program)
    hand = f'eval "$(cloudlet env --stack {NAME})" && pulumi'
    installed.run("sh", "-c", f"{hand} up --stack {NAME} --yes --skip-preview").ok()
    told = installed.run("sh", "-c", f"{hand} stack output --stack {NAME} first").ok()
    address = harness.own_configuration(1)["cloudlet:phones"]["phone-1"]["address"]
    assert told.output.splitlines() == [f"Using the lab {NAME}", address]
    listed = installed.cloudlet(
        "shell", "phone-1", "--stack", NAME, "--", "docker", "network", "ls"
    ).ok()
    assert "guests" in listed.output
    installed.run("sh", "-c", f"{hand} preview --stack {NAME} --expect-no-changes").ok()


def test_down_takes_the_lab_away(installed: Installed) -> None:
    done = installed.cloudlet("down", "--stack", NAME).ok()
    assert f"`cloudlet up --stack {NAME}` makes the lab again" in done.output


def planned(preview: Run) -> dict[str, str]:
    """What a preview in JSON would do, by resource."""
    text = preview.ok().output
    steps = json.loads(text[text.index("{\n") :])["steps"]
    return {step["urn"]: step["op"] for step in steps if step["op"] != "same"}


def test_a_lab_of_the_first_release_moves_in_with_the_same_plan(
    environment: Path, tmp_path_factory: pytest.TempPathFactory
) -> None:
    """As the manual has it: its files and .cloudlet are copied into a folder of their own."""
    if reason := released.missing():
        pytest.skip(reason)
    code = released.unpack(tmp_path_factory.mktemp("first") / "code")
    old = Lab(tmp_path_factory.mktemp("lab"))
    old.lab("down", "--keep-images").ok()
    try:
        old.lab("up", "2").ok()
        own = harness.own_configuration(2)
        changes = {key.removeprefix("cloudlet:"): value for key, value in own.items()}
        old.configure(**changes, stacks={"portainer": released.PORTAINER})
        with released.at_work(code):
            old.up().ok()
            old.pulumi("preview", "--expect-no-changes").ok()
        assert len(tasks_of(old, "portainer_agent")) == 2

        new = new_project(environment, tmp_path_factory.mktemp("moved"))
        shutil.copy(old.config, new.folder)
        shutil.copytree(code / "stacks", new.folder / "stacks", dirs_exist_ok=True)
        shutil.rmtree(new.folder / ".cloudlet")
        shutil.copytree(code / ".cloudlet", new.folder / ".cloudlet")
        # A checkout has its state there; a test keeps it apart.
        shutil.copytree(
            old.folder / "state", new.folder / ".cloudlet" / "state", dirs_exist_ok=True
        )
        new.cloudlet("preview").ok()
        moved = planned(new.cloudlet("pulumi", "preview", "--json", "--stack", "dev"))
        # This checkout has a newer file for Portainer, and the lab has moved in with its own.
        file = released.PORTAINER["file"]
        old.config.write_text(old.config.read_text().replace(file, str(code / file)))
        # A newer release's scripts run once more on each phone, there as here.
        assert moved == planned(old.pulumi("preview", "--json"))
        added = {urn.rpartition("::")[2] for urn, step in moved.items() if step == "create"}
        assert added == {
            *("phone-1-programs", "phone-2-programs", "phone-1-phones-only", "phone-2-phones-only"),
            *("portainer-agent-drain", "portainer-portainer-drain", "portainer-image-cleanup"),
            *("images", "swarm-encryption", "swarm-end", "volumes", "volume-labels"),
        }
        assert set(moved.values()) <= {"create", "update", "delete"}
        assert [urn for urn in moved if "docker:index" in urn] == []
        new.cloudlet("pulumi", "up", "--yes", "--skip-preview", "--stack", "dev").ok()
        new.cloudlet("pulumi", "preview", "--expect-no-changes", "--stack", "dev").ok()
        assert len(tasks_of(old, "portainer_agent")) == 2
        # From a checkout of the same release nothing changes at all.
        shutil.copytree(
            new.folder / ".cloudlet" / "state", old.folder / "state", dirs_exist_ok=True
        )
        old.pulumi("preview", "--expect-no-changes").ok()
        new.cloudlet("pulumi", "destroy", "--yes", "--skip-preview", "--stack", "dev").ok()
    finally:
        old.lab("down", "--keep-images").ok()
