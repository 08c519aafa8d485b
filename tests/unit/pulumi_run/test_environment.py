"""The environment in which pulumi runs: ours by default, the user's where given."""

from __future__ import annotations

from pathlib import Path

import pytest

from cloudlet.pulumi_run.environment import (
    difference,
    pulumi_environment,
    speed_variables,
    user_path,
)
from components.project.layout import Layout


@pytest.fixture
def layout(tmp_path: Path) -> Layout:
    return Layout(root=tmp_path, source=tmp_path)


def test_everything_that_pulumi_keeps_is_inside_the_checkout(layout: Layout) -> None:
    environment = pulumi_environment(layout, {})
    assert environment["PULUMI_HOME"] == str(layout.root / ".cloudlet" / "pulumi")
    assert environment["PULUMI_BACKEND_URL"] == f"file://{layout.root}/.cloudlet/state"
    passphrase = Path(environment["PULUMI_CONFIG_PASSPHRASE_FILE"])
    assert passphrase == layout.root / "cloudlet/simulator/passphrase"


@pytest.mark.parametrize(
    "name",
    [
        "PULUMI_HOME",
        "PULUMI_BACKEND_URL",
        "PULUMI_SKIP_UPDATE_CHECK",
        "PULUMI_PARALLEL",
        "PULUMI_OTHER",
    ],
)
def test_what_the_user_set_wins(layout: Layout, name: str) -> None:
    assert pulumi_environment(layout, {name: "mine"})[name] == "mine"


@pytest.mark.parametrize("value", ["mine", ""])
def test_a_passphrase_of_the_user_keeps_our_file_out(layout: Layout, value: str) -> None:
    environment = pulumi_environment(layout, {"PULUMI_CONFIG_PASSPHRASE": value})
    assert "PULUMI_CONFIG_PASSPHRASE_FILE" not in environment
    assert environment["PULUMI_CONFIG_PASSPHRASE"] == value


def test_a_passphrase_file_of_the_user_wins(layout: Layout) -> None:
    given = {"PULUMI_CONFIG_PASSPHRASE_FILE": "/mine"}
    assert pulumi_environment(layout, given)["PULUMI_CONFIG_PASSPHRASE_FILE"] == "/mine"


def test_our_programs_come_first_on_the_path_only_if_there_are_any(layout: Layout) -> None:
    assert pulumi_environment(layout, {"PATH": "/a:/b"})["PATH"] == "/a:/b"
    layout.bin.mkdir(parents=True)
    assert pulumi_environment(layout, {"PATH": "/a:/b"})["PATH"] == "/a:/b"
    (layout.bin / "pulumi").touch()
    first = pulumi_environment(layout, {"PATH": "/a:/b"})
    assert first["PATH"] == f"{layout.bin}:/a:/b"
    assert pulumi_environment(layout, first)["PATH"] == first["PATH"]


def test_the_users_own_path_is_known_after_ours_has_been_put_before_it(layout: Layout) -> None:
    assert user_path(layout, {"PATH": f"{layout.bin}:/a:/b"}) == "/a:/b"


def test_only_the_lab_and_what_differs_is_printed_for_a_shell(layout: Layout) -> None:
    whole = pulumi_environment(layout, {"PATH": "/a", "HOME": "/h"})
    assert difference(layout, {**whole, "STACK": "dev"}) == {"STACK": "dev"}
    assert "HOME" not in difference(layout, {"PATH": "/a", "HOME": "/h"})


def test_a_shell_gets_the_name_of_its_lab_and_gets_no_passphrase_but_the_simulated_ones(
    layout: Layout,
) -> None:
    passphrase = "PULUMI_CONFIG_PASSPHRASE_FILE"
    dev = difference(layout, {"PATH": "/a"})
    assert (dev["STACK"], passphrase in dev) == ("dev", True)
    school = difference(layout, {"PATH": "/a"}, stack="school")
    assert (school["STACK"], passphrase in school) == ("school", False)


@pytest.mark.parametrize(("cores", "steps"), [(None, "32"), (2, "32"), (16, "64")])
def test_a_small_computer_waits_for_as_many_phones_at_once_as_a_laptop(
    layout: Layout, monkeypatch, cores, steps
) -> None:
    monkeypatch.setattr("os.cpu_count", lambda: cores)
    assert difference(layout, {})["PULUMI_PARALLEL"] == steps


def test_pulumis_heap_has_a_soft_limit_that_the_user_can_change(layout: Layout) -> None:
    assert speed_variables(layout, {})["GOMEMLIMIT"] == "400MiB"
    assert speed_variables(layout, {"GOMEMLIMIT": "off"})["GOMEMLIMIT"] == "off"
