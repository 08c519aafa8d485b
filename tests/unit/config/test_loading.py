"""What a lab's file turns into, and that all of its mistakes are told at once."""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import Any, cast

import pytest
import yaml

from components.config import ConfigError, LabConfig, load
from tests.support.config_mistakes_lab import LAB
from tests.support.config_mistakes_phones import PHONES
from tests.support.config_samples import ED25519, GONE, changed, handed, problems

CHECKOUT = Path(__file__).parents[3]
MISTAKES = LAB | PHONES


def sound(root: Path, **changes: Any) -> LabConfig:
    paths = {path.replace("__", "/"): value for path, value in changes.items()}
    return load(handed(changed(paths)), root=root)


@pytest.mark.parametrize(("changes", "line"), MISTAKES.values(), ids=MISTAKES.keys())
def test_a_mistake_is_one_line_that_names_the_key(
    root: Path, changes: dict[str, Any], line: str
) -> None:
    assert problems(changes, root) == [line]


@pytest.mark.promise("mistakes")
def test_all_mistakes_are_reported_at_once_in_the_order_of_the_keys(root: Path) -> None:
    told = problems(
        {
            "zzz": "x",
            "cleanup": ["x"],
            "stacks/web/file": "gone.yml",
            "stacks/shop": {"file": "gone too.yml"},
            "wifiPassword": "short",
            "ssh/user": GONE,
            "phones/phone-1": {"address": "192.168.8.300", "role": "manager", "shelf": 1},
            "phones/phone-3": {"address": "192.168.8.12", "role": "boss", "hostKey": "x"},
            "phones/phone-4": {"address": "192.168.8.12"},
        },
        root,
    )
    assert [line.partition(": ")[0] for line in told] == [
        "phones.phone-1.address",
        "phones.phone-1.shelf",
        "phones.phone-3.role",
        "phones.phone-3.hostKey",
        "phones.phone-3.address",
        "phones.phone-4.address",
        "ssh.user",
        "wifiPassword",
        "stacks.web.file",
        "stacks.shop.file",
        "cleanup[0]",
        "zzz",
    ]


def test_the_error_is_its_problems_line_by_line(root: Path) -> None:
    with pytest.raises(ConfigError) as caught:
        load(handed(changed({"routing": "x", "entryAddress": "y"})), root=root)
    assert len(caught.value.problems) == 2
    assert str(caught.value) == "\n".join(caught.value.problems)


def test_a_token_epoch_is_a_number_though_pulumi_hands_it_as_text(root: Path) -> None:
    assert sound(root, tokenEpoch=3).token_epoch == 3


def test_defaults_are_filled_in(root: Path) -> None:
    lab = sound(root)
    phone = lab.phones["phone-2"]
    assert (phone.name, phone.role, phone.ssh_host, phone.ssh_port) == (
        "phone-2",
        "worker",
        "192.168.8.12",
        22,
    )
    assert phone.host_key is None
    assert dict(phone.labels) == {}
    assert (phone.availability, lab.token_epoch) == ("active", 0)
    assert (lab.routing, lab.entry_address, lab.cleanup) == ("mesh", "192.168.8.11", frozenset())
    assert lab.engine.model_dump() == {
        "registry_mirror": None,
        "log_max_size": "5m",
        "log_max_files": 2,
        "exchange_names": True,
        "watchdog": None,
        "check_updates": True,
    }
    assert lab.swarm.model_dump() == {
        "address_pool": "10.20.0.0/16",
        "address_pool_mask": 24,
        "certificate_expiry": "8760h",
        "heartbeat": "5s",
        "data_path_port": 4789,
        "admit": [],
        "encrypt": True,
    }
    assert lab.warnings == ()


