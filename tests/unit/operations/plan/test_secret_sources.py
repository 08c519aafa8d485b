"""From each source of a secret, through the program and the provider, to the state and the plan."""

import json
import re
from dataclasses import dataclass
from itertools import pairwise
from unittest import mock

import pytest
from google.protobuf.json_format import MessageToDict
from pulumi.runtime.mocks import MockMonitor

from cloudlet.operations.plan import comparison, events, markdown, preview, resource_changes
from cloudlet.operations.plan.text import as_json, as_text
from cloudlet.program.stack_files import read_stacks
from cloudlet.pulumi_run.events import parse
from components import config
from components.base import typed_passwords
from components.compose import secret_marks
from components.compose.model import SecretPlaces
from components.config import plain_variables
from components.dynamic.props import PREVIEW
from components.phone import Phone
from components.project.plan_data import SERVICE_PLAN
from components.run import begin_run
from components.services.readiness.convergence import Progress
from components.services.readiness.explanation import explain
from components.stack import Stack, StackArgs
from components.stacks.rollouts.rollout import RolloutProvider
from components.stacks.rollouts.rollout_plan import describe
from components.swarm import Member, Swarm, SwarmArgs
from tests.support.config_samples import changed, handed
from tests.support.phone_samples import SETTINGS, phone_args
from tests.support.recorder import run
from tests.unit.operations.plan.test_service_changes import forms, plan_of, step

ENCRYPTED = ("secrets", "stackSecrets", "variables")
SOURCES = {
    "file": (*ENCRYPTED, "env_file", "secret file"),
    "compose": (*ENCRYPTED, ".env", "env_file", "secret file"),
}
# Each kind of field that the state encrypts. % stands for any text, @ for a word, # for a number.
FIELDS = """
    environment: ["V=%", "URL=db://host/%?a=b", ANY, "K_@=1"]
    ulimits: {nofile: "#"}
    entrypoint: [sh, "-x%"]
    command: "serve % now"
    healthcheck: {test: "probe %", retries: "#", interval: 1s}
    stop_grace_period: "#ms"
    labels: ["note=%"]
    hostname: "@"
    user: "@:staff"
    working_dir: "/@"
    cap_add: ["@"]
    sysctls: {kernel.domainname: "%"}
    dns_search: "@.example"
    extra_hosts: ["@:192.0.2.1"]
    volumes:
      - {type: bind, source: "/@", target: /in, read_only: true, bind: {create_host_path: false}}
      - share:/share
      - {type: tmpfs, target: /t, tmpfs: {size: "#"}}
    networks: {default: {aliases: ["@"], driver_opts: {a: "%"}}}
    logging: {driver: local, options: {tag: "%"}}
    configs: [page]
    deploy:
      labels: {note: "%"}
      resources: {limits: {memory: "#M", pids: "#"}}
      update_config: {parallelism: "#"}
      restart_policy: {max_attempts: "#"}
volumes: {share: {driver_opts: {type: cifs, device: //nas/a, o: "x=%"}, labels: {a: "%"}}}
networks: {default: {labels: {a: "%"}}}
configs: {page: {content: "a %", labels: {a: "%"}}}
"""
# Each kind of field that becomes a public name or number.
PUBLIC_FIELDS = """
    ports: ["#:80"]
    labels: ["a.@=1"]
    sysctls: ["net.@=1"]
    volumes: ["data:/data", "/srv/@:/srv", MORE]
    configs: [page]
    deploy:
      labels: ["b.@=1"]
      placement:
        constraints: ["node.labels.room != @"]
        preferences: [{spread: "node.labels.@"}]
        max_replicas_per_node: "#"
  worker: {image: "@/worker:1", deploy: {replicas: "#"}}
volumes: {data: {name: "v-@", labels: ["c.@=1"]}}
networks: {default: {name: "n-@"}}
configs: {page: {name: "c-@", content: a}}
"""
FOLDERS = '"./@-new:/new", "./@:/files:ro", "./@.conf:/a.conf:ro"'
NUMBERS = {"a": "47113", "b": "47117"}


@dataclass
class Deployment:
    rollout: dict  # as the provider gets it
    public: str  # the messages, and all inputs that Pulumi would not encrypt
    creation: comparison.Creation


