"""A mounted file inside a mounted folder is one file, unless it is deployed as two."""

import json
import re
import shutil
from unittest.mock import Mock

import pytest
import yaml

from components.remote.ssh import PhoneError
from components.services.specs.fingerprints import content_name, spec_digest
from components.storage.folders import last_deployment, separate_files
from components.storage.volumes import on_phones
from tests.support.compose_app import ROLLOUT, SQLITE, ComposeApp, chosen
from tests.support.compose_goldens import CHECKOUT

FILE = "./certs/site.pem:/tls/cert.pem"
VOLUME = "app_dir-certs"
RELEASED = CHECKOUT / "tests" / "upgrade" / "recorded" / "files_in_folders.json"


class App(ComposeApp):
    def mount(self, folder="./certs:/certs", file=f"{FILE}:ro", **mail):
        services = {
            "renew": {"image": "renew:1", "volumes": [folder] if folder else []},
            "mail": {"image": "mail:1", "volumes": [file] if file else [], **mail},
        }
        self.write({"compose.yaml": yaml.safe_dump({"services": services}).encode()})
        return self.plan()

    def remember(self, spec):
        self.last = last_deployment.parse(state_of(spec))
        return spec


def state_of(spec):
    rollouts = [
        {"service": f"app_{key}", "storage": last_deployment.storage_of(spec, key, {})}
        for key in spec.services
    ]
    configs = [{"name": content_name(config), "data": ""} for config in spec.configs.values()]
    return [{"type": ROLLOUT, "inputs": inputs} for inputs in rollouts] + [
        {"type": "docker:index/serviceConfig:ServiceConfig", "inputs": inputs} for inputs in configs
    ]


def digests(spec):
    return {key: spec_digest(spec.services[key], ()) for key in ("renew", "mail")}


def mounts(spec, service="mail"):
    return [(mount.source, mount.volume_subpath) for mount in spec.services[service].mounts]


def warnings(spec):
    return "\n".join(spec.warnings)


@pytest.fixture
def app(tmp_path):
    made = App(tmp_path / "app")
    made.write({"certs/site.pem": b"first", "certs/other.pem": b"other"})
    return made


@pytest.mark.parametrize("content", [b"first", b"", SQLITE], ids=["text", "empty", "database"])
@pytest.mark.parametrize(
    ("folder", "mode"),
    [
        *(("./certs:/certs", mode) for mode in (":ro", "", ":rw")),
        *(("./certs:/certs:ro", mode) for mode in ("", ":rw")),
        *((chosen(role, "./certs"), ":ro") for role in ("mirror", "import")),
    ],
)
def test_both_services_see_one_file_if_either_can_write(app, folder, mode, content):
    app.write({"certs/site.pem": content})
    spec = app.mount(folder, FILE + mode)
    assert mounts(spec) == [(VOLUME, "site.pem")]
    assert mounts(spec, "renew") == [(VOLUME, "")]
    assert spec.services["mail"].mounts[0].read_only == (mode == ":ro")
    assert not spec.services["mail"].configs
    assert "different copy" not in warnings(spec)
    app.remember(spec)
    assert digests(app.plan()) == digests(spec)


def test_a_file_that_nobody_can_write_stays_a_config(app):
    spec = app.mount("./certs:/certs:ro")
    assert (mounts(spec), spec.warnings) == ([], ())


def test_the_nearest_folder_has_the_file_that_a_higher_one_writes(app):
    spec = app.mount(".:/app", volumes=[f"{FILE}:ro", "./certs:/all:ro"])
    assert sorted(mounts(spec)) == [(VOLUME, ""), (VOLUME, "site.pem")]
    assert (VOLUME, "") in mounts(spec, "renew")


def test_a_file_that_covers_itself_in_its_folder_stays_a_config(app):
    app.describe("./certs:/certs", "./certs/site.pem:/certs/site.pem:ro")
    spec = app.plan()
    assert (mounts(spec, "web"), spec.warnings) == ([(VOLUME, "")], ())


def test_a_writable_folder_does_not_count_where_a_read_only_one_covers_it(app):
    spec = app.mount(None, volumes=[f"{FILE}:ro", ".:/app", "./certs:/app/certs:ro"])
    assert [config.target for config in spec.services["mail"].configs] == ["/tls/cert.pem"]


def test_an_edit_of_the_file_restarts_the_service_that_mounts_only_the_file(app):
    before = digests(app.remember(app.mount()))
    app.write({"certs/site.pem": b"second"})
    assert digests(app.plan())["mail"] != before["mail"]


def test_a_file_that_a_dependency_generates_is_no_folder(app):
    app.delete("certs/site.pem")
    assert "empty folder" in warnings(app.mount())
    spec = app.mount(depends_on=["renew"])
    assert (mounts(spec), spec.warnings) == ([(VOLUME, "site.pem")], ())
    assert mounts(spec, "renew") == [(VOLUME, "")]


