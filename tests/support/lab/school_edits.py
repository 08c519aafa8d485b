"""Ordinary edits of the recorded lab, and the events that the real Pulumi gave for each.

``python -m tests.support.lab.school_edits [NAME...]`` records the events again, and writes the
golden files. It needs no phone. If the phones' scripts have changed, first record the lab again.
"""

import json
import lzma
import re
import sys
import tempfile
from functools import cache
from pathlib import Path

from cloudlet.operations.plan import comparison, markdown, preview, text
from cloudlet.pulumi_run.events import parse
from tests.support.lab.harness import ROOT
from tests.support.lab.school import RELEASED, SCHOOL, UPGRADED, School

GOLDEN = ROOT / "tests/golden/plans"
EVENTS = GOLDEN / "events.json.xz"
NEW_TOKEN = "behind-the-clock"
# The addresses depend on the name of the simulated lab in which the school was recorded.
(NET,) = re.findall(r"entryAddress: 127\.0\.0\.(\d+)", (SCHOOL / "lab.yaml").read_text())
HOST_KEY = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAIOMqqnkVzrm0SdG6UOoqKLsabgH5C9okWi0dh2l9GKJl"
# For each field of a phone: a new value for phone-3, and the old and the new text of the plan.
PHONE_FIELDS = {
    "address": (f"10.213.{NET}.33", [(f"10.213.{NET}.13", f"10.213.{NET}.33")]),
    "role": ("manager", [("worker", "manager")]),
    "hostKey": (HOST_KEY, [(None, HOST_KEY)]),
    "labels": ({"room": "b12"}, [(None, "b12")]),
    "availability": ("pause", [("active", "pause")]),
    "ssh": (
        {"host": "127.0.0.9", "port": 2222, "user": "pi"},
        [(f"127.0.0.{NET}", "127.0.0.9"), ("2203", "2222"), ("cloudlet", "pi")],
    ),
    "wifi": ({"ssid": "attic"}, [("cloudlet", "attic")]),
    "graphicalInterface": (False, [("true", "false")]),
}
EDITS = {}


def edit(function):
    EDITS[function.__name__] = function
    return function


def service(stack, name, **changes):
    def change(school):
        with school.editing(stack) as file:
            file["services"][name] |= changes

    return change


def phone(name, **changes):
    def change(school):
        with school.editing() as lab:
            lab["phones"][name] |= changes

    return change


def setting(**changes):
    def change(school):
        with school.editing() as lab:
            lab.update(changes)

    return change


@edit
def nothing(_school):
    pass


@edit
def older_database_and_more_memory(school):
    file = school.folder / "go_coffee.yml"
    edited = file.read_text().replace("postgres:14-alpine", "postgres:13-alpine")
    file.write_text(edited.replace("limits: {memory: 128M}", "limits: {memory: 160M}"))


@edit
def variable_beside_secrets(school):
    with school.editing("go_coffee") as file:
        file["services"]["barista"]["environment"] |= {"APP_NAME": "espresso", "LOG": "debug"}


@edit
def new_secret(school):
    school.set_secret("secrets.SITE_TOKEN", NEW_TOKEN)


@edit
def secret_removed_with_its_use(school):
    with school.editing("site") as file:
        file["services"]["notes"]["command"] = ["sleep", "86400"]
        del file["services"]["page"]["secrets"], file["secrets"]
    with school.editing() as lab:
        del lab["secrets"]["SITE_TOKEN"]


@edit
def config_content(school):
    (school.folder / "index.html").write_text("good morning\n")


@edit
def new_service_with_volume(school):
    with school.editing("site") as file:
        file["services"]["cache"] = {"image": "redis:7", "volumes": ["cache:/data"]}
        file["volumes"]["cache"] = None


@edit
def removed_service(school):
    with school.editing("site") as file:
        del file["services"]["notes"], file["volumes"]


@edit
def renamed_volume(school):
    with school.editing("site") as file:
        file["services"]["notes"]["volumes"] = ["texts:/notes"]
        file["volumes"] = {"texts": None}


@edit
def new_network(school):
    with school.editing("site") as file:
        file["services"]["notes"]["networks"] = ["default", "back"]
        file["networks"] = {"back": {"internal": True}}


@edit
def new_stack_with_name(school):
    file = school.folder / "wiki.yml"
    file.write_text("services:\n  web: {image: 'nginx:1.27', deploy: {replicas: 2}}\n")
    with school.editing() as lab:
        lab["stacks"]["wiki"] = {"file": str(file)}
        lab["names"]["wiki"] = "wiki_web:80"