def test_what_is_given_is_kept(root: Path) -> None:
    lab = sound(
        root,
        phones__laptop={
            "address": "192.168.8.13",
            "hostKey": f"{ED25519} root@laptop",
            "labels": {"shelf": "top"},
            "ssh": {"host": "127.0.0.1", "port": 2201},
        },
        stacks__web__variables={"REPLICAS": "3"},
        engine={"registryMirror": "http://192.168.8.2:5000/"},
        cleanup=["images", "images"],
        entryAddress="127.0.0.1",
        routing="host",
    )
    phone = lab.phones["laptop"]
    assert (phone.ssh_host, phone.ssh_port) == ("127.0.0.1", 2201)
    assert phone.host_key == ED25519
    assert dict(phone.labels) == {"shelf": "top"}
    assert lab.stacks["web"].files == (root / "web.yml",)
    assert dict(lab.stacks["web"].variables) == {"REPLICAS": "3"}
    assert lab.engine.registry_mirror == "http://192.168.8.2:5000"
    assert (lab.cleanup, lab.entry_address, lab.routing) == ({"images"}, "127.0.0.1", "host")
    assert lab.wifi is not None
    assert (lab.wifi.ssid, lab.wifi.forget) == ("cloudlet", ("ut-public",))
    assert lab.wifi.password.get_secret_value() == "my-secure-password"
    assert lab.secrets["PORTAINER_ADMIN_PASSWORD"].get_secret_value() == "coffee-for-everyone"


@pytest.mark.parametrize("written", ["4g", "4G", "4GB", "4 GB", "4GiB", "4gb"])
def test_a_size_may_be_written_as_people_do(root: Path, written: str) -> None:
    lab = sound(
        root,
        registry={"phone": "phone-1", "cacheSize": written},
        engine={"logMaxSize": written.replace("4", "10").replace("g", "m").replace("G", "M")},
    )
    assert lab.registry is not None
    assert (lab.registry.cache_mb, lab.engine.log_max_size) == (4096, "10m")


def test_logins_go_by_the_registrys_name_and_hide_their_password(root: Path) -> None:
    login = {"username": "me@example.org", "password": "a-token"}
    lab = sound(root, logins={"ghcr.io": login, "docker.io": login, "registry.lan:5000": login})
    assert list(lab.logins) == ["docker.io", "ghcr.io", "registry.lan:5000"]
    assert lab.logins["ghcr.io"].username == "me@example.org"
    assert lab.logins["ghcr.io"].password.get_secret_value() == "a-token"
    assert "a-token" not in repr(lab)


def test_the_order_of_phones_is_natural_however_they_are_written(root: Path) -> None:
    names = ["phone-10", "phone-2", "laptop"]
    more = {
        f"phones__{name}": {"address": f"192.168.8.{20 + place}", "role": "manager"}
        for place, name in enumerate(names)
    }
    lab = sound(root, **more)
    assert list(lab.phones) == ["laptop", "phone-1", "phone-2", "phone-10"]
    assert [phone.name for phone in lab.managers] == list(lab.phones)
    assert lab.entry_address == lab.phones["laptop"].address


def test_a_number_as_first_password_is_text_as_pulumi_hands_it(root: Path) -> None:
    lab = sound(root, password="1234")
    assert lab.password is not None
    assert lab.password.get_secret_value() == "1234"


def test_a_lab_without_wifi_password_stacks_and_secrets_is_valid(root: Path) -> None:
    lab = sound(root, wifi=GONE, wifiPassword=GONE, password=GONE, stacks=GONE, secrets=GONE)
    assert (lab.wifi, lab.password, dict(lab.stacks), dict(lab.secrets)) == (None, None, {}, {})


