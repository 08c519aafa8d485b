"""What a user's own program prints for a wrong argument."""

import runpy

import pulumi
import pytest


def error_of(call, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "shop.py").write_text(f"from cloudlet import Phone, Stack, Swarm\n{call}\n")
    # Pulumi prints a traceback for every other exception.
    with pytest.raises(pulumi.RunError) as raised:
        runpy.run_path("shop.py")
    return raised.value


@pytest.mark.parametrize(
    ("call", "builtin"),
    [
        ('Phone("a", adress="192.168.8.11")', TypeError),
        ('Phone("a", address="192.168.8.11/24")', ValueError),
        ('Swarm("swarm", managers=[])', ValueError),
        ('Stack("shop", file="shop.yml")', TypeError),
    ],
)
def test_a_mistake_names_its_component_without_a_traceback(tmp_path, monkeypatch, call, builtin):
    error = error_of(call, tmp_path, monkeypatch)
    assert str(error).startswith(call.partition("(")[0])
    assert isinstance(error, builtin)


@pytest.mark.parametrize(
    ("call", "advice"),
    [
        ('Phone("a", adress="192.168.8.11")', "did you mean address?"),
        ('Stack("shop", depends_on=[])', "write opts=pulumi.ResourceOptions(depends_on=…)"),
        ('Stack("shop", colour="red")', "write one of swarm, file"),
    ],
)
def test_an_unknown_argument_gets_what_to_write(tmp_path, monkeypatch, call, advice):
    assert advice in str(error_of(call, tmp_path, monkeypatch))
