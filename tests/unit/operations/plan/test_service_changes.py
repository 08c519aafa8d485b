"""From two versions of a compose file, through the provider, to the plan's text."""

import json
import re
from dataclasses import fields, is_dataclass, replace
from functools import cache

import pytest
from hypothesis import HealthCheck, Phase, given, settings
from hypothesis import strategies as st
from pulumi.output import Unknown

from cloudlet.operations.plan import markdown, preview, text
from cloudlet.operations.plan.model import Effect, ItemKind, ValueChange
from cloudlet.pulumi_run.events import parse
from components import compose
from components.compose.service_defaults import as_stopped
from components.project import run_options
from components.services.specs import spec_changes
from components.services.specs.docker_spec import ServiceReferences, service_spec
from components.services.specs.fingerprints import spec_parts
from components.stacks.rollouts.rollout import RolloutProvider
from components.stacks.rollouts.rollout_plan import in_words
from tests.support.service_edits import AROUND, KEYS, TEXT

each_key = pytest.mark.parametrize("key", KEYS)
quick = settings(
    max_examples=3,
    phases=[Phase.generate],
    derandomize=True,
    database=None,
    suppress_health_check=list(HealthCheck),
)
OLD_SECRET, NEW_SECRET = "qoldsesame", "qnewsesame"


@cache
def load(lines):
    if lines.startswith("group_add: "):
        # Only a file under `compose:` has this key.
        stack, groups = load(""), json.loads(lines.removeprefix("group_add: "))
        return replace(stack, services={"web": replace(stack.services["web"], group_add=groups)})
    image = "" if lines.startswith("image:") else "image: web:1"
    file = f"services:\n  web:\n    {image}\n    {lines}{AROUND}"
    return compose.load(file, source="shop.yml", stack="shop", variables={}, read=str.encode)


def written(key, value):
    if value is None:
        return key.replace("@", "ingress" if "ports" in key else "false")
    is_whole = re.search(r"[ \[]@(?:[,\]}]|$)", key) and not re.fullmatch(
        r"true|false|[\d.]+", value
    )
    return key.replace("@", json.dumps(value, ensure_ascii=False) if is_whole else value)


def inputs(lines, secrets=(), *, stopped=False):
    """The inputs of the service's rollout, as a provider gets them."""
    stack = as_stopped(load(lines)) if stopped else load(lines)
    service = stack.services["web"]
    around = ServiceReferences(
        stack="shop",
        networks={key: f"id-of-{key}" for key in stack.networks},
        secrets={key: ("id", f"shop_{key}-0123abcd") for key in stack.secrets},
        configs={key: ("id", f"shop_{key}-0123abcd") for key in stack.configs},
        conceal=str,
    )
    names = {key: network.name for key, network in stack.networks.items()}
    parts = spec_parts(service, [], secrets)
    props = {
        "service": "shop_web",
        "replicas": -1 if service.mode == "global" else service.started_replicas,
        "spec": service_spec(service, f"{service.image}@sha256:{'0' * 64}", [], around),
        "parts": parts,
        "legend": spec_changes.legend(service, around, names, secrets),
        **dict.fromkeys(("file_digest", "spec_digest"), digest(parts)),
    }
    return json.loads(json.dumps(props), parse_int=float)


def digest(parts):
    return f"{hash(json.dumps(parts)) % 16**16:016x}"


def step(type_, name, op, old, new, parent=""):
    sides = {"old": {"inputs": old, "outputs": old}, "new": {"inputs": new}}
    # As Pulumi, which writes whole numbers without a point, and has a text for an unknown value.
    sides = json.loads(re.sub(r"(?<=\d)\.0(?=[,}\]])", "", json.dumps(sides, default=str)))
    states = {key: side | {"custom": bool(parent), "parent": parent} for key, side in sides.items()}
    urn = f"urn:pulumi:school::cloudlet::{type_}::{name}"
    return {"resourcePreEvent": {"metadata": {"op": op, "urn": urn, "type": type_, **states}}}


def plan_of(olds, news, **more):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv(run_options.VARIABLE, json.dumps({"for_plan": True}))
        checked = RolloutProvider().check(olds, news).inputs
    stack = step("cloudlet:index:Stack", "shop", "same", {}, {})
    parent = stack["resourcePreEvent"]["metadata"]["urn"]
    rollout = "pulumi-python:dynamic/cloudlet:Rollout", "shop-web-rollout", "update"
    steps = [stack, step(*rollout, olds, checked, parent)]
    for noun, each in more.items():
        kind = f"pulumi-python:dynamic/cloudlet:{noun}"
        for at, it in enumerate(each):
            op, sides = ("update", it) if isinstance(it, tuple) else ("same", (it, it))
            steps.append(step(kind, str(at), op, *sides, parent))
    return preview.from_events("school", [*map(parse, steps)])