def stacks_of(root, kind, lines, *, encrypted=None, plain=None, source="variables", image="web:1"):
    begin_run()
    (root / "shop.yml").write_text(f"services:\n  web:\n    image: {image}\n    {lines.strip()}")
    stack, encrypted = {kind: "shop.yml", "variables": {**(plain or {})}}, encrypted or {}
    written = {"variables": stack["variables"] | {key: {"secure": "v1:x"} for key in encrypted}}
    file = {"config": {"cloudlet:stacks": {"shop": written}}}
    (root / "Pulumi.dev.yaml").write_text(json.dumps(file))
    place = {"variables": "stacks/shop/variables", "stackSecrets": "stackSecrets/shop"}
    secrets = {f"{place.get(source, source)}/{key}": it for key, it in encrypted.items()}
    values = handed(changed({"stacks": {"shop": stack}, **secrets}))
    lab = config.load(values, root=root, encrypted={*values})
    return lab, read_stacks(lab, root)


def deploy(root, kind, lines, **more):
    lab, found = stacks_of(root, kind, lines, **more)
    spec = found.specs["shop"]

    def program():
        members = {"one": Member(phone=Phone("one", phone_args("one")), role="manager")}
        swarm = Swarm("swarm", SwarmArgs(members=members, settings=SETTINGS))
        Stack("shop", StackArgs(spec=spec, swarm=swarm, secret_values=lab.secret_values))

    # Pulumi's mocks would make a whole input secret if any part of it is.
    spy = {"autospec": True, "side_effect": MockMonitor.RegisterResource}
    with mock.patch.object(MockMonitor, "RegisterResource", **spy) as register:
        recorded = run(program)[0]
    rollout = recorded.one("shop-web-rollout").inputs
    sent = [events._plain(MessageToDict(it.args[1].object)) for it in register.call_args_list]
    public = json.dumps([sent, found.warnings, spec.notes])
    steps = [step("cloudlet:index:Stack", "shop", "create", {}, {})]
    parent, opened = steps[0]["resourcePreEvent"]["metadata"]["urn"], {}
    for call, inputs in zip(register.call_args_list, sent, strict=True):
        made = call.args[1]
        if made.type.endswith((":Rollout", ":Network", ":Volumes")):
            own = recorded.one(made.name).inputs
            if "legend" in own:
                inputs[SERVICE_PLAN] = describe({}, own)
            steps.append(step(made.type, made.name, "create", {}, inputs, parent))
            opened[steps[-1]["resourcePreEvent"]["metadata"]["urn"]] = own
    said = [*found.warnings, *spec.notes]
    steps += ({"diagnosticEvent": {"severity": "warning", "message": it}} for it in said)
    creation = comparison.Creation([*map(parse, steps)], opened, "\n".join(said))
    return Deployment(rollout | {"spec_digest": rollout["file_digest"]}, public, creation)


def assert_hidden(old, new, *more):
    plan = preview.from_events("dev", [*comparison.events(old.creation, new.creation)])
    whole = (as_text(plan, width=1000), markdown.as_markdown(plan), as_json(plan))
    for shown in (*whole, new.creation.printed, *forms(old.rollout, new.rollout), *more):
        assert not re.findall(r"(?i).{0,90}(?:sesame|\b47\.?11[37]).{0,30}", shown)
    return plan


def planted(root, kind, source, word, odd="", fields=FIELDS):
    number = NUMBERS.get(word[6:7], "47113")
    text = f"{word}{odd}{word}"
    for name in (".env", "a.env"):
        (root / name).write_text(f"ANY={text}\nWORD={word}\nN={number}\n")
    (root / "a.txt").write_text(f"{text}\n")
    if source != ".env":
        (root / ".env").unlink()
    lines = {
        "nowhere": "",
        "env_file": "env_file: a.env",
        "secret file": "secrets: [a]\nsecrets: {a: {file: a.txt}}",
    }.get(source, fields.replace("#", "${N}").replace("%", "${ANY}").replace("@", "${WORD}"))
    encrypted = {"ANY": text, "WORD": word, "N": number} if source in ENCRYPTED else {}
    return deploy(root, kind, lines, encrypted=encrypted, source=source)


def changes(old, new):
    return {it.key: (it.old, it.new) for it in plan_of(old.rollout, new.rollout).items[1].changes}


each_source = pytest.mark.parametrize(
    ("kind", "source"), [(kind, it) for kind in SOURCES for it in SOURCES[kind]]
)


