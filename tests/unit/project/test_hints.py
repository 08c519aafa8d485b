"""A message names a command so that its reader can type it where the lab is."""

from __future__ import annotations

from pathlib import Path

import pytest

from components.project.folder import lab_folder
from components.project.hints import LAB, copy_hint, hint, set_secret, simulator_hint

CHECKOUT = Path(__file__).parents[3]


@pytest.fixture
def elsewhere(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """A lab's folder outside the checkout, and a folder in it, where a person is."""
    (tmp_path / "Pulumi.yaml").touch()
    (tmp_path / "stacks").mkdir()
    monkeypatch.chdir(tmp_path / "stacks")
    return tmp_path


def test_in_the_checkout_it_is_make(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(CHECKOUT / "docs")
    assert hint("refresh up") == "make refresh up"
    assert hint("up", stack="dev") == "make up"
    assert hint("adopt", phone="phone-1", usb="10.0.0.1:22", stack="school") == (
        "make adopt PHONE=phone-1 USB=10.0.0.1:22 STACK=school"
    )
    assert hint("shell", phone="phone-2", cmd="docker ps") == (
        "make shell PHONE=phone-2 CMD='docker ps'"
    )
    assert hint("env") == "make -s env"
    assert (
        simulator_hint("start phone-2", name="x")
        == ".venv/bin/python -m cloudlet lab --name x start phone-2"
    )


def test_elsewhere_it_is_cloudlet(elsewhere: Path) -> None:
    assert hint("refresh up") == "cloudlet refresh up"
    assert hint("up", stack="dev") == "cloudlet up"
    assert hint("adopt", phone="phone-1", usb="10.0.0.1:22", stack="school") == (
        "cloudlet adopt phone-1 --cable 10.0.0.1:22 --stack school"
    )
    assert hint("shell", phone="phone-2", cmd="docker ps") == "cloudlet shell phone-2 -- docker ps"
    assert hint("env") == "cloudlet env"
    assert simulator_hint("start phone-2") == "cloudlet lab start phone-2"


def test_what_a_person_fills_in_is_not_quoted_and_a_file_with_a_space_is() -> None:
    assert hint("recover", phone="…", stack="<lab>") == "make recover PHONE=… STACK=<lab>"
    assert hint("restore", file="my lab.age") == "make restore FILE='my lab.age'"


@pytest.mark.parametrize(
    "name",
    ["Photos(2024)", "a>b", "a<b>c", "<b>", "{a,b}", "*.jpg", "a?", "[ab]", "#a", "a!b", "~a"],
)
def test_a_name_that_a_shell_would_interpret_is_quoted(elsewhere, name):
    assert copy_hint(name, f"site:/{name}") == f"cloudlet cp '{name}' 'site:/{name}'"


def test_the_home_folder_and_a_placeholder_in_a_path_stay_unquoted(elsewhere):
    assert copy_hint("~/Music", "site:/<file>") == "cloudlet cp ~/Music site:/<file>"


def test_a_message_names_the_lab_of_the_command_that_the_reader_used(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    assert set_secret("cloudlet:password") == "make secret SET=password STACK=<lab>"
    assert "SET=secrets.password " in set_secret("cloudlet:secrets.password")
    monkeypatch.setenv(LAB, "school")
    assert hint("refresh up") == "make refresh up STACK=school"
    assert hint("up", stack="dev") == "make up"
    assert hint("new-lab", name="club") == "make new-lab NAME=club"
    assert set_secret("cloudlet:password") == "make secret SET=password STACK=school"
    monkeypatch.setenv(LAB, "dev")
    assert hint("refresh up") == "make refresh up"


def test_a_labs_folder_is_that_of_its_project_file(elsewhere: Path) -> None:
    assert lab_folder() == elsewhere


def test_without_a_project_around_it_is_the_checkout(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    assert lab_folder() == CHECKOUT
