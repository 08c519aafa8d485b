"""The built-in templates need no internet, and give a login, a health check and a memory limit."""

import shutil
import socket
from dataclasses import replace

import pytest

from cloudlet.operations.catalogue import corrections, source
from cloudlet.operations.catalogue.search import search
from cloudlet.operations.configuration.remove import remove
from cloudlet.operations.errors import OperationError
from cloudlet.program import applications
from cloudlet.simulator import template_images
from tests.support.catalogue_samples import FileLab, write_template
from tests.support.lab import recommended

# The service and port of the name, the secrets, and the volumes.
RELEASED = {
    "code-server": ("code-server:8080", "PASSWORD", ["code-server: code-server-home:/home/coder"]),
    "gitea": ("gitea:3000", "", ["gitea: gitea-data:/data"]),
    "ihatemoney": (
        "ihatemoney:8000",
        "ADMIN_PASSWORD MAIL_PASSWORD SECRET_KEY",
        ["ihatemoney: dir-files-sqlite-db_7233b1:/database"],
    ),
    "miniflux": (
        "miniflux:8080",
        "ADMIN_PASSWORD POSTGRES_PASSWORD",
        ["db: miniflux-db:/var/lib/postgresql"],
    ),
    "otterwiki": ("otterwiki:80", "", ["otterwiki: otterwiki-data:/app-data"]),
    "wordpress": (
        "wordpress:80",
        "DB_PASSWORD",
        ["wordpress: wp_app:/var/www/html", "wp_db: wp_data:/var/lib/mysql"],
    ),
}
OLD_GITEA = "services: {gitea: {image: 'docker.gitea.com/gitea:1.24.4'}}"


@pytest.fixture
def lab(tmp_path, monkeypatch):
    """The server of the default catalogue is off."""
    monkeypatch.setenv("no_proxy", "127.0.0.1")
    with socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        monkeypatch.setattr(source, "DEFAULT", f"http://127.0.0.1:{closed.getsockname()[1]}/a.tgz")
        yield FileLab.at(tmp_path)


@pytest.fixture
def dokploy(lab, monkeypatch):
    """The default catalogue, which also has templates with the names of built-in ones."""
    folder = lab.root / "dokploy"
    settings = 'config.domains = [{serviceName = "web"}]'
    for name in ("miniflux", "gitea-sqlite"):
        write_template(folder, name, "services: {web: {image: theirs}}", settings)
    monkeypatch.setattr(source, "DEFAULT", str(folder))
    return folder


def volumes(spec):
    return [
        f"{key}: {it.source.removeprefix(f'{spec.name}_')}:{it.target}"
        for key, service in spec.services.items()
        for it in service.mounts
    ]


@pytest.mark.parametrize("app", recommended.VISITS)
def test_a_template_has_a_login_a_version_a_health_check_and_a_limit(lab, app):
    printed = lab.add(app)
    assert "warning" not in printed
    assert f"at https://{app}-school.local" in printed
    login = applications.describe(lab.lab(), lab.stacks())[app]
    assert login["secret"] in (f"{app}.ADMIN_PASSWORD", f"{app}.PASSWORD")
    assert bool(login["user"]) == bool(recommended.VISITS[app].user)
    for service in lab.stacks().specs[app].services.values():
        assert service.image.rpartition(":")[2][0].isdecimal()
        assert service.healthcheck.test[0] in ("CMD", "CMD-SHELL")
        assert service.resources.limit_memory <= 1024**3


@pytest.mark.parametrize(("app", "released"), RELEASED.items())
def test_a_template_has_the_names_that_dokploys_template_gave_running_labs(lab, app, released):
    lab.add(app)
    target, secrets, mounts = released
    assert lab.written["names"] == {app: f"{app}_{target}"}
    assert lab.written["stackSecrets"][app].keys() >= {*secrets.split()}
    assert volumes(lab.stacks().specs[app]) == mounts