def service_of(old, new):
    (service,) = plan_of(inputs(old), inputs(new)).of_kind(ItemKind.SERVICE)
    return service


def forms(olds, news, plan=None):
    """The plan as text, JSON and Markdown, and the lines of Pulumi's own display."""
    plan = plan or plan_of(olds, news)
    return [
        text.as_text(plan, width=1000),
        json.dumps(json.loads(text.as_json(plan)), ensure_ascii=False).replace("\\\\", "\\"),
        markdown.as_markdown(plan),
        "\n".join(RolloutProvider().reasons(olds, news)),
    ]


def as_released(props):
    return {key: value for key, value in props.items() if key != "legend"}


@each_key
@quick
@given(data=st.data())
def test_each_form_has_both_values_of_a_changed_key(key, data):
    old, new = data.draw(st.lists(KEYS[key], min_size=2, max_size=2, unique=True))
    olds, news = inputs(written(key, old)), inputs(written(key, new))
    plan = plan_of(olds, news)
    changes, texts = plan.of_kind(ItemKind.SERVICE)[0].changes, forms(olds, news, plan)
    for value, side in ((old, "old"), (new, "new")):
        shown = [f"{it.key} {getattr(it, side)}" for it in changes if getattr(it, side)]
        assert value is None or any(value in it for it in shown)
        assert all(value is None or value in form for form in texts)


def test_the_keys_reach_every_field_of_a_service():
    def leaves(value, path):
        if is_dataclass(value):
            for field in fields(value):
                yield from leaves(getattr(value, field.name), f"{path}.{field.name}")
        elif isinstance(value, tuple) and any(map(is_dataclass, value)):
            for item in value:
                yield from leaves(item, path)
        else:
            yield path, repr(value)

    values = {}

    @settings(quick, max_examples=1)
    @given(st.data())
    def collect(data):
        for key, strategy in KEYS.items():
            for value in data.draw(st.lists(strategy, min_size=2, max_size=2, unique=True)):
                for path, leaf in leaves(load(written(key, value)).services["web"], ""):
                    values.setdefault(path, set()).add(leaf)

    collect()
    constant = {path[1:] for path, seen in values.items() if len(seen) == 1}
    of_cloudlet = {"guard_port", "pinned_volumes", "default_sysctls", "own_hosts", "as_written"}
    of_cloudlet |= {"pinned_folders"}
    # These steer `up`, and are no part of the service that runs. A build shows as a new image.
    of_up = {"depends_on_done", "depends_on_outside", "depends_on_started", "may_end", "as_compose"}
    of_up |= {"proxied_ports", "called_hostnames", "written_start_period", "depends_on_restart"}
    of_up |= {"has_no_network", "closed_ports", "has_written_order"}
    unset = {"healthcheck", "logging", "mounts", "ports", "secrets", "configs", "ulimits"}
    assert constant - of_cloudlet - of_up - unset == {
        *("name", "build", "secret_marks", "update.no_delay", "rollback.no_delay"),
        # The next test has the first two. The ports are a change of the phones.
        *("schedule", "stopped", "host_ports"),
    }


def test_pulumis_display_does_not_print_the_script_that_fills_a_folder():
    olds, news = (inputs(f"command: [sh, -c, {script}]") for script in ("old-text", "new-text"))
    assert "new-text" in in_words(olds, news)
    mount = {"Type": "volume", "Source": "shop_web", "Target": "/volume"}
    for props in (olds, news):
        props["spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"] = [mount]
    assert "-text" not in in_words(olds, news)


def test_the_plan_names_a_new_schedule_and_a_stop():
    daily, hourly = (f"x-cloudlet-schedule: '@{it}'" for it in ("daily", "hourly"))
    changes = service_of(daily, hourly).changes
    assert [(it.key, it.old, it.new) for it in changes] == [("schedule", "@daily", "@hourly")]
    running, stopped = (inputs("deploy: {mode: global}", stopped=it) for it in (False, True))
    (service,) = plan_of(running, stopped).of_kind(ItemKind.SERVICE)
    assert [(it.key, it.new) for it in service.changes] == [("stopped", "true")]
    assert service.effects == ("stop",)
    assert [in_words(running, stopped), in_words(stopped, running)] == ["stops", "starts again"]