@edit
def removed_stack(school):
    with school.editing() as lab:
        del lab["stacks"]["go_coffee"]


@edit
def new_phone(school):
    with school.editing() as lab:
        lab["phones"]["phone-5"] = {"address": f"10.213.{NET}.15"}


@edit
def removed_phone(school):
    with school.editing() as lab:
        del lab["phones"]["phone-3"]


@edit
def mistakes(school):
    service("site", "page", ports=["eighty"], restart="always", imagee="x")(school)


EDITS |= {
    "newer_image": service("site", "page", image="busybox:1.37"),
    "more_replicas": service("site", "page", deploy={"replicas": 3}),
    "stopped_service": service("site", "page", deploy={"replicas": 0}),
    "published_port": service("site", "notes", ports=["8080:80"]),
    "command_with_secret": service(
        "site", "notes", command=["sh", "-c", "exec sleep 3600", "--token=${SITE_TOKEN:?}"]
    ),
    "health_check": service("site", "page", healthcheck={"test": "true", "interval": "90s"}),
    "label_of_service": service("site", "page", deploy={"replicas": 2, "labels": {"team": "b"}}),
    "constraint": service(
        "site", "page", deploy={"replicas": 2, "placement": {"constraints": ["node.role==worker"]}}
    ),
    "global_to_replicated": service("site", "probe", deploy={"replicas": 2}),
    "drained_phone": phone("phone-2", availability="drain"),
    "name_to_different_service": setting(names={"page": "go_coffee_web:8888"}),
    "backup_schedule": setting(backup={"every": "6h", "keep": 10}),
    "lab_settings": setting(battery={"ceiling": 70}, swarm={"heartbeat": "10s"}),
    "wifi_password": lambda school: school.set_secret("wifiPassword", "a-longer-password"),
    "log_size": setting(
        engine={"logMaxSize": "20m", "registryMirror": f"http://10.213.{NET}.2:5000"}
    ),
    **{f"phone_{key}": phone("phone-3", **{key: it}) for key, (it, _) in PHONE_FIELDS.items()},
}
# The same edits, in the first preview after an upgrade.
ON_RELEASED = ("older_database_and_more_memory", "variable_beside_secrets", "new_secret")
EDITS |= {f"released_{name}": EDITS[name] for name in (*ON_RELEASED, "secret_removed_with_its_use")}


def state_of(name):
    return RELEASED if name.startswith("released_") else UPGRADED


def live(school, name):
    """The real engine's events and exit code for this edit."""
    school.undo_edits()
    EDITS[name](school)
    return school.events()


def creation(school, name):
    """One side of a comparison with a commit: the preview of this edit with an empty state."""
    school.undo_edits()
    EDITS[name](school)
    saved, empty = school.folder / "plan.json", (school.folder / "empty").as_uri()
    events, status = school.events(
        "--show-secrets", f"--save-plan={saved}", PULUMI_BACKEND_URL=empty
    )
    made = comparison.Creation([*map(parse, events)], status=status)
    return made if status else comparison.with_saved_plan(made, json.loads(saved.read_text()))


def plan_of(events, status):
    return preview.from_events("school", [*map(parse, events)], status=status)


@cache
def recorded():
    return json.loads(lzma.decompress(EVENTS.read_bytes())) if EVENTS.exists() else {}


def goldens(name):
    """The text of each golden file of this edit."""
    plan = plan_of(*recorded()[name])
    forms = {"txt": text.as_text}
    if name in ("older_database_and_more_memory", "new_stack_with_name", "mistakes"):
        forms |= {"json": text.as_json, "md": markdown.as_markdown}
    return {GOLDEN / f"{name}.{suffix}": write(plan) + "\n" for suffix, write in forms.items()}


def record(names):
    with tempfile.TemporaryDirectory() as one, tempfile.TemporaryDirectory() as other:
        schools = {UPGRADED: School(Path(one)), RELEASED: School(Path(other), RELEASED)}
        for name in names:
            events, status = live(schools[state_of(name)], name)
            read = [it for it in events if {"resourcePreEvent", "diagnosticEvent"} & it.keys()]
            recorded()[name] = [read, status]
            EVENTS.write_bytes(lzma.compress(json.dumps(recorded()).encode(), preset=1))
    EVENTS.write_bytes(lzma.compress(json.dumps(recorded()).encode()))
    for name in recorded():
        for file, content in goldens(name).items():
            file.write_text(content)


if __name__ == "__main__":
    record(sys.argv[1:] or EDITS)