ODD_TEXTS = (" ", "{{", "''", "\\", "/@:", "=", "é", "")


@each_source
@pytest.mark.integration
@pytest.mark.parametrize("odd", ODD_TEXTS)
def test_a_secret_with_special_characters_never_shows(tmp_path, kind, source, odd):
    old, new = (planted(tmp_path, kind, source, f"sesame{it}", odd) for it in "ab")
    assert assert_hidden(old, new, new.public).items


@each_source
@pytest.mark.integration
def test_a_secret_that_is_added_rotated_moved_and_removed_never_shows(tmp_path, kind, source):
    first, second = "sesamea1", "sesameb2"
    other = SOURCES[kind][SOURCES[kind].index(source) - 1]
    life = [("nowhere", ""), (source, first), (source, second), (other, second), ("nowhere", "")]
    deployed = [planted(tmp_path, kind, *it) for it in life]
    for old, new in pairwise(deployed):
        assert_hidden(old, new, new.public)
    rotated = [it for it in changes(*deployed[1:3]).values() if None not in it]
    assert rotated
    assert all("[new secret]" in new or "(new content)" in new for _, new in rotated)
    if source in ("env_file", "secret file"):
        return  # These are never interpolated.
    for word in (first, second):
        (tmp_path / word).mkdir(exist_ok=True)
        for file in (f"{word}/a", f"{word}/b", f"{word}.conf"):
            (tmp_path / file).write_text("a")
    fields = PUBLIC_FIELDS.replace("MORE", FOLDERS if kind == "compose" else "")
    deployed = [planted(tmp_path, kind, *it, fields=fields) for it in life]
    plans = [assert_hidden(old, new) for old, new in pairwise(deployed)]
    changed_keys = {it.key for item in plans[1].items for it in item.changes}
    assert changed_keys >= {"ports", "replicas", "constraints", "networks", "labels.[secret]"}
    warning = "".join(it for it in plans[1].warnings if "becomes a public name" in it)
    for key in ("volumes.data.name", "networks.default.name", "web.labels[0]", "web.ports[0]"):
        assert (key in warning) == (source in ENCRYPTED)


@each_source
@pytest.mark.integration
def test_a_typed_password_that_moves_into_a_secret_is_not_shown(tmp_path, kind, source):
    old = deploy(tmp_path, kind, "environment: {OTHER: sesamesesame}")
    new = planted(tmp_path, kind, source, "sesame")
    assert changes(old, new)["environment.OTHER"] == ("[secret]", None)
    assert not [it for it in (old.public, *forms(old.rollout, new.rollout)) if "sesame" in it]


def test_a_secret_with_braces_is_found_where_somebody_has_typed_it(tmp_path):
    old, new = (
        deploy(tmp_path, "compose", it, encrypted={"PW": "sesame{{x"}, source="secrets")
        for it in ("", "environment: {A: 'at sesame{{x'}")
    )
    assert changes(old, new)["environment.A"] == (None, "[secret]")


@pytest.mark.parametrize("kind", SOURCES)
def test_each_line_of_an_env_file_has_one_mark(tmp_path, kind):
    (tmp_path / "a.env").write_text("".join(f"V{it}={'x' * it}{{{{\n" for it in range(20)))
    with mock.patch.object(secret_marks, "SecretMark", wraps=secret_marks.SecretMark) as mark:
        made = deploy(tmp_path, kind, "env_file: a.env")
    assert len({str(it) for it in mark.call_args_list}) == 20
    assert len(made.rollout["legend"]["secret_paths"]) == 20


def test_a_word_that_yaml_reads_as_a_number_stays_plain_beside_an_encrypted_variable(tmp_path):
    written = "{FLAG: yes, AT: 12:30, PW: {secure: x}, STALE: 1}"
    file = tmp_path / "Pulumi.dev.yaml"
    file.write_text(f"config:\n  cloudlet:stacks:\n    shop:\n      variables: {written}")
    stack = mock.Mock(variables={"FLAG": "yes", "AT": "12:30", "PW": "x", "STALE": "b", "NEW": ""})
    assert plain_variables.find({"shop": stack}, tmp_path, "dev") == {"shop": {"FLAG", "AT"}}


