"""What holds for every compose file: nothing leaks, nothing is read behind one's back."""

from __future__ import annotations

from collections.abc import Mapping

import pytest

from components.base.user_files import decoded
from components.compose import (
    ComposeError,
    ComposeFile,
    Origin,
    StackSpec,
    load,
    load_files,
)
from tests.support.compose_goldens import MISTAKES, lines, mistakes

SECRET = "x:9/%$ hunter2"

# Each place takes a value that fits nowhere, so that nearly all of them complain.
BAD_EVERYWHERE = """
services:
  web:
    image: ${S} ${S}
    command: "'${S}"
    dns: [$S]
    extra_hosts: ["${S}"]
    environment: ["${S}", "=${S}"]
    env_file: ${S}
    labels: ["=${S}"]
    stop_grace_period: ${S}
    read_only: ${S}
    restart: ${S}
    depends_on: ["${S}"]
    healthcheck: {test: ["${S}"], interval: "${S}", retries: "${S}", disable: "${S}"}
    logging: {driver: ["${S}"]}
    networks: ["${S}"]
    ports: ["${S}", {target: "${S}", published: "${S}", mode: "${S}"}]
    secrets: ["${S}", {source: tls, mode: "${S}"}]
    configs: ["${S}"]
    volumes: ["${S}", {type: "${S}", target: /s}, {type: tmpfs, target: /t, tmpfs: {size: "${S}"}}]
    deploy:
      mode: ${S}
      replicas: ${S}
      endpoint_mode: ${S}
      update_config: {order: "${S}", max_failure_ratio: "${S}", delay: "${S}"}
      restart_policy: {condition: "${S}"}
      resources: {limits: {cpus: "${S}", memory: "${S}"}}
      placement: {constraints: ["${S}"], preferences: ["${S}"]}
networks:
  front: {external: "${S}", ipam: {config: [{subnet: "${S}"}]}}
volumes:
  data: {external: "${S}"}
secrets:
  tls: {environment: "${S}"}
  key: {file: "${S}"}
  name: {name: "${S}", environment: S}
"""


def stack(
    text: str, variables: Mapping[str, str] | None = None, files: Mapping[str, bytes] | None = None
) -> StackSpec:
    def read(name: str) -> bytes:
        try:
            return (files or {})[name]
        except KeyError:
            raise FileNotFoundError(2, "No such file or directory", name) from None

    return load(text, source="shop.yml", stack="shop", variables=variables or {}, read=read)


def test_no_problem_repeats_the_value_of_a_variable() -> None:
    with pytest.raises(ComposeError) as caught:
        stack(BAD_EVERYWHERE, {"S": SECRET})
    assert len(caught.value.problems) > 35
    assert "hunter2" not in str(caught.value)
    assert "${S}" in str(caught.value), "what the file says may be shown"
    assert caught.value.__cause__ is None


ORIGINS = {
    "PLAIN": Origin(key="stacks.shop.variables.PLAIN", plain=True),
    "S": Origin(key="secrets.S"),
}


def told(service: str, **values: str) -> str:
    """The only mistake of a service with these variables."""
    file = ComposeFile(source="shop.yml", text=f"services: {{web: {{image: shop, {service}}}}}")
    with pytest.raises(ComposeError) as caught:
        load_files([file], stack="shop", variables=values, read=lambda _: b"", origins=ORIGINS)
    (line,) = caught.value.problems
    return line.removeprefix("shop.yml: services.web.")


def test_a_wrong_value_of_a_variable_is_reported_with_the_key_that_has_it() -> None:
    replicas, plain = 'deploy: {replicas: "${PLAIN:-1}"}', "stacks.shop.variables.PLAIN"
    assert told(replicas, PLAIN="two") == (
        f'deploy.replicas: "two" from {plain} is not a whole number; write one, such as 1'
    )
    assert told('command: "a ${PLAIN}"', PLAIN="'") == (
        "command: has a quote left open; close it, or write the words as a list (the value comes "
        f"from {plain})"
    )


def test_a_wrong_value_with_a_secret_is_reported_with_its_keys_only() -> None:
    assert told('read_only: "${PLAIN}${S:-}"', PLAIN="on", S="hunter2") == (
        'read_only: "${PLAIN}${S:-}" from stacks.shop.variables.PLAIN and secrets.S is neither '
        "true nor false; write true or false"
    )
    file = ComposeFile(source="shop.yml", text=BAD_EVERYWHERE)
    with pytest.raises(ComposeError) as caught:
        load_files(
            [file], stack="shop", variables={"S": SECRET}, read=lambda _: b"", origins=ORIGINS
        )
    assert '"${S}" from secrets.S' in str(caught.value)
    assert "hunter2" not in str(caught.value)


