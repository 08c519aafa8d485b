"""What the update of a rollout does to its service, as rows of facts and the expected action."""

from copy import deepcopy

import pytest

from components.compose.identifiers import ROLLED_BACK_LABEL, SENT_LABEL
from components.services.holds import HANDOVER_RECORD, Hold
from components.services.specs import one_time
from components.stacks.rollouts.rollout_changes import Resume, Running, Send, decide
from components.stacks.rollouts.rollout_restarts import MARK
from components.storage.volumes.anonymous_volumes import MOVING_FROM


def spec(image="web:1", replicas=1, network="a", **container):
    return {
        "Name": "s_web",
        "Labels": {},
        "Mode": {"Replicated": {"Replicas": replicas}},
        "TaskTemplate": {
            "ContainerSpec": {"Image": image, **container},
            "Networks": [{"Target": network}],
        },
    }


def ended(labels=(), **changes):
    made = spec(**changes)
    one_time.mark_ended(made)
    made["Labels"].update(labels)
    return made


def marked(made, labels):
    return made | {"Labels": made["Labels"] | labels}


def send(sent=None, *, restarts=False, rolls_back=False):
    return Send(spec=sent or spec(), restarts=restarts, rolls_back=rolls_back)


LAST = {"service": "s_web", "spec": spec(), "spec_digest": "1", "replicas": 1}
EDITED = {"spec": spec("web:2"), "spec_digest": "2"}
FORCED = {"handover": {"is_forced": True}}
NEW_NETWORK = {"spec": spec(network="b"), **FORCED}
IN_TRIAL = {"trial": {"is_forced": True}}
HANDED_OVER = {HANDOVER_RECORD: "{}"}
OTHER = {SENT_LABEL: "2 file"}
WAIT = Resume(has_new_spec=False, rolls_back=False)
HAS_IT = Resume(has_new_spec=True, rolls_back=False)

# The changes of the old outputs and of the new inputs, the running spec, more facts, the action.
ROWS = {
    "new managers": ({}, {}, spec(), {}, WAIT),
    "a manual change that no refresh has seen": ({}, {}, spec("own"), {}, WAIT),
    "a manual change after a refresh": ({"drift": "image"}, {}, spec("own"), {}, send()),
    "an edit": ({}, EDITED, spec(), {}, send(spec("web:2"), rolls_back=True)),
    "an edit without a way back": (
        *({}, EDITED, spec(), {"can_roll_back": False}),
        send(spec("web:2")),
    ),
    "an edit that an interrupted run has sent": (
        *({}, EDITED, spec("web:2"), {}),
        Resume(has_new_spec=True, rolls_back=True),
    ),
    "a new depends_on": ({}, {"spec_digest": "2"}, spec(), {}, HAS_IT),
    "scaling": ({}, {"spec": spec(replicas=3), "replicas": 3}, spec(), {}, send(spec(replicas=3))),
    "a new login": ({}, {"login": "new"}, spec(), {}, send()),
    "a changed dependency": ({}, {MARK: "2"}, spec(), {}, send(restarts=True)),
    "renewed volumes": ({}, {}, spec(), {"is_renewed": True}, send()),
    "stopped by a handover": ({}, {}, marked(spec(replicas=0), HANDED_OVER), {}, send()),
    "an unfinished run's spec": ({}, {}, marked(spec("web:2"), OTHER), {}, send()),
    "an unfinished run's replicas": ({}, {}, marked(spec(replicas=2), OTHER), {}, send()),
    "an unfinished run's network": ({}, {}, marked(spec(network="b"), OTHER), {}, send()),
    "an unfinished run's equal spec": ({}, {}, marked(spec(), OTHER), {}, HAS_IT),
    "an unfinished move of unnamed data": (
        *({}, {}, marked(spec(replicas=0), {MOVING_FROM: "phone-1"}), {}),
        send(),
    ),
    "a completed task with a hold": ({}, IN_TRIAL, ended({Hold.RENEWAL: "0"}), {}, send(ended())),
    "a manual change of what was sent": (
        *({"sent": "2 file"}, {}, marked(spec("own"), OTHER), {}),
        WAIT,
    ),
    "a completed task after an unfinished run": ({}, {}, ended(OTHER), {}, WAIT),
    "stopped by an update": ({}, IN_TRIAL, spec(replicas=0), {}, send()),
    "a completed task in an update": ({}, IN_TRIAL, ended(), {}, WAIT),
    "a completed task that was rolled back": (
        *({}, IN_TRIAL, ended({ROLLED_BACK_LABEL: "yes"}), {}),
        send(),
    ),
    "a new network": ({}, NEW_NETWORK, spec(), {}, send(spec(network="b"), rolls_back=True)),
    "a new network that an interrupted run has sent": (
        *({}, NEW_NETWORK, spec(network="b"), {}),
        HAS_IT,
    ),
    "a new network for a completed task": (
        *({}, NEW_NETWORK, spec(), {"has_completed": True, "can_roll_back": False}),
        send(ended(network="b")),
    ),
    "a new image for a completed task": (
        *({}, EDITED | FORCED, spec(), {"has_completed": True, "can_roll_back": False}),
        send(spec("web:2")),
    ),
}


def without_label(action):
    if isinstance(action, Send):
        assert action.spec["Labels"].pop(SENT_LABEL)
    return action


@pytest.mark.parametrize(("old", "new", "runs", "facts", "action"), ROWS.values(), ids=ROWS)
def test_an_update_does_no_more_than_its_cause_needs(old, new, runs, facts, action):
    running = Running(service={"Spec": runs}, **{"can_roll_back": True, **facts})
    given = (LAST | old, LAST | new, running)
    before = deepcopy(given)
    assert without_label(decide(*given)) == action
    assert given == before


def test_a_service_of_the_first_release_always_gets_its_spec():
    old = {"spec_digest": "1", "replicas": 1}
    assert without_label(decide(old, LAST, Running(service={"Spec": spec(Init=True)}))) == send()


@pytest.mark.parametrize(
    ("new", "runs", "facts", "action"),
    [
        ({}, spec("none", replicas=0), {}, send()),
        ({}, spec("web:0"), {"was_healthy": True}, send(rolls_back=True)),
        ({}, spec(), {}, HAS_IT),
        ({"login": "new"}, spec(), {}, send()),
    ],
)
def test_a_first_rollout_sends_what_is_missing_and_returns_only_to_what_ran(
    new, runs, facts, action
):
    running = Running(service={"Spec": runs}, can_roll_back=True, **facts)
    decided = without_label(decide(None, LAST | {"service_id": "id"} | new, running))
    assert decided == action
