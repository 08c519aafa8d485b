"""A builder pulls private images with the lab's logins, and the user's own go on working."""

from __future__ import annotations

import base64
import json
from pathlib import Path

import pytest

from components.images import registry_login
from components.images.builds import builder_login

LOGINS = {"ghcr.io": registry_login.header("ghcr.io", "me", "s3cret")}
OURS = {"auth": base64.b64encode(b"me:s3cret").decode()}
THEIRS = {"auth": "dGhlaXJz"}


@pytest.fixture
def own(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """The folder of Docker's own configuration."""
    folder = tmp_path / "own"
    (folder / "buildx").mkdir(parents=True)
    config = {
        "auths": {"quay.io": THEIRS, "ghcr.io": THEIRS},
        "credsStore": "desktop",
        "credHelpers": {"ghcr.io": "gh", "gcr.io": "gcloud"},
    }
    (folder / "config.json").write_text(json.dumps(config))
    monkeypatch.setenv("DOCKER_CONFIG", str(folder))
    monkeypatch.setenv("XDG_RUNTIME_DIR", str(tmp_path))
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.delenv("REGISTRY_AUTH_FILE", raising=False)
    return folder


def test_docker_has_the_labs_logins_beside_all_that_its_user_configured(
    own: Path, tmp_path: Path
) -> None:
    environment = builder_login.for_docker(tmp_path, LOGINS)
    folder = Path(environment["DOCKER_CONFIG"])
    config = json.loads((folder / "config.json").read_text())
    assert config["auths"] == {"quay.io": THEIRS, "ghcr.io": OURS}
    assert config["credHelpers"] == {"ghcr.io": "", "gcr.io": "gcloud"}
    assert (folder / "buildx").resolve() == own / "buildx"


def test_buildah_has_the_labs_logins_in_a_file_that_only_its_user_reads(
    own: Path, tmp_path: Path
) -> None:
    del own
    (option,) = builder_login.for_buildah(tmp_path, LOGINS)
    file = Path(option.removeprefix("--authfile="))
    assert file.stat().st_mode & 0o777 == 0o600
    config = json.loads(file.read_text())
    assert config["auths"] == {"quay.io": THEIRS, "ghcr.io": OURS}
    assert config["credHelpers"] == {"gcr.io": "gcloud"}


def test_without_a_login_of_the_lab_nothing_of_the_users_is_replaced(tmp_path: Path) -> None:
    assert builder_login.for_docker(tmp_path, {}) == {}
    assert builder_login.for_buildah(tmp_path, {}) == []