@pytest.mark.parametrize("key", [key for key, it in KEYS.items() if it is TEXT or "image" in key])
@pytest.mark.parametrize("state", [dict, as_released])
@pytest.mark.parametrize("now", [f"x{NEW_SECRET}y", "plain"])
def test_no_form_has_a_secret_even_if_the_labs_file_no_longer_has_it(key, state, now):
    olds = state(inputs(written(key, f"x{OLD_SECRET}y"), [OLD_SECRET]))
    news = inputs(written(key, now), [NEW_SECRET])
    for form in forms(olds, news):
        assert "sesame" not in form
        assert "secret]" in form or (now in form and state is as_released)


@each_key
@settings(quick, max_examples=1)
@given(data=st.data())
def test_a_released_state_has_the_old_value_of_a_key_without_free_text(key, data):
    old, new = data.draw(st.lists(KEYS[key], min_size=2, max_size=2, unique=True))
    olds, news = inputs(written(key, old)), inputs(written(key, new))
    # That state has only the ids of networks, no dependencies, and no proof for free text.
    free = r"^(entrypoint|command|env|hostname|user|group|work|sysctls|logging)|labels:|CMD, @"
    released = plan_of(as_released(olds), news)
    if not re.search(rf"depends_on|networks: \[|driver_opts|/share|{free}", key):
        assert forms(as_released(olds), news, released) == forms(olds, news)
    assert released.items


def test_a_variable_beside_a_secret_has_both_values():
    lines = f"environment: {{COLOUR: @, URL: 'db://me:{OLD_SECRET}@db'}}"
    olds, news = (inputs(lines.replace("@", it, 1), [OLD_SECRET]) for it in ("red", "blue"))
    assert plan_of(olds, news).items[1].changes == (
        ValueChange("environment.COLOUR", "red", "blue"),
    )
    released = plan_of(as_released(olds), news).items[1].changes
    assert released == (ValueChange("environment.COLOUR", "[hidden]", "blue"),)


@pytest.mark.parametrize(
    ("variable", "old", "new"),
    [
        ("DB_PASSWORD=@", "[secret]", "[new secret]"),
        ("URL=amqp://me:@@mq/", "amqp://me:[secret]@mq/", "amqp://me:[new secret]@mq/"),
    ],
)
def test_a_password_that_is_not_encrypted_is_hidden_too(variable, old, new):
    lines = (f"environment: ['{variable.replace('@', it, 1)}']" for it in ("one", "two"))
    assert [(it.old, it.new) for it in service_of(*lines).changes] == [(old, new)]


def test_a_switch_with_the_name_of_a_password_is_shown():
    lines = (f"environment: {{ALLOW_EMPTY_PASSWORD: '{it}'}}" for it in ("no", "yes"))
    assert [(it.old, it.new) for it in service_of(*lines).changes] == [("no", "yes")]


@pytest.mark.parametrize(
    ("image", "name", "old", "new"),
    [
        (Unknown(), "web:2", "web:1", "web:2"),
        (Unknown(), "", "web:1@sha256:000000000000", "[known after up]"),
        (
            f"web:1@sha256:{'f' * 64}",
            "web:1",
            "web:1@sha256:000000000000",
            "web:1@sha256:" + "f" * 12,
        ),
    ],
)
def test_an_image_has_its_digest_only_if_the_tag_stays(image, name, old, new):
    olds, news = inputs("user: me"), inputs("user: me")
    news["spec"]["TaskTemplate"]["ContainerSpec"]["Image"] = image
    news |= {"file_digest": Unknown(), "parts": Unknown(), "image_name": name}
    (_, service) = plan_of(olds, news).items
    assert (service.changes, service.effects) == (
        (ValueChange("image", old, new),),
        (Effect.PAUSE,),
    )


@pytest.mark.parametrize(
    ("deploy", "edit", "effect"),
    [
        ("replicas: 1", "user: @", Effect.PAUSE),
        ("replicas: 2", "user: @", Effect.RESTART),
        ("replicas: 2", "ports: ['8@:80']", Effect.RESTART),
        ("replicas: 0", "user: @", None),
        ("replicas: 1, update_config: {order: start-first}", "user: @", Effect.RESTART),
        ("replicas: 3, update_config: {parallelism: 0}", "user: @", Effect.PAUSE),
        ("replicas: 3, update_config: {parallelism: 3}", "user: @", Effect.PAUSE),
        ("replicas: @", "", None),
        ("labels: {a: '@'}", "", None),
        ("update_config: {delay: @s}", "", None),
        ("placement: {constraints: [node.labels.a == @]}", "", Effect.MAY_MOVE),
    ],
)
def test_the_plan_says_whether_a_service_restarts_or_pauses(deploy, edit, effect):
    lines = f"deploy: {{{deploy}}}\n    {edit.replace('user: @', 'user: u@')}"
    service = service_of(lines.replace("@", "1"), lines.replace("@", "2"))
    assert service.effects == ((effect,) if effect else ())