def test_a_default_that_is_wrong_is_reported_as_the_file_has_it() -> None:
    assert told('read_only: "${PLAIN:-maybe}"', PLAIN="").startswith(
        'read_only: "${PLAIN:-maybe}" is neither true nor false'
    )


def test_no_problem_repeats_a_line_of_an_env_file() -> None:
    text = "services: {web: {image: shop, env_file: my.env}}"
    with pytest.raises(ComposeError) as caught:
        stack(text, files={"my.env": b"hunter2 is no name\n=hunter2\n"})
    assert len(caught.value.problems) == 2
    assert "hunter2" not in str(caught.value)


def test_secrets_are_not_in_the_representation_of_a_stack() -> None:
    text = (
        "services: {web: {image: shop, environment: {P: '${P}'}}}\nsecrets: {a: {environment: P}}"
    )
    spec = stack(text, {"P": "hunter2"})
    assert spec.services["web"].environment == {"P": "hunter2"}
    assert spec.secrets["a"].data == b"hunter2"
    assert "hunter2" not in repr(spec)


def test_every_line_names_the_file_and_is_one_line() -> None:
    for path in MISTAKES.glob("*.yml"):
        for mistake in mistakes(path):
            told = lines(mistake)
            assert told
            for line in told:
                assert line.startswith(("shop.yml: ", "second.yml: "))
                assert line.isprintable()