def test_a_computer_without_the_imported_folder_changes_no_service(app):
    spec = app.remember(app.mount(chosen("import", "./certs")))
    shutil.rmtree(app.folder / "certs")
    assert digests(app.plan()) == digests(spec)


def test_a_shared_file_keeps_what_was_written_when_all_mounts_become_read_only(app):
    app.remember(app.mount())
    assert mounts(app.mount("./certs:/certs:ro")) == [(VOLUME, "site.pem")]


def test_the_plan_says_where_the_data_stays_when_the_folders_mount_is_removed(app):
    app.remember(app.mount())
    assert f"stays in {VOLUME}" in warnings(app.mount(None))


def test_a_config_is_shared_once_a_service_mounts_its_folder(app):
    app.remember(app.mount(None))
    assert mounts(app.mount()) == [(VOLUME, "site.pem")]


def test_the_plan_says_that_an_imported_folder_may_lack_a_newly_mounted_file(app):
    folder = chosen("import", "./certs")
    assert "already imported" not in warnings(app.mount(folder))
    app.remember(app.mount(folder, None))
    spec = app.remember(app.mount(folder))
    assert f"cp FROM={app.folder}/certs/site.pem TO={VOLUME}:/site.pem`" in warnings(spec)
    assert "already imported" not in warnings(app.plan())


def test_a_files_own_volume_stays_when_a_service_mounts_its_folder(app):
    before = mounts(app.remember(app.mount(None, f"{FILE}:rw")))
    spec = app.mount(file=f"{FILE}:rw")
    assert mounts(spec) == before
    assert "already deployed" in warnings(spec)


@pytest.mark.parametrize(("target", "is_shared"), [("other.pem", True), ("../outside", False)])
def test_a_link_is_shared_only_if_its_target_is_in_the_folder(app, target, is_shared):
    app.write({"outside": b"outside"})
    app.delete("certs/site.pem")
    (app.folder / "certs/site.pem").symlink_to(target)
    spec = app.mount()
    assert bool(mounts(spec)) == is_shared
    assert ("different copy" in warnings(spec)) != is_shared


@pytest.mark.parametrize(
    ("keys", "reason"),
    [
        ({"deploy": {"mode": "global"}}, "mail runs on several phones"),
        ({"file": chosen("mirror", "./certs/site.pem")}, "x-cloudlet-role"),
        ({"folder": chosen("release", "./certs"), "file": f"{FILE}:rw"}, "is a release"),
        ({"file": "./certs/.gitignore:/ignored:ro"}, "does not get its content"),
    ],
)
def test_a_file_that_cannot_be_shared_gets_a_warning(app, keys, reason):
    app.write({"certs/.gitignore": b"*.key"})
    spec = app.mount(**keys)
    assert reason in warnings(spec)
    assert VOLUME not in dict(mounts(spec))


@pytest.mark.parametrize("case", json.loads(RELEASED.read_text()), ids=lambda case: case["name"])
def test_an_upgrade_changes_no_deployed_service(app, case):
    """The recording has the state and the digests that the release c0df62a3 made of each case."""
    if case["is_missing"]:
        app.delete("certs/site.pem")
    app.last = last_deployment.parse(case["state"])
    for _ in range(2):
        spec = app.remember(app.mount(**case["mounts"]))
        assert digests(spec) == case["digests"]
        assert "already deployed" in warnings(spec)
    app.remember(app.mount(**case["mounts"] | {"file": None}))
    assert mounts(app.mount(**case["mounts"])) == [(VOLUME, "site.pem")]


@pytest.mark.integration
@pytest.mark.parametrize("phone", ["busybox"], indirect=True)
def test_data_in_a_files_own_volume_is_not_left_behind_after_down(app, phone, monkeypatch):
    def refusals(hosts, homes):
        files = app.mount(file=f"{FILE}:rw").data_folders[0].newly_shared
        return [*separate_files.refusals(files, hosts, homes)]

    monkeypatch.setattr(on_phones, "run", lambda _, *words: phone.succeeds(*words))
    before = mounts(app.mount(None, f"{FILE}:rw"))
    ((volume, name),) = before
    assert refusals({"a": Mock()}, {}) == []
    assert len(refusals({}, {volume: ["silent"]})) == 1
    phone.write(f"var/lib/docker/volumes/{volume}/_data/{name}", "written")
    (line,) = refusals({"a": Mock()}, {})
    assert f"delete-volume VOLUME={volume}" in line
    advised = yaml.safe_load(re.search(r"\{.*\}", line)[0])
    assert mounts(app.mount(file=advised)) == before


def test_a_file_is_not_shared_while_no_phone_lists_its_own_volume(app, monkeypatch):
    monkeypatch.setattr(on_phones, "run", Mock(side_effect=PhoneError("a: cannot read it")))
    files = app.mount().data_folders[0].newly_shared
    with pytest.raises(PhoneError, match=r"site\.pem has its own volume.*cannot read it"):
        [*separate_files.refusals(files, {"a": Mock()}, {})]
