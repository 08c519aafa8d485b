"""Templates for a home server start closed, and `add` names what their owner must still do."""

import pytest

from cloudlet.operations.configuration import lab_secrets
from tests.support.catalogue_samples import FileLab, write_template


@pytest.fixture
def lab(tmp_path):
    return FileLab.at(tmp_path, catalogue="templates")


def added(lab, name, port, keys="", settings=""):
    if port:
        settings += f'\nconfig.domains = [{{serviceName = "{name}", port = {port}}}]'
    compose = f"services:\n  {name}:\n    image: app\n{keys}"
    write_template(lab.root / "templates", name, compose, settings)
    return lab.add(name)


def service(lab, name):
    return lab.stacks().specs[name].services[name]


@pytest.mark.parametrize(
    ("name", "port", "keys", "open_ports", "advice"),
    [
        ("syncthing", 8384, "", {22000}, "port 22000"),
        (
            "adguardhome",
            3000,
            '    ports:\n    - 853:853\n    - "6060:6060"\n',
            {853},
            "keep port 3000",
        ),
        ("homeassistant", 8123, "    ports: [8123]\n", set(), "X-Forwarded-For from 10.20.0.0/16"),
        ("jellyfin", 8096, "", set(), "login: false and keepPort: true"),
    ],
)
def test_no_admin_page_is_open_without_a_password(lab, name, port, keys, open_ports, advice):
    printed = added(lab, name, port, keys)
    assert lab.written["names"][name]["login"] is True
    assert {it.published for it in service(lab, name).ports} == open_ports
    assert advice in printed
    assert "bypass" not in printed


def test_adguards_setup_offers_the_port_of_its_name(lab):
    added(lab, "adguardhome", 3000)
    assert service(lab, "adguardhome").environment["ADGUARD_HOME_DEFAULT_WEB_PORT"] == "3000"


def test_the_advice_for_jellyfin_opens_the_port_for_a_tv(lab):
    added(lab, "jellyfin", 8096)
    lab.set_all({"cloudlet:names.jellyfin.keepPort": "true"})
    assert [it.published for it in service(lab, "jellyfin").ports] == [8096]


def test_what_home_assistant_edits_is_no_mount_of_its_own(lab):
    files = ("configuration.yaml", "automations.yaml")
    mounts = "".join(f"    - ../files/{it}:/config/{it}\n" for it in files)
    contents = ", ".join(f'{{filePath = "{it}", content = "a: b"}}' for it in files)
    added(lab, "homeassistant", 8123, f"    volumes:\n{mounts}", f"config.mounts = [{contents}]")
    made = service(lab, "homeassistant")
    assert [it.target for it in (*made.mounts, *made.configs)] == ["/config/configuration.yaml"]
    assert "touch automations.yaml" in made.entrypoint[-1]


def test_the_secret_that_add_names_reaches_tailscale(lab):
    name, keys = "tailscale-exitnode", "    environment: ['TS_AUTHKEY=${TAILSCALE_AUTHKEY}']\n"
    secret = f"{name}.TAILSCALE_AUTHKEY"
    assert secret in added(lab, name, 0, keys, 'config.env = {TAILSCALE_AUTHKEY = ""}')
    lab.set_secret(lab_secrets.path_of(secret), "a-key")
    assert service(lab, name).environment["TS_AUTHKEY"] == "a-key"