def test_the_environment_of_the_process_plays_no_part(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("TAG", "from the process")
    with pytest.raises(ComposeError, match="variable TAG is not defined"):
        stack("services: {web: {image: 'shop:${TAG}'}}")


@pytest.mark.parametrize("folder", ["${PWD}", "$HOME", "$PWD/sub"])
def test_a_folder_of_this_machine_is_not_bound_on_a_phone(folder: str) -> None:
    with pytest.raises(ComposeError, match="this path is on your computer, not on the phones"):
        stack(f"services: {{web: {{image: shop, volumes: ['{folder}/data:/data']}}}}")


def test_a_file_may_be_named_by_the_shells_own_folder() -> None:
    text = "services: {web: {image: shop}}\nsecrets: {key: {file: '${PWD}/store.p12'}}"
    assert stack(text, files={"./store.p12": b"key"}).secrets["key"].data == b"key"


@pytest.mark.parametrize(("network", "joined"), [("front", "networks: [front]"), ("default", "")])
def test_a_bridge_network_is_refused_if_a_service_uses_it(network: str, joined: str) -> None:
    text = "services: {{web: {{image: shop, {}}}}}\nnetworks: {{{}: {{driver: bridge}}}}"
    with pytest.raises(ComposeError) as caught:
        stack(text.format(joined, network))
    assert caught.value.problems == (
        f"shop.yml: networks.{network}.driver: Swarm's services cannot use a bridge network, "
        "because it is on one phone only; remove this line",
    )
    stack(text.format("", "unused"))


def test_a_mount_with_an_option_that_docker_ignores_is_a_mount() -> None:
    spec = stack("services: {web: {image: shop, volumes: ['/a:/b:U']}}")
    assert [mount.read_only for mount in spec.services["web"].mounts] == [False]
    assert "Docker ignores the part after the second colon" in spec.warnings[0]


@pytest.mark.parametrize(
    ("labels", "place"),
    [
        ('{shelf: top, cloudlet.one-task: "true"}', "labels.cloudlet.one-task"),
        ("[shelf=top, cloudlet.leaves-volume=yes]", "labels[1]"),
    ],
)
def test_a_label_for_cloudlet_in_the_wrong_place_is_reported_with_the_right_one(
    labels: str, place: str
) -> None:
    wrong = f"services: {{web: {{image: shop, labels: {labels}}}}}"
    assert stack(wrong).warnings == (
        f"shop.yml: services.web.{place}: cloudlet reads this label only from the service; move it "
        "to deploy.labels",
    )
    right = f"services: {{web: {{image: shop, deploy: {{labels: {labels}}}}}}}"
    both = f"services: {{web: {{image: shop, labels: {labels}, deploy: {{labels: {labels}}}}}}}"
    assert (*stack(right).warnings, *stack(both).warnings) == ()


@pytest.mark.parametrize(
    "needed",
    ["[own, other]", "{own: {condition: service_healthy}, other: {condition: service_started}}"],
)
def test_a_variable_may_name_a_service_that_replaces_one_of_the_file(needed: str) -> None:
    text = f"""
        services:
          own: {{image: postgres, x-cloudlet-replaced-by: "${{HOST:-}}"}}
          other: {{image: redis}}
          lab: {{image: postgres}}
          web: {{image: shop, depends_on: {needed}}}
    """
    assert stack(text).services["web"].depends_on == ("own", "other")
    for host, inside, outside in (("lab", ("lab", "other"), ()), ("else", ("other",), ("else",))):
        spec = stack(text, {"HOST": host})
        assert set(spec.services) == {"other", "lab", "web"}
        web = spec.services["web"]
        assert (web.depends_on, web.depends_on_outside) == (inside, outside)


def test_quotes_in_an_env_file_stay_and_are_reported() -> None:
    spec = stack(
        "services: {web: {image: shop, env_file: a.env}}",
        files={"a.env": b"A=\"x\"\nB='y'\nC=\"\nD=it's\n"},
    )
    assert spec.services["web"].environment == {"A": '"x"', "B": "'y'", "C": '"', "D": "it's"}
    assert spec.warnings == (
        'shop.yml: services.web.env_file: file "a.env": docker stack deploy keeps the '
        "quotes around the values of A, B; remove the quotes",
    )


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be"])
def test_a_file_is_text_in_each_encoding_that_docker_takes(encoding: str) -> None:
    text = "services: {web: {image: shop, hostname: café}}\n"
    marked = f"\ufeff{text}" if encoding in ("utf-16-le", "utf-16-be") else text
    assert decoded(marked.encode(encoding)) == text


def test_a_secret_file_may_hold_any_bytes() -> None:
    text = "services: {web: {image: shop}}\nsecrets: {key: {file: store.p12}}"
    assert stack(text, files={"store.p12": b"\x00\xff"}).secrets["key"].data == b"\x00\xff"


SET = "make secret SET"


def test_a_missing_variable_is_reported_with_the_command_that_sets_a_secret() -> None:
    text = "services: {web: {image: shop, user: '${WHO:?}'}}\nsecrets: {key: {environment: TLS}}"
    with pytest.raises(ComposeError) as caught:
        stack(text)
    who, key = caught.value.problems
    assert who.endswith(f", or run `{SET}=WHO STACK=<lab>` for a secret")
    assert key.endswith(f", or run `{SET}=TLS STACK=<lab>` for a secret")
    (warning,) = stack("services: {web: {image: shop, hostname: 'a${WHO}'}}").warnings
    assert warning.endswith(f", or run `{SET}=WHO STACK=<lab>` for a secret")


def test_a_secret_keeps_what_a_reader_of_text_returns() -> None:
    spec = load(
        "services: {web: {image: shop}}\nsecrets: {key: {file: a}}",
        source="shop.yml",
        stack="shop",
        variables={},
        read=lambda name: f"text of {name}",
    )
    assert spec.secrets["key"].data == b"text of a"


def test_a_file_that_aliases_blow_up_is_refused_quickly() -> None:
    lines = ["a0: &a0 [x, x, x, x, x, x, x, x, x, x]"]
    lines += [f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 10)}]" for n in range(1, 10)]
    with pytest.raises(ComposeError, match="more than 100000 values"):
        stack("\n".join(lines))


def test_a_file_nested_too_deeply_is_refused() -> None:
    with pytest.raises(ComposeError, match="nested more than 100 deep"):
        stack("a: " + "[" * 1500 + "]" * 1500)


def test_a_long_name_is_refused_quickly() -> None:
    with pytest.raises(ComposeError, match="Swarm refuses this name"):
        stack("services:\n  " + "w" * 1000 + ".: {image: shop}\n")


def test_fifty_services_load_in_a_blink() -> None:
    text = "services:\n" + "".join(
        f"  s{number}: {{image: shop, ports: ['{8000 + number}:80'], depends_on: [s0]}}\n"
        if number
        else "  s0: {image: shop}\n"
        for number in range(50)
    )
    assert len(stack(text).services) == 50
