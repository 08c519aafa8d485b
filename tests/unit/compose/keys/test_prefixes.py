"""How a file demands a beginning of secrets and variables, and what a person reads about it."""

from __future__ import annotations

import pytest

from components.compose import ComposeError, ComposeFile, Origin, StackSpec, load_files
from tests.support.compose_goldens import STACKS

KEY = "stacks.shop.variables.TO"
SET = "make secret SET=TO STACK=<lab>"
SECRET = """
services: {web: {image: shop}}
secrets:
  to:
    external: true
    x-cloudlet-environment: TO
    x-cloudlet-begins-with: ["https://", "smtp://<name>@<domain>:<password>@<server>:<port>"]
"""


def stack(*texts: str, origin: str = "", **variables: str) -> StackSpec:
    return load_files(
        [ComposeFile(source="shop.yml", text=text) for text in texts],
        stack="shop",
        variables=variables,
        read=lambda _: b"",
        origins={"TO": Origin(key=origin, plain=True)} if origin else {},
    )


def told(*texts: str, origin: str = "", **variables: str) -> str:
    with pytest.raises(ComposeError) as caught:
        stack(*texts, origin=origin, **variables)
    (line,) = caught.value.problems
    return line


@pytest.mark.parametrize(
    "address", ["https://", "smtp://me@example.org:it's: @home@smtp.example.org:587"]
)
def test_a_secret_may_begin_in_each_of_the_forms(address: str) -> None:
    assert stack(SECRET, TO=address).secrets["to"].data == address.encode()


@pytest.mark.parametrize(
    "address",
    [
        "hunter2",
        "smtp://me@example.org:hunter2",
        "smtp://me@example.org:hunter2@smtp.example.org",
        "smtp://me@example.org:hunter2@smtp.example.org:",
    ],
)
@pytest.mark.parametrize(
    ("origin", "remedy"), [("", f"write it again with `{SET}`"), (KEY, f"correct {KEY}")]
)
def test_a_secret_with_a_wrong_start_is_reported_without_its_value(
    address: str, origin: str, remedy: str
) -> None:
    assert told(SECRET, origin=origin, TO=address) == (
        'shop.yml: secrets.to.x-cloudlet-environment: the value of "TO" must begin with '
        f'"https://" or "smtp://<name>@<domain>:<password>@<server>:<port>"; {remedy}'
    )


def test_an_empty_secret_is_reported_with_the_key_that_has_it() -> None:
    line = "shop.yml: secrets.to.x-cloudlet-environment: the secret is empty, which Swarm refuses; "
    assert told(SECRET, origin=KEY, TO="") == f"{line}correct {KEY}"
    assert told(SECRET, origin="secrets.TO", TO="") == f"{line}write it again with `{SET}`"


@pytest.mark.parametrize(
    ("environment", "place"),
    [
        ("{TO: '${TO:-}'}", "environment.TO"),
        ("[A=1, 'TO=${TO:-}']", "environment[1]"),
        ("[TO]", "environment[0]"),
    ],
)
def test_a_variable_of_a_service_has_a_demanded_start_or_is_empty(
    environment: str, place: str
) -> None:
    demand = 'x-cloudlet-begins-with: {TO: ["https://<address>"]}'
    text = f"services: {{web: {{image: shop, environment: {environment}, {demand}}}}}"
    for value in ("", "https://example.org"):
        assert stack(text, TO=value).services["web"].environment["TO"] == value
    for value in ("example.org", "https://"):
        line = told(text, origin=KEY, TO=value)
        assert line.startswith(f'shop.yml: services.web.{place}: must begin with "https://<addr')
    assert told(text, "services: {web: {environment: {TO: x}}}").startswith(
        "shop.yml: services.web.environment.TO: must begin with"
    )


@pytest.mark.parametrize(
    ("variable", "value"), [("ALERTS_TO", "smtp://me@example.org:x@y"), ("LIFE_SIGNS_TO", "hc.org")]
)
def test_a_wrong_address_for_alerts_is_reported_before_alertmanager_stops_at_it(
    variable: str, value: str
) -> None:
    file = STACKS / "monitoring.yml"
    variables = {"ALERTS_TO": "https://example.org/me", variable: value}
    with pytest.raises(ComposeError, match=f"{variable}.* must begin with") as caught:
        load_files(
            [ComposeFile(source=file.name, text=file.read_text())],
            stack="monitoring",
            variables=variables,
            read=lambda path: (file.parent / path).read_bytes(),
        )
    assert len(caught.value.problems) == 1


@pytest.mark.parametrize(
    ("address", "words"),
    [
        ("https://127.0.0.1:8000/hunter2", "own container"),
        ("smtp://me@example.org:hunter2@localhost:25", "own container"),
        ("https://example.org/hunter2/…", "of an example"),
        ("https://example.org/hunter2 ", "ends with a space"),
        ("https://ntfy.sh/hunter2", "?template=alertmanager"),
    ],
)
def test_an_address_that_seldom_works_is_a_warning_without_it(address: str, words: str) -> None:
    (warning,) = [each for each in stack(SECRET, TO=address).warnings if "address" in each]
    assert words in warning
    assert "hunter2" not in warning


@pytest.mark.parametrize(
    ("kind", "good", "bad"),
    [("yaml", "a:\n  b: 1\n  c: 2", "a:\n  b: 1\n c: 2"), ("json", "[\n1,\n2]", "[\n1\n2]")],
)
def test_a_config_that_lost_its_format_is_refused_with_the_line(
    kind: str, good: str, bad: str
) -> None:
    text = "services: {web: {image: shop}}\nconfigs:\n  rules:\n    environment: TO\n"
    text += f"    x-cloudlet-format: {kind}\n"
    assert stack(text, TO=good).configs["rules"].data == good.encode()
    assert "in line 3" in told(text, TO=bad)
