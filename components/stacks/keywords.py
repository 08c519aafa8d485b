"""The keyword arguments of ``Stack``: reads the files, and fits them to the swarm as a lab does."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import Any, Required, TypedDict, cast

import pulumi

from components.base.argument_errors import ArgumentTypeError, ArgumentValueError
from components.base.arguments import check_keywords, check_plain, check_type, is_output
from components.compose import ComposeError, Origin, Service, StackSpec
from components.config import fields
from components.config.keywords import check_setting
from components.config.paths import portable
from components.dynamic import program_state
from components.images import lab_images, registry_login
from components.images.builds import builder_check
from components.images.registry import Registry
from components.names import name_variables
from components.project import http_bind
from components.project.own_program import record_in_code
from components.project.program_terms import reading_keywords
from components.state.stacks import DeployedService
from components.storage.folders import new_secret_files
from components.storage.folders.app_folder import AppFolder
from components.storage.folders.stack_paths import StackPaths
from components.storage.folders.stack_source import StackSource
from components.swarm import Swarm

from . import data_guard, lost_credentials
from .beside_lab import offer_for
from .loading import Surroundings, WantedStack, load_stacks
from .placeholders import Placeholders, as_text
from .stack_args import StackArgs

Paths = str | Path | Sequence[str | Path]


class StackKeywords(TypedDict, total=False):
    """The keyword arguments of ``Stack``. It needs either ``file`` or ``compose``."""

    swarm: Required[Swarm]
    file: Paths
    """Files for `docker stack deploy`. Later ones override earlier ones."""
    compose: Paths
    """A folder or files for `docker compose`, which cloudlet translates for Swarm."""
    stack_name: str
    """The stack's name in Docker; by default, the component's name."""
    variables: Mapping[str, pulumi.Input[str | float]]
    """The values for ``${NAME}``. cloudlet treats each Output as a secret."""
    secrets: Mapping[str, pulumi.Input[str]]
    """More variables, which are secret even as plain strings."""
    logins: Mapping[str, tuple[pulumi.Input[str], pulumi.Input[str]]]
    """The user and the password for each private registry, by its host."""
    registry: Registry
    """The registry for built images. Without it, ``build:`` is ignored."""
    transform_service: Callable[[Service], Service]
    """Changes each service after the files are read, as with ``dataclasses.replace``."""


def read_keywords(name: str, given: StackKeywords) -> StackArgs:
    """Checks the keyword arguments of the stack ``name``, and returns them as ``StackArgs``.

    Raises:
        pulumi.RunError: with one line for each mistake in the compose files.
    """
    check_keywords("Stack", given, StackKeywords)
    if is_output(given["swarm"]):
        raise pulumi.RunError(
            "Stack.swarm is an Output, but one Pulumi stack owns a swarm with all its "
            "applications; declare this Stack in the program that has the Swarm"
        )
    check_plain("Stack", {"name": name, **given})
    check_type("Stack.swarm", swarm := given["swarm"], Swarm)
    try:
        with reading_keywords("Stack"):
            return _read(name, swarm, given)
    except Exception:
        swarm.stacks.has_invalid_stack = True
        raise


def _read(component: str, swarm: Swarm, given: StackKeywords) -> StackArgs:
    name = given.get("stack_name", component)
    check_setting(f"Stack({name!r})", name, fields.StackName)
    if name in swarm.stacks.specs:
        raise ArgumentValueError(
            f"the swarm has a stack {name} already; write a different stack_name"
        )
    layout, placeholders = swarm.layout, Placeholders()
    lab = offer_for(swarm, name)
    of_lab = name_variables.of(lab.hostnames.lab, name) if lab.hostnames else {}
    entry = swarm.phones[layout.ingress.entry_phone].args.address
    usual = {"ENTRY_ADDRESS": entry, **{key: value for key, (value, _) in of_lab.items()}}
    source = _source(name, given, usual, placeholders)
    logins = given.get("logins", {})
    plain_logins = {
        host: cast("tuple[str, str]", login)
        for host, login in logins.items()
        if not any(map(is_output, login))
    }
    mounts = data_guard.image_mounts(component, swarm, plain_logins, placeholders)
    if registry := given.get("registry"):
        check_type("Stack.registry", registry, Registry)
        layout = replace(layout, registry=registry.place)
    wanted = WantedStack(
        source=source,
        variables=given.get("variables", ()),
        load=partial(_load, replace(source, last=mounts.last), given, placeholders),
    )
    secrets = frozenset(source.variables[key] for key in given.get("secrets", ()))
    keys = (phone.args.host.key_file for phone in swarm.phones.values())
    private = lab_images.private_files(source.root, keys)
    around = Surroundings(
        root=source.root,
        layout=layout,
        mounts=mounts,
        earlier=swarm.stacks.specs,
        secrets=secrets,
        key_files=private.keys,
        hostnames=lab.hostnames,
    )
    try:
        loaded = load_stacks([wanted], around)
        spec = loaded.specs[name]
        if lost := lost_credentials.problems([spec], mounts.last):
            raise ComposeError(tuple(lost))
        new_secret_files.ignore({name: source.files[0]}, {name: spec}, source.root)
        contexts = lab_images.contexts({name: source.files[0]}, {name: spec}, source.root, private)
        builder_check.check(contexts)
    except ComposeError as error:
        raise pulumi.RunError("\n".join(placeholders.explain(error.problems))) from None
    lab.join(loaded)
    record_in_code([name])
    for line in (*loaded.warnings, *lab_images.warnings(contexts)):
        pulumi.warn(placeholders.in_words(line))
    return StackArgs(
        spec=spec,
        is_placed=True,
        swarm=swarm,
        links=lab.links,
        source=_for_state(source, spec),
        placeholders=placeholders,
        secret_values=secrets,
        registry=registry,
        contexts=contexts.get(name, {}),
        registry_auth={host: _header(host, *login) for host, login in logins.items()},
    )


def _for_state(source: StackSource, spec: StackSpec) -> dict[str, Any]:
    """Returns what `backup` needs to find the stack's files."""
    return {
        "files": [portable(file, source.root) for file in source.files],
        "compose": source.as_compose,
        # Encrypted, because a path in a compose file may contain any variable's value.
        "paths": pulumi.Output.secret(StackPaths.of(source, spec).to_json()),
    }


