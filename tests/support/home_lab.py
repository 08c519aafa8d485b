"""Reads a lab of a manager and a worker with one compose file, as `up` does."""

import json
from unittest.mock import patch

import pulumi

from cloudlet.program import inputs, resources
from components.phone import Phone
from components.services.specs.docker_spec import ServiceReferences, service_spec
from components.services.stack_order import arrange
from tests.support.recorder import run

PHONES = {
    "phone-1": {"address": "10.0.0.1", "role": "manager"},
    "phone-2": {"address": "10.0.0.2"},
}


def read(root, web="", more="", stack=None, key="compose", **settings):
    """``web`` has the keys of the service app_web, and ``more`` the file's further lines."""
    (root / "app.yml").write_text(f"services:\n  web: {{image: web, {web}}}\n{more}")
    values = {
        "phones": PHONES,
        "ssh": {"user": "cloudlet", "privateKeyFile": "no/key"},
        "stacks": {"app": {key: "app.yml", **(stack or {})}},
    } | settings
    texts = {
        f"cloudlet:{name}": it if isinstance(it, str) else json.dumps(it)
        for name, it in values.items()
    }
    with (
        patch.object(pulumi.runtime, "is_dry_run", lambda: True),
        patch.object(pulumi, "get_stack", lambda: "home"),
    ):
        return inputs.read(texts, encrypted=(), project="cloudlet", root=root)


def web_of(lab):
    return lab.stacks["app"].services["web"]


def spec_of(lab):
    """Returns what Docker gets for app_web."""
    networks = {key: it.name for key, it in lab.stacks["app"].networks.items()}
    around = ServiceReferences(stack="app", networks=networks, secrets={}, configs={}, conceal=str)
    return service_spec(web_of(lab), "web:1", [], around)


def warned(lab):
    return "\n".join(lab.warnings)


def inputs_of(lab, noun):
    """The inputs of each resource of a type."""

    def program():
        phones = {name: Phone(name, args) for name, args in lab.phones.items()}
        swarm = resources.swarm(lab, arrange(lab.stacks), phones)
        for spec in lab.stacks.values():
            swarm.stacks.add(spec)

    return [resource.inputs for resource in run(program)[0].of(noun)]


def on_phones(lab, noun):
    """Each phone's inputs for a type of resource; empty if it has no such resource."""
    made = {inputs["phone"]["name"]: inputs for inputs in inputs_of(lab, noun)}
    return [made.get(name, {}) for name in lab.phones]