@pytest.mark.parametrize("is_offline", [False, True])
@pytest.mark.parametrize("app", ["miniflux", "gitea"])
def test_an_existing_folder_keeps_its_source(lab, dokploy, app, is_offline):
    FileLab.at(lab.root, catalogue=dokploy.name).add(app)
    lab.unset("cloudlet:catalogue")
    before, specs = lab.written, lab.stacks().specs
    remove(lab, app, lab.root, print)
    if is_offline:
        shutil.rmtree(dokploy)
    assert ("cannot compare" if is_offline else "its template has not changed") in lab.add(app)
    assert (lab.written, lab.stacks().specs) == (before, specs)


def test_miniflux_believes_the_labs_proxy_that_a_visitor_uses_https(lab):
    lab = FileLab.at(lab.root, swarm={"addressPool": "172.29.0.0/16"})
    lab.add("miniflux")
    variables = lab.stacks().specs["miniflux"].services["miniflux"].environment
    assert "172.29.0.0/16" in variables["TRUSTED_REVERSE_PROXY_NETWORKS"].split(",")


def test_the_labs_own_catalogue_wins_except_for_an_existing_folder(lab):
    lab.add("miniflux")
    write_template(lab.root / "mine", "miniflux", "services: {web: {image: mine}}")
    lab.set_all({"cloudlet:catalogue": "mine"})
    assert "its template has not changed" in lab.add("miniflux")
    lab.add("miniflux", "second")
    assert lab.stacks().specs["second"].services["web"].image == "mine"


def test_search_lists_the_built_in_templates_without_internet(lab):
    *rows, _, _, warning = search(lab, "", lab.root)
    assert [row.split()[:2] for row in rows] == [[app, "*"] for app in recommended.VISITS]
    assert "only the built-in templates; cannot read the catalogue" in warning
    assert search(lab, "rss", lab.root)[0].startswith("miniflux  *")
    with pytest.raises(OperationError, match=r"did you mean miniflux\?\ncannot read the catalogue"):
        lab.add("minflux")


def test_other_names_come_from_dokploy_and_are_marked_as_not_tried(lab, dokploy):
    write_template(dokploy, "memos", "services: {web: {image: memos}}")
    rows = [line.split() for line in search(lab, "", lab.root)[:-2]]
    assert [row[0] for row in rows] == [*recommended.VISITS, "memos"]
    assert [row[0] for row in rows if "tried" in row] == ["memos"]
    assert "has the stack memos" in lab.add("memos")


def test_dokploys_other_templates_of_gitea_get_the_built_in_version(lab, dokploy):
    write_template(dokploy, "gitea-mysql", OLD_GITEA)
    write_template(dokploy, "gitea-postgres", OLD_GITEA.replace("1.24.4", "1.27.3"))
    for app in ("gitea", "gitea-mysql", "gitea-postgres"):
        lab.add(app)
    tags = {
        name: spec.services["gitea"].image.rpartition(":")[2]
        for name, spec in lab.stacks().specs.items()
        if "gitea" in spec.services
    }
    assert tags["gitea-mysql"] == tags["gitea"]
    assert tags["gitea-postgres"] == "1.27.3"


def test_the_dev_lab_gets_the_images_of_miniflux_and_an_address_at_localhost(lab, monkeypatch):
    phones = {"phone-1": {"address": "10.213.1.11", "role": "manager"}}
    dev = replace(FileLab.at(lab.root, phones=phones, entryAddress="127.0.0.1"), name="dev")
    monkeypatch.setattr(template_images, "STATE", lab.root)
    assert not template_images.needed_by(dev.file, dev.root)
    assert dev.add("miniflux").endswith("starts it at http://miniflux.localhost:8480")
    there = [each.reference for each in template_images.needed_by(dev.file, dev.root)]
    for service in dev.stacks().specs["miniflux"].services.values():
        assert any(each.endswith(f"/{service.image}") for each in there)


@pytest.mark.parametrize("variant", ["", "-rootless"])
def test_an_unsafe_gitea_loses_its_digest_with_its_version(variant):
    old = OLD_GITEA.replace("1.24.4", f"1.24.4{variant}@sha256:{'0' * 64}")
    (text,) = corrections.with_safe_images({corrections.COMPOSE: old}).values()
    assert text == OLD_GITEA.replace("1.24.4", corrections._SAFE_GITEA + variant)