def _load(source: StackSource, given: StackKeywords, placeholders: Placeholders) -> StackSpec:
    registry = given.get("registry")
    spec = source.load(builds=registry is not None)
    if transform := given.get("transform_service"):
        spec = replace(
            spec, services={key: transform(service) for key, service in spec.services.items()}
        )
    if problems := [*placeholders.problems(spec)]:
        raise pulumi.RunError(placeholders.in_words("\n".join(problems)))
    if registry and any(service.build for service in spec.services.values()):
        _check_pulls(spec, given["swarm"], registry)
    return spec


def _check_pulls(spec: StackSpec, swarm: Swarm, registry: Registry) -> None:
    """Raises unless each phone's Docker may pull from the registry, which speaks plain HTTP. If a
    built service runs already, the phones' own ``daemon.json`` allows that."""
    lacking = [
        name
        for name, phone in swarm.phones.items()
        if not any(map(registry.place.is_in, phone.args.daemon_keys.get("insecure-registries", ())))
    ]
    if not lacking:
        return
    message = (
        f"stacks.{spec.name}: {', '.join(lacking)} could not pull the built images; write "
        f"registry={registry.place} for each Phone"
    )
    built = [f"{spec.name}_{key}" for key, service in spec.services.items() if service.build]
    if all(old.name not in built for old in DeployedService.all(program_state.reader()())):
        raise pulumi.RunError(message)
    pulumi.warn(message)


def _source(
    name: str, given: Mapping[str, Any], usual: Mapping[str, Any], placeholders: Placeholders
) -> StackSource:
    variables: dict[str, str] = {}
    origins: dict[str, Origin] = {}
    for kind, values in (
        ("variables", {**usual, **given.get("variables", {})}),
        ("secrets", given.get("secrets", {})),
    ):
        # These choose the files and the services.
        check_plain(
            f"Stack.{kind}", {key: values[key] for key in values if key.startswith("COMPOSE_")}
        )
        for key, value in values.items():
            argument = f"stacks.{name}.{kind}.{key}"
            if key == http_bind.NAME and kind == "secrets":
                raise ArgumentValueError(f"{argument}: {http_bind.NO_SECRET}")
            if key == http_bind.NAME and not is_output(value) and value not in http_bind.VALUES:
                raise ArgumentValueError(f"{argument}: {http_bind.WRONG_VALUE}")
            variables[key] = (placeholders.add if is_output(value) else as_text)(argument, value)
            origins[key] = Origin(key=argument, plain=kind == "variables" and not is_output(value))
    files, root = _files(given), Path.cwd()
    return StackSource(
        name=name,
        files=files,
        as_compose="compose" in given,
        variables=variables,
        origins=origins,
        folder=AppFolder(files[0].parent, root),
        root=root,
    )


def _files(given: Mapping[str, Any]) -> list[Path]:
    keys = [key for key in ("file", "compose") if key in given]
    if len(keys) != 1 or not given[key := keys[0]]:
        raise ArgumentTypeError("Stack needs either the argument file or the argument compose")
    files: list[Path] = []
    written_paths = [given[key]] if isinstance(given[key], str | Path) else given[key]
    for written in written_paths:
        check_plain("Stack", {key: written})
        path = fields.from_root(Path.cwd(), str(written))
        if not (compose_files := fields.compose_files(path) if key == "compose" else [path]):
            raise pulumi.RunError(
                f"Stack.compose: {written} is no compose file, and no folder with one"
            )
        files += compose_files
    return files


def _header(host: str, user: pulumi.Input[str], password: pulumi.Input[str]) -> pulumi.Output[str]:
    login = pulumi.Output.all(user, password)
    return pulumi.Output.secret(
        login.apply(lambda credentials: registry_login.header(host, *credentials))
    )