def test_the_private_key_is_found_from_home_from_the_root_or_anywhere(
    root: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HOME", "/home/someone")
    for written, found in {
        "~/.ssh/id": Path("/home/someone/.ssh/id"),
        "keys/id": root / "keys/id",
        "/etc/id": Path("/etc/id"),
    }.items():
        assert sound(root, ssh__privateKeyFile=written).ssh.private_key_file == found


@pytest.mark.parametrize(
    ("managers", "workers", "warning"),
    [
        (1, 0, None),
        (2, 0, "phones: 2 managers survive the loss of 0, and 1 does the same; choose 1"),
        (
            2,
            1,
            "phones: 2 managers survive the loss of 0, and 1 does the same; choose 1, or 3 to "
            "survive the loss of 1",
        ),
        (3, 0, None),
        (4, 0, "phones: 4 managers survive the loss of 1, and 3 do the same; choose 3"),
        (
            4,
            1,
            "phones: 4 managers survive the loss of 1, and 3 do the same; choose 3, or 5 to "
            "survive the loss of 2",
        ),
        (7, 0, None),
        *(
            (
                managers,
                30 - managers,
                f"phones: {managers} managers slow down every change, and Docker advises at most "
                "7; choose 3 or 5, and write role: worker for the others",
            )
            for managers in (8, 9, 30)
        ),
    ],
)
def test_an_even_or_large_number_of_managers_is_a_warning_that_says_its_cost(
    root: Path, managers: int, workers: int, warning: str | None
) -> None:
    more = {
        f"phones__m{place}": {"address": f"192.168.8.{20 + place}", "role": role}
        for place, role in enumerate(["manager"] * (managers - 1) + ["worker"] * workers, 1)
    }
    more["phones__phone-2"] = GONE
    assert sound(root, **more).warnings == (() if warning is None else (warning,))


def test_a_wifi_password_without_wifi_is_a_warning(root: Path) -> None:
    assert sound(root, wifi=GONE).warnings == (
        "wifiPassword: is not used, because wifi is missing",
    )


def test_an_entry_that_dies_with_its_phone_beside_a_floating_address_is_a_warning(
    root: Path,
) -> None:
    (warning,) = sound(
        root,
        floatingAddress="192.168.8.200",
        entryAddress="192.168.8.11",
        phones__second={"address": "192.168.8.30", "role": "manager"},
        phones__third={"address": "192.168.8.31", "role": "manager"},
    ).warnings
    assert warning.startswith("entryAddress: browsers use 192.168.8.11")


@pytest.mark.parametrize("host", ["localhost", "127.0.0.1"])
def test_a_mirror_that_phones_look_for_on_themselves_is_a_warning(root: Path, host: str) -> None:
    (warning,) = sound(root, engine={"registryMirror": f"http://{host}:5000"}).warnings
    assert warning.startswith(f"engine.registryMirror: to a phone, {host} is the phone itself")


def test_a_bucket_without_its_login_is_a_warning(root: Path) -> None:
    bucket = {"to": ["s3:https://s3.example.org/bucket"]}
    login = {"AWS_ACCESS_KEY_ID": "me", "AWS_SECRET_ACCESS_KEY": "x"}
    assert sound(root, backup=bucket, backupPassword="x", secrets=login).warnings == ()
    login["AWS_SECRET_KEY"] = login.pop("AWS_SECRET_ACCESS_KEY")
    assert sound(root, backup=bucket, backupPassword="x", secrets=login).warnings == (
        "backup.to: the bucket needs a login; write AWS_SECRET_ACCESS_KEY under secrets",
    )


@pytest.mark.parametrize(
    ("written", "meant"),
    [
        ("shop.yml", "stacks/shop.yml"),
        ("stacks/shop.yaml", "stacks/shop.yml"),
        ("stacks/shop", "stacks/shop.yml"),
        ("wbe.yml", "web.yml"),
    ],
)
def test_a_stack_file_that_is_not_there_is_reported_with_a_similar_one(
    root: Path, written: str, meant: str
) -> None:
    (root / "stacks").mkdir()
    (root / "stacks" / "shop.yml").touch()
    assert problems({"stacks/web/file": written}, root) == [
        f"stacks.web.file: there is no file {written!r}; did you mean {meant}?"
    ]


def test_a_lab_cannot_be_changed(root: Path) -> None:
    lab = sound(root)
    with pytest.raises(AttributeError):
        lab.routing = "host"  # type: ignore[misc]
    with pytest.raises(TypeError):
        cast("dict[str, Any]", lab.phones)["phone-3"] = lab.phones["phone-2"]


def test_the_simulated_labs_own_file_is_valid() -> None:
    config = yaml.safe_load((CHECKOUT / "Pulumi.dev.yaml").read_text())["config"]
    values = {key.removeprefix("cloudlet:"): _decrypted(value) for key, value in config.items()}
    lab = load(handed(values), root=CHECKOUT, encrypted={"password", "wifiPassword", "secrets"})
    assert [phone.name for phone in lab.managers] == ["phone-1", "phone-2", "phone-3"]
    assert lab.warnings == ()


def _decrypted(value: Any) -> Any:
    if not isinstance(value, Mapping):
        return value
    written = cast("Mapping[str, Any]", value)
    if list(written) == ["secure"]:
        return "long enough for all"
    return {key: _decrypted(inner) for key, inner in written.items()}


def test_a_heartbeat_of_minutes_is_a_warning(root: Path) -> None:
    assert sound(root, swarm={"heartbeat": "30s"}).warnings == ()
    (warning,) = sound(root, swarm={"heartbeat": "15m"}).warnings
    assert "a dead phone only after three times 15m" in warning


def test_a_secret_that_was_set_without_path_is_explained(root: Path) -> None:
    given = handed(changed({}) | {"secrets.ALERTS_TO": "https://example.org"})
    with pytest.raises(ConfigError, match="again with --path"):
        load(given, root=root)


@pytest.mark.parametrize("written", ["stacks/shop", "stacks/shop/", "stacks/shop.yml"])
def test_a_stacks_folder_instead_of_its_file_gets_the_files_path(root: Path, written: str) -> None:
    (root / "stacks" / "shop").mkdir(parents=True)
    (root / "stacks" / "shop" / "stack.yml").touch()
    assert problems({"stacks/web/file": written}, root) == [
        f"stacks.web.file: there is no file {written!r}; did you mean stacks/shop/stack.yml?"
    ]


@pytest.mark.parametrize("backup", [{}, {"to": ["phone-1"]}])
def test_one_phone_may_have_settings_for_backups(root: Path, backup: Any) -> None:
    phones = {"phone-1": {"address": "192.168.8.11", "role": "manager"}}
    assert not sound(root, phones=phones, backup=backup, backupPassword="x").warnings


@pytest.mark.parametrize(
    ("written", "meant"),
    [("~/copies", "/copies"), ("~", ""), ("~//copies", "/copies"), ("a/~/b", "/a/~/b")],
)
def test_a_tilde_in_a_backup_address_is_the_home_folder(root, written, meant):
    lab = sound(root, backup={"to": [f"sftp://me@nas/{written}"]}, backupPassword="x")
    assert lab.backup.addresses == (f"sftp://me@nas{meant}",)


@pytest.mark.parametrize(
    ("address", "words"),
    [("s3:https://example.org/", "names no bucket"), ("sftp://me@nas/~you/a", "expands no ~")],
)
def test_a_backup_address_that_restic_would_refuse_gets_a_warning(root, address, words):
    assert words in " ".join(sound(root, backup={"to": [address]}, backupPassword="x").warnings)


def test_a_rented_server_among_the_phones_is_a_warning(root: Path) -> None:
    def warnings(**addresses: str) -> list[str]:
        phones = {f"phones/phone-{key[-1]}/address": own for key, own in addresses.items()}
        lab = load(handed(changed(phones)), root=root)
        return [line for line in lab.warnings if "SSH tunnel" in line]

    (line,) = warnings(phone_2="203.0.113.7")
    assert line.startswith("phones: phone-2 ")
    assert warnings() == warnings(phone_1="203.0.113.6", phone_2="203.0.113.7") == []


def test_an_accent_is_read_under_a_locale_without_utf_8(root: Path) -> None:
    values = handed(changed({"stacks/web/variables": {"TITLE": "cafe"}}))
    escaped = "café".encode().decode("ascii", "surrogateescape")
    lab = load({key: text.replace("cafe", escaped) for key, text in values.items()}, root=root)
    assert lab.stacks["web"].variables["TITLE"] == "café"


@pytest.mark.parametrize("stack", [{"compose": "shop"}, {"file": "shop/stack.yml"}])
def test_a_stack_in_an_empty_submodule_is_named_with_the_remedy(
    root: Path, stack: dict[str, str]
) -> None:
    (root / "shop").mkdir()
    (root / ".gitmodules").write_text('[submodule "shop"]\n\tpath = shop\n')
    (line,) = problems({"stacks/shop": stack}, root)
    assert "git submodule update --init" in line
