"""Enables basic auth for hostnames in the lab's reverse proxy, and generates the passwords."""

import re
from collections.abc import Mapping
from dataclasses import replace

from cloudlet.operations import last_deployed
from cloudlet.operations.catalogue import review
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.program import stack_files
from cloudlet.terminal.printing import say
from components import config
from components.compose import Service, StackSpec
from components.config.names import FRONT_PAGE, Names, Target
from components.names import login, old_proxy, proxy
from components.project.hints import hint

from .lab_edit import LabEdit


def ensure_passwords(stack: PulumiStack) -> None:
    """Generates the hostnames' missing basic-auth passwords. They go into the lab's configuration
    file, so that every computer deploys the same ones. A Pulumi program cannot write that file, so
    this runs before `pulumi up`."""
    edit = LabEdit(stack, ROOT)
    try:
        made = _make_passwords(edit)
    except config.ConfigError:
        # The program reports the mistakes.
        return
    edit.save()
    for name in made:
        say(f"wrote {login.secret_name(name)} into {stack.file.name}. Commit this file")


def protect(edit: LabEdit, spec: StackSpec) -> list[str]:
    """Keeps a new stack's access control, and returns messages for the user. For a template, they
    also name the ports that no login protects."""
    lines, lab = _keep_access_control(edit, spec), edit.lab()
    open_ports = review.open_ports(spec, lab) if lab.stacks[spec.name].sandbox else []
    return [*lines, *(f"warning: stacks.{spec.name}: {line}" for line in open_ports)]


def _keep_access_control(edit: LabEdit, spec: StackSpec) -> list[str]:
    """Enables basic auth in cloudlet's proxy for each service of a new stack whose labels ask
    another proxy, such as Traefik, to restrict access. Returns messages for the user."""
    if not old_proxy.may_be_expected(spec):
        return []
    lab = edit.lab()
    last = last_deployed.of_stack(edit.stack, lab)
    stacks = {
        name: stack_files.load(lab, stack, edit.root, builds=True, last=last)
        for name, stack in lab.stacks.items()
    }
    routes = proxy.routes(lab.names, stacks)[0] if lab.names else []
    services = {f"{spec.name}_{key}": service for key, service in spec.services.items()}
    lost = login.unprotected(lab.names, routes, stacks)
    sources = {gap.route.name: gap.source for gap in lost if gap.route.service in services}
    lines: list[str] = []
    for full, service in services.items():
        source = old_proxy.protection(service, spec, stacks.values())
        if not source or any(route.service == full for route in routes):
            continue
        name, target = _free_name(edit, spec, service), login.target_of(service, spec.name)
        if mistakes := _mistakes(edit.lab().names, name, target, stacks):
            lines.append(
                f"warning: stacks.{spec.name}: services.{service.name}: {source} asks a proxy for "
                f"protection, but a name with login: true does not work yet ({mistakes[0]})"
            )
            continue
        edit.set(("names", name, "service"), target)
        sources[name] = source
        if old_proxy.port(service) is None:
            lines.append(f"warning: names.{name}: {target} is a guess; check the container's port")
    for name in sources:
        edit.expand(("names", name), "service")
        edit.set(("names", name, "login"), True)
    if sources:
        _make_passwords(edit)
    return lines + [
        f"cloudlet's proxy does not use {source}, so names.{name} gets login: true. Its user is "
        f"{login.USER}, and `{hint('secret', get=login.secret_name(name))}` prints the password"
        for name, source in sources.items()
    ]


def _mistakes(
    names: Names | None, name: str, target: str, stacks: Mapping[str, StackSpec]
) -> list[str]:
    """Returns the errors that this new hostname would cause, as when another proxy has port 80."""
    names = names or Names(targets={}, domain="", authority=None, certificate=None)
    targets = {**names.targets, name: Target.of(target)}
    return proxy.routes(replace(names, targets=targets), stacks)[1]


def _make_passwords(edit: LabEdit) -> list[str]:
    names = edit.lab().names
    missing = names.without_password if names else []
    for name in missing:
        edit.set_secret(("namePasswords", name), login.new_password())
    return missing


def _free_name(edit: LabEdit, spec: StackSpec, service: Service) -> str:
    taken = {FRONT_PAGE, *edit.get("names")}
    short, long = (
        re.sub("[^a-z0-9]+", "-", text.lower())[:26].strip("-")
        for text in (spec.name, f"{spec.name}-{service.name}")
    )
    numbered = (f"{long}-{number}" for number in range(2, len(taken) + 3))
    return next(name for name in (short, long, *numbered) if name not in taken)