def test_a_secret_port_hides_nothing_in_a_different_stack(tmp_path):
    made = deploy(tmp_path, "file", "ports: ['$N:80']", encrypted={"N": "8080"})
    stack = step("cloudlet:index:Stack", "wiki", "create", {}, {})
    rollout = deploy(tmp_path, "file", "environment: {URL: 'http://host:8080'}").rollout
    kind = "pulumi-python:dynamic/cloudlet:Rollout", "wiki-web-rollout", "create"
    inputs = rollout | {SERVICE_PLAN: describe({}, rollout)}
    web = step(*kind, {}, inputs, stack["resourcePreEvent"]["metadata"]["urn"])
    shown = as_json(preview.from_events("dev", [*made.creation.events, parse(stack), parse(web)]))
    assert re.findall(".....8080", shown) == ["host:8080"]


def test_if_either_side_is_secret_both_are_hidden(tmp_path):
    lines = "environment: {A: '@'}\n    command: run -n 2 @"
    typed = deploy(tmp_path, "file", lines.replace("@", "hunter2"))
    secret = deploy(tmp_path, "file", lines.replace("@", "${PW}"), encrypted={"PW": "other"})
    expected = {
        "command": ("run -n 2 [secret]", "run -n 2 [new secret]"),
        "environment.A": ("[secret]", "[new secret]"),
    }
    assert changes(typed, secret) == changes(secret, typed) == expected


def test_the_words_beside_a_rotated_secret_stay_readable(tmp_path):
    old, new = (
        deploy(tmp_path, "file", f"command: run -n {it} $PW", encrypted={"PW": f"sesame{it}"})
        for it in "12"
    )
    assert changes(old, new) == {"command": ("run -n 1 [secret]", "run -n 2 [secret]")}


def test_only_the_places_of_a_secret_are_hidden(tmp_path):
    (tmp_path / ".env").write_text("DEBUG=0\nUNUSED=1\n")
    lines = "environment: {D: $DEBUG, E: $PW, WORKERS: $N}\n    command: sleep ${N}0"
    old, new = (
        deploy(tmp_path, "compose", lines, encrypted={"PW": "2"}, plain={"N": it})
        for it in ("10", "20")
    )
    assert changes(old, new) == {
        "command": ("sleep 100", "sleep 200"),
        "environment.WORKERS": ("10", "20"),
    }


@pytest.mark.integration
def test_a_tag_is_hidden_for_an_encrypted_variable_but_not_for_an_env_file(tmp_path):
    (tmp_path / ".env").write_text("TAG=3.1\n")
    old, new = (
        deploy(tmp_path, "compose", "", image="web:$TAG", encrypted={"TAG": f"sesame{it}"})
        for it in "12"
    )
    assert changes(old, new) == {"image": ("[secret]", "[new secret]")}
    assert "sesame" not in "".join(forms(old.rollout, new.rollout))
    old, new = (deploy(tmp_path, "compose", "", image=it) for it in ("web:1", "web:$TAG"))
    assert changes(old, new) == {"image": ("web:1", "web:3.1")}


def test_a_short_secret_number_hides_no_other_number_or_name(tmp_path):
    (tmp_path / ".env").write_text("DEBUG=0\nTAG=10\n")
    lines = "environment: [AUTH0=$DEBUG]\n    oom_score_adj: $DEBUG\n    ports: ['8000:80']"
    new = deploy(tmp_path, "compose", lines, image="web:$TAG")
    found = changes(deploy(tmp_path, "compose", ""), new)
    assert found["image"] == ("web:1", "web:10")
    assert found["ports"][1].startswith("8000:80")
    assert found["environment.AUTH0"] == (None, "[secret]")
    assert "public name" not in new.public


def test_a_note_names_the_variable_of_a_mounted_folder(tmp_path):
    (tmp_path / ".env").write_text("DATA=./data\n")
    said = deploy(tmp_path, "compose", "volumes: ['${DATA}:/data']").creation.printed
    assert "${DATA} is [secret]" in said


@pytest.mark.parametrize(("name", "warns"), [("DATA", False), ("API_TOKEN", True)])
def test_of_an_env_file_only_a_password_in_a_public_place_gets_a_warning(tmp_path, name, warns):
    (tmp_path / ".env").write_text(f"PORT=8080\n{name}=./data\n")
    lines = f"volumes: ['${name}:/data']\n    ports: ['$PORT:80']"
    said = deploy(tmp_path, "compose", lines).creation.printed
    assert ("services.web.volumes[0]: a secret becomes a public name" in said) == warns
    assert "services.web.ports" not in said


