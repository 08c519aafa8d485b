"""No mount carries the lab's SSH key or passphrase to a phone."""

import pytest
import yaml

from components.compose import ComposeError
from tests.support.catalogue_samples import FileLab
from tests.support.compose_app import LARGE, chosen
from tests.support.file_trees import write

KEY, PASSPHRASE = b"a private key", b"a passphrase"
REFUSAL = "has the lab's SSH key or passphrase"


@pytest.fixture
def load(tmp_path, monkeypatch):
    write(tmp_path, {"d/keys/id": KEY, "d/index.html": b"1", "e/word": PASSPHRASE, "f/a": b"1"})
    monkeypatch.setenv("PULUMI_CONFIG_PASSPHRASE_FILE", str(tmp_path / "e/word"))
    ssh = {"user": "user", "privateKeyFile": str(tmp_path / "d/keys/id")}
    lab = FileLab.at(tmp_path, ssh=ssh, stacks={"app": {"compose": "compose.yaml"}})

    def load_with(*mounts, **sections):
        web = {"image": "web:1", "volumes": [*mounts], "secrets": [*sections.get("secrets", ())]}
        (tmp_path / "compose.yaml").write_text(
            yaml.safe_dump({"services": {"web": web}, **sections})
        )
        return lab.stacks().specs["app"]

    return load_with


@pytest.mark.parametrize("role", ["import", "mirror", "release"])
@pytest.mark.parametrize("film", [b"1", LARGE], ids=["small", "large"])
def test_a_folder_with_the_key_is_refused(load, tmp_path, role, film):
    write(tmp_path, {"d/film": film})
    with pytest.raises(ComposeError, match=f"./d/keys/id {REFUSAL}"):
        load(chosen(role, "./d", read_only=True))


@pytest.mark.parametrize(
    "mount", [".:/www:ro", "./e:/e", "./e/word:/w:ro", "./d/keys/id:/k", "./d/keys/id:/k:rw"]
)
def test_the_project_and_single_files_are_refused(load, mount):
    with pytest.raises(ComposeError, match=REFUSAL):
        load(mount)


def test_an_import_into_a_named_volume_is_refused(load):
    with pytest.raises(ComposeError, match=REFUSAL):
        load("data:/d", volumes={"data": {"x-cloudlet-import": "./d"}})


def test_a_copy_of_the_key_is_refused(load, tmp_path):
    write(tmp_path, {"f/id.bak": KEY})
    with pytest.raises(ComposeError, match=f"./f/id.bak {REFUSAL}"):
        load("./f:/f")


def test_a_key_that_is_not_sent_is_no_obstacle(load, tmp_path):
    (tmp_path / "f/link").symlink_to("../d/keys/id")
    assert load("./f:/f", "./d:/d", "hidden:/d/keys", volumes={"hidden": {}}).data_folders


def test_an_empty_passphrase_is_not_found_in_every_empty_file(load, tmp_path):
    write(tmp_path, {"e/word": b"", "f/__init__.py": b""})
    assert load("./f:/f").data_folders


def test_the_owner_may_hand_a_service_the_key_as_a_secret(load):
    assert load(secrets={"key": {"file": "./d/keys/id"}}).secrets["key"].data == KEY
