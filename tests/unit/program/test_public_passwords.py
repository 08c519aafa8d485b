"""A generated password that anyone can decrypt protects only what is on this computer."""

import pytest

from cloudlet.operations import passphrase
from cloudlet.operations.errors import OperationError
from cloudlet.program import inputs
from components.compose.model import ImageVolumes
from components.project import public_passphrase
from components.storage.folders.image_mounts import ImageMounts
from components.storage.folders.last_deployment import LastDeployment
from tests.support.catalogue_samples import FileLab, encrypted, everything_in, write_template

SIMULATED = {"a": {"address": "10.213.1.11", "role": "manager", "ssh": {"host": "127.0.0.1"}}}
REAL = {"b": {"address": "192.168.1.20", "role": "manager"}}
OWN = {"stackSecrets": {"app": {"ADMIN_PASSWORD": encrypted("generated")}}}
LOGIN = {"namePasswords": {"app": encrypted("generated-password")}}


@pytest.fixture
def up(tmp_path, monkeypatch):
    """Reads a lab as the program does, and returns whether it refuses it for its passphrase."""
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", public_passphrase.PHRASE)
    monkeypatch.setattr(inputs, "is_mocked", lambda: False)
    monkeypatch.setattr(inputs, "record_form", lambda *_, **__: None)
    monkeypatch.setattr(inputs.pulumi, "get_stack", lambda: "school")
    (tmp_path / "app.yml").write_text("services: {web: {image: web}}")

    def is_refused(phones, *, runs="", key="encryptionsalt: v1:a", **settings):
        last = LastDeployment(services={runs: ImageVolumes()} if runs else {})
        monkeypatch.setattr(inputs, "_image_mounts", lambda *_: ImageMounts(last=last))
        stacks = {"app": {"file": "app.yml"}, "app_two": {"file": "app.yml"}}
        lab = FileLab.at(tmp_path, phones=phones, stacks=stacks, **settings)
        lab.file.write_text(f"{lab.file.read_text()}{key}\n")
        values = lab.configuration()
        try:
            inputs.read(
                {name: value["value"] for name, value in values.items()},
                encrypted=[name for name, value in values.items() if value["secret"]],
                project="cloudlet",
                root=tmp_path,
            )
        except inputs.pulumi.RunError as error:
            return "public passphrase" in str(error)
        return False

    return is_refused


def name(**keys):
    return {"domain": "example.org", "names": {"app": {"service": "app_web:80", **keys}}}


@pytest.mark.parametrize("passwords", [OWN, LOGIN | name(login=True)])
def test_they_start_on_simulated_phones_only(up, passwords):
    assert not up(SIMULATED, **passwords)
    assert up(REAL, **passwords)
    assert up(SIMULATED | REAL, **passwords)


@pytest.mark.parametrize("runs", ["", "app_web"])
@pytest.mark.parametrize(
    "passwords", [OWN | name(public=True), LOGIN | name(public=True, login=True)]
)
def test_the_simulated_lab_does_not_open_them_to_the_internet(up, passwords, runs):
    assert up(SIMULATED, runs=runs, **passwords)


def test_a_real_lab_that_runs_with_them_is_still_deployed(up):
    assert not up(REAL, runs="app_web", **OWN)


def test_a_stack_is_not_taken_for_one_whose_name_begins_alike(up):
    assert up(REAL, runs="app_two_web", **OWN)
    assert up(REAL, runs="app_web2", **LOGIN, **name(login=True))
    assert not up(SIMULATED, **OWN, **name(public=True, service="app_two_web:80"))


def test_other_labs_are_not_concerned(up, monkeypatch):
    assert not up(REAL)
    assert not up(REAL, key="secretsprovider: awskms://key\nencryptedkey: a", **OWN)
    with monkeypatch.context() as patch:
        patch.setenv("CLOUDLET_MADE_UP_SECRETS", "1")
        assert not up(REAL, **OWN)
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE", "private")
    assert not up(REAL, **OWN)


@pytest.mark.parametrize(
    "settings",
    ['config.env = {A = "${password}"}', 'config.domains = [{serviceName = "web", port = 80}]'],
)
def test_add_generates_none_for_a_real_lab(tmp_path, monkeypatch, settings):
    monkeypatch.setattr(passphrase, "is_public", lambda _: True)
    monkeypatch.setenv("CLOUDLET_OFFLINE", "1")
    lab = FileLab.at(tmp_path, catalogue="templates")
    write_template(tmp_path / "templates", "app", "services: {web: {image: web}}", settings)
    before = everything_in(tmp_path)
    with pytest.raises(OperationError, match="first run `make passphrase CHANGE=1"):
        lab.add("app")
    assert everything_in(tmp_path) == before