def test_one_replica_that_may_start_first_restarts_without_a_pause():
    plan = plan_of(inputs("user: a"), inputs("user: b") | {"may_start_first": True})
    assert plan.of_kind(ItemKind.SERVICE)[0].effects == (Effect.RESTART,)


def test_the_plan_says_that_a_handover_runs_a_job_again():
    job = {"job": "replicated-job"}
    plan = plan_of(inputs("") | job, inputs("") | job | {"handover": {"pauses": True}})
    assert plan.of_kind(ItemKind.SERVICE)[0].effects == (Effect.RUN_AGAIN,)


def test_a_service_that_somebody_changed_by_hand_restarts():
    olds = inputs("user: me")
    plan = plan_of(olds | {"drift": "somebody changed it", "drifted_keys": ["user"]}, olds)
    assert plan.items[1].effects == (Effect.PAUSE,)


@pytest.mark.parametrize(
    ("role", "effect"), [("manager", Effect.PAUSE), ("worker", Effect.RESTART)]
)
def test_a_global_service_pauses_if_only_one_phone_may_run_it(role, effect):
    nodes = [{"name": it, "role": "manager" if it == "a" else "worker"} for it in "abc"]
    check = {"services": {"web": {"constraints": [f"node.role == {role}"]}}, "nodes": nodes}
    olds, news = (inputs(f"deploy: {{mode: global}}\n    user: {it}") for it in "ab")
    plan = plan_of(olds, news, Membership=nodes, Compatibility=[check])
    assert plan.of_kind(ItemKind.SERVICE)[0].effects == (effect,)


@pytest.mark.parametrize("kind", ["Secret", "Config"])
@pytest.mark.parametrize("had_one", [False, True])
def test_an_external_file_whose_name_only_up_learns_is_in_the_plan(kind, had_one):
    line = f"{kind.lower()}s: [one]"
    news = inputs(line) | {"file_digest": "other"}
    news["spec"]["TaskTemplate"]["ContainerSpec"][f"{kind}s"][0][f"{kind}Name"] = Unknown()
    (service,) = plan_of(inputs(line if had_one else ""), news).of_kind(ItemKind.SERVICE)
    assert [change.new for change in service.changes] == [spec_changes.NOT_KNOWN_YET]


def test_the_plan_names_the_restart_for_a_volume_that_cloudlet_adds():
    old, new = inputs("volumes: [/data]"), inputs("volumes: [/data]")
    new["spec"]["TaskTemplate"]["ContainerSpec"]["Mounts"][0]["Source"] = "shop_of-web-data"
    assert "restarts to keep the files of /data in a named volume" in in_words(old, new)
    assert "restarts to keep" not in in_words(new, new)


@pytest.mark.parametrize(
    ("edit", "more", "is_backed_up"),
    [
        ("image: web:2", {"backed_up": ["shop_data"]}, True),
        ("image: web:2", {"backed_up": ["shop_data"], "built": True}, False),
        ("image: web:2", {}, False),
        ("user: nobody", {"backed_up": ["shop_data"]}, False),
    ],
)
def test_the_plan_names_the_backup_and_the_pause_only_for_a_new_image_on_data(
    edit, more, is_backed_up
):
    plan = plan_of(inputs("") | more, inputs(edit) | more)
    (service,) = plan.of_kind(ItemKind.SERVICE)
    assert ("stops while shop_data is backed up" in text.as_text(plan, width=1000)) is is_backed_up
    assert not is_backed_up or service.effects == (Effect.PAUSE,)


def test_a_stopped_service_does_not_pause_for_a_backup():
    olds, news = (inputs(it, stopped=True) for it in ("", "image: web:2"))
    (service,) = plan_of(olds, news | {"backed_up": ["shop_data"]}).of_kind(ItemKind.SERVICE)
    assert Effect.PAUSE not in service.effects


def test_the_plan_names_the_restart_of_an_unchanged_service_of_the_first_release():
    same = inputs("image: web:1")
    stack = step("cloudlet:index:Stack", "shop", "same", {}, {})
    parent = stack["resourcePreEvent"]["metadata"]["urn"]
    kind = "pulumi-python:dynamic/cloudlet:Rollout"
    rollout = step(kind, "shop-web-rollout", "update", same, same, parent)
    del rollout["resourcePreEvent"]["metadata"]["old"]["outputs"]["spec"]
    plan = preview.from_events("school", [*map(parse, (stack, rollout))])
    (service,) = plan.of_kind(ItemKind.SERVICE)
    assert service.effects == (Effect.PAUSE,)
    assert "restarts once" in service.remarks[0]
