"""Where ``docker stack deploy`` would give a service something that its file does not say."""

from __future__ import annotations

import json

import pytest

from components.compose import ComposeError, ComposeFile, Origin, StackSpec, load_files


def stack(*services: str) -> StackSpec:
    return load_files(
        [
            ComposeFile(source="a.yml", text=f"services: {{web: {{image: web, {keys}}}}}")
            for keys in services
        ],
        stack="shop",
        variables={"TOKEN": "pl{{um", "OWN": "mine"},
        origins={"TOKEN": Origin(key="secrets.TOKEN"), "OWN": Origin(key="stacks.shop.variables")},
        read=lambda _: "TOKEN=\n",
    )


@pytest.mark.parametrize(
    "keys", ['environment: {TOKEN: ""}', "environment: [TOKEN=]", "env_file: web.env"]
)
def test_an_empty_value_never_receives_a_secret_of_the_lab(keys: str) -> None:
    spec = stack(keys)
    assert spec.services["web"].environment == {"TOKEN": ""}
    assert "TOKEN stays empty" in spec.warnings[0]


def test_an_empty_value_still_receives_the_stacks_own_variable() -> None:
    assert stack('environment: {OWN: ""}').services["web"].environment == {"OWN": "mine"}


def sent(value: str) -> str:
    written = json.dumps(value.replace("$", "$$"))
    return stack(f"environment: {{A: {written}}}").services["web"].environment["A"]


@pytest.mark.parametrize("rest", [".Title}}", " name }}", "open", "}}", "#each x}}", " $a.b }}"])
def test_braces_on_which_swarm_would_fail_reach_the_service_as_text(rest: str) -> None:
    assert sent("Hi {{" + rest) == 'Hi {{"{{"}}' + rest


@pytest.mark.parametrize(
    "value",
    [
        "{{.Node.Hostname}}-{{- .Task.Slot }}",
        '{{ index .Service.Labels "com.docker.stack.namespace" }}_app',
        '{{if eq .Task.Slot "1"}}first{{else}}other{{end}}',
        "{{with .Node}}{{.ID}}{{end}}",
        "{{range $k, $v := .Service.Labels}}{{$k}}{{end}}",
        '{{"{{"}}.Title}} {{`{{.Title}}`}} {{/* a note */}}',
    ],
)
def test_swarms_own_templates_stay(value: str) -> None:
    assert sent(value) == value


def test_an_empty_entrypoint_clears_that_of_the_image() -> None:
    web = stack("entrypoint: [], command: [serve]").services["web"]
    assert (web.entrypoint, web.command) == (("",), ("serve",))
    assert "write command" in stack("entrypoint: []").warnings[0]


def test_a_port_stays_beside_its_twin_of_a_different_protocol() -> None:
    spec = stack('ports: ["443:443", "443:443/udp"]', "user: me")
    assert [port.protocol for port in spec.services["web"].ports] == ["tcp", "udp"]
    assert spec.warnings == ()


@pytest.mark.parametrize(
    ("keys", "advice"),
    [
        ("profiles: [tools]", "remove the whole service"),
        ('ports: !override ["81:80"]', "change the earlier file"),
        ('volumes: ["./Caddyfile:/c"]', "this path is on your computer"),
        ('volumes: ["./conf.d:/d"]', "this path is on your computer"),
        ("volumes: [{type: bind, target: /d}]", "has no source"),
    ],
)
def test_advice_leads_to_what_the_file_meant(keys: str, advice: str) -> None:
    with pytest.raises(ComposeError, match=advice):
        stack(keys)