def test_a_secret_port_is_hidden_in_the_route_of_a_hostname(tmp_path):
    made = deploy(tmp_path, "file", "ports: ['80:$N']", encrypted={"N": "47113"})
    routes = {"routes": {"shop": "shop_web:47113"}}
    site = step("pulumi-python:dynamic/cloudlet:ProxySite", "one", "create", {}, routes)
    assert "shop_web:[secret]" in as_json(
        preview.from_events("dev", [*made.creation.events, parse(site)])
    )


def test_hiding_names_and_numbers_restarts_nothing(tmp_path):
    fields = PUBLIC_FIELDS.replace("MORE", "")
    with mock.patch("components.compose.secret_places.find", return_value=SecretPlaces()):
        olds = planted(tmp_path, "compose", ".env", "sesame", fields=fields).rollout
    news = planted(tmp_path, "compose", ".env", "sesame", fields=fields).rollout
    assert {key for key in news if news[key] != olds[key]} == {"legend", "claims"}
    news |= {PREVIEW: True}
    assert (
        not RolloutProvider().diff("id", olds, RolloutProvider().check(olds, news).inputs).changes
    )


def test_a_missing_env_file_shows_as_an_empty_value(tmp_path):
    new = deploy(tmp_path, "compose", "environment: {A: $A}")
    (tmp_path / ".env").write_text("A=sesame\n")
    old = deploy(tmp_path, "compose", "environment: {A: $A}")
    assert changes(old, new) == {"environment.A": ("[secret]", "")}


def test_an_upgrade_names_the_secrets_that_were_plain_and_changes_nothing(tmp_path, capsys):
    (tmp_path / "a.env").write_text("B=sesame\n")
    lines = "environment: {A: $PW, C: $PORTAINER_ADMIN_PASSWORD, D: d}\n    env_file: a.env"
    news = deploy(tmp_path, "file", lines, encrypted={"PW": "sesame-too"}).rollout
    legend = {key: it for key, it in news["legend"].items() if key != "traced"}
    olds = news | {"legend": legend | {"secret_paths": ["/TaskTemplate/ContainerSpec/Env/2"]}}
    stored = RolloutProvider().check(news, news).inputs
    assert "known_secrets" not in stored
    assert capsys.readouterr().out == ""
    checked = RolloutProvider().check(olds, news | {PREVIEW: True}).inputs
    assert "did not treat environment.A, environment.B as secret" in capsys.readouterr().out
    assert not RolloutProvider().diff("id", olds, checked).changes
    assert "sesame" not in "".join(forms(olds, deploy(tmp_path, "file", "").rollout))


def test_an_upgrade_from_the_first_release_names_them_too(tmp_path, capsys, monkeypatch):
    lines = "environment: {A: $PW, C: $PORTAINER_ADMIN_PASSWORD, D: d}"
    news = deploy(tmp_path, "file", lines, encrypted={"PW": "sesame"}).rollout
    env = {"A": "sesame", "C": {"ciphertext": "v1:x"}, "D": "d"}
    inputs = {"taskSpec": {"containerSpec": {"env": env}}}
    saved = [{"type": "docker:index/service:Service", "id": "s1", "inputs": inputs}]
    monkeypatch.setattr("components.dynamic.targeting.state", lambda: saved)
    RolloutProvider().check({"service_id": "s1", "spec_digest": news["file_digest"]}, news)
    assert "did not treat environment.A as secret" in capsys.readouterr().out


def test_the_log_of_a_failed_service_has_no_secret_of_its_env_file(tmp_path):
    (tmp_path / "a.env").write_text("A=sesame\nDEBUG=0\n")
    RolloutProvider().check({}, deploy(tmp_path, "file", "env_file: a.env").rollout)
    message = explain(
        "shop_web", Progress(desired=1, running=0, updating=False), ["0 logins with sesame"]
    )
    assert message.endswith("0 logins with [secret]")


@pytest.mark.parametrize(
    "text",
    [
        *("postgres://u:%@db/x", "https://h/?a=b&password=%&c=d", "run --password % -v"),
        *("DB_PASS=%", "SECRET_KEY=%", "MYSQL_PWD=%", "--api-key=%", "DSN=host=a password=% b=c"),
        *("A=http://h:80/@me", "COMPASS=north", "PASSWORD_FILE=/a", "run --no-password -v"),
    ],
)
def test_the_usual_forms_of_a_typed_password_are_masked_and_nothing_else(text):
    assert typed_passwords.masked(text.replace("%", "ab/c@d")) == text.replace("%", "[secret]")


def test_typed_passwords_are_masked_in_words_and_labels(tmp_path):
    lines = "command: run --password @ -v\n    labels: {a.token: @, b: 'db://u:@%h'}"
    old, new = (
        deploy(tmp_path, "file", lines.replace("@", f"sesame{it}").replace("%", "@")) for it in "12"
    )
    assert changes(old, new)["command"][1] == "run --password [new secret] -v"
    assert "sesame" not in "".join([new.public, *forms(old.rollout, new.rollout)])


def test_own_resources_get_the_same_masks():
    def inputs(it):
        return {
            "env": {"DB_PASSWORD": it, "URL": f"postgres://u:{it}@h", "N": it[-1]},
            "args": ["--password", it],
            "labels": [{"label": "token", "value": it}],
        }

    old, new = inputs("sesame1") | {"a": {"b": "sesame"}}, inputs("sesame2") | {"a": "[secret]"}
    found = {it.key: (it.old, it.new) for it in resource_changes.between(old, new)}
    assert "sesame" not in str(found)
    assert found["env.N"] == ("1", "2")
    assert found["env.DB_PASSWORD"] == ("[secret]", "[new secret]")


@pytest.mark.parametrize("data", ["[secret]", ["v1", "[secret]"]])
def test_an_own_resources_changed_secret_is_named_although_both_sides_are_hidden(data):
    hidden = {"data": data, "token": "[secret]", "name": "same"}
    (change,) = resource_changes.between(hidden, hidden, changed={"data", "name"})
    assert (change.key, change.old) == ("data", "[secret]")
    assert change.new != change.old


@pytest.mark.parametrize(
    ("path", "key"),
    [
        ("spec.args[1]", "spec.args"),
        ("spec.args[1].value", "spec.args"),
        ('spec["tls.key"]', "spec.tls.key"),
        ('spec["a.b"][0]', "spec.a.b"),
        ('["c.d"]', "c.d"),
        ("spec.data.password", "spec.data"),
        ('spec.data["tls.key"]', "spec.data"),
        ('spec["a[0]"]', "spec.a[0]"),
        (r'spec["a\"b"]', 'spec.a"b'),
    ],
)
def test_a_changed_secret_is_named_however_pulumi_writes_its_path(path, key):
    spec = {"args": ["v1", "[secret]"], "tls.key": "[secret]", "a.b": ["[secret]"]}
    spec |= dict.fromkeys(("data", "dat", "tls", "a[0]", 'a"b'), "[secret]")
    hidden = {"spec": spec, "c.d": "[secret]"}
    changes = resource_changes.between(hidden, hidden, changed={"spec", path})
    assert [change.key for change in changes] == [key]


@pytest.mark.parametrize(
    ("path", "key"),
    [("m.a[0]", "m.a"), ('m["a.0"]', "m.a.0"), ("m.b.c", "m.b"), ('m["b.c"]', "m.b.c")],
)
def test_a_changed_secret_is_not_taken_for_a_sibling_whose_name_looks_like_its_path(path, key):
    hidden = {"a": ["[secret]"], "a.0": "[secret]", "b": "[secret]", "b.c": "[secret]"}
    changes = resource_changes.between({"m": hidden}, {"m": hidden}, changed={path})
    assert [change.key for change in changes] == [key]


def test_a_changed_input_is_shown_beside_a_sibling_whose_name_looks_like_its_path():
    old, new = ({"a": {"b": value}, "a.b": "same"} for value in ("1", "2"))
    (change,) = resource_changes.between(old, new)
    assert (change.key, change.old, change.new) == ("a.b", "1", "2")


@pytest.mark.parametrize("name", ["tls.key", "tls[0]"])
@pytest.mark.parametrize("form", [["{}"], ['["{}"]'], ["{}", '["{}"]']])
def test_a_changed_secret_is_named_whether_pulumi_lists_its_plain_name_or_its_path(name, form):
    hidden = {"tls": "[secret]", name: "[secret]"}
    changes = resource_changes.between(hidden, hidden, [entry.format(name) for entry in form])
    assert [change.key for change in changes] == [name]
