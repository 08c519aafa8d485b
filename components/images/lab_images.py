"""Reads from a lab's configuration where its registry is and which images its stacks build."""

import os
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from pathlib import Path

from components import compose, config
from components.base.secret_names import editor_copies
from components.compose import StackSpec
from components.compose.keys.build import users_by_build
from components.compose.report import one_line
from components.config.paths import portable
from components.project.hints import hint
from components.project.program_terms import setting_name

from .builds import build_context
from .builds.build_context import BuildSource, Context, Contexts, PrivateFiles
from .registry_place import RegistryPlace, repository


def registry_place(lab: config.LabConfig) -> RegistryPlace | None:
    """Returns the phone, address and port of the lab's registry, if the lab has one."""
    if lab.registry is None:
        return None
    address = lab.phones[lab.registry.phone].address
    return RegistryPlace(phone=lab.registry.phone, address=address, port=lab.registry.port)


def port_conflicts(reserved: range, spec: StackSpec) -> list[str]:
    """Returns an error for each published port of a stack that the lab's registry uses."""
    return [
        f"stacks.{spec.name}: services.{service.name}: the lab's registry uses port "
        f"{port.published} (it uses {reserved[0]} to {reserved[-1]}); publish a different port, "
        f"or change {setting_name('registry.port')}"
        for service in spec.services.values()
        for port in service.ports
        if port.published in reserved and port.protocol == "tcp"
    ]


def lab_contexts(
    lab: config.LabConfig, stacks: Mapping[str, StackSpec], root: Path, rebuilt: Mapping[str, int]
) -> dict[str, dict[str, Context]]:
    """Calls :func:`contexts` for the stacks of a lab's config file."""
    files = {name: stack.files[0] for name, stack in lab.stacks.items()}
    lock = lab.lock or root / "stacks" / f"{lab.name}.lock.yml"
    private = private_files(root, [lab.ssh.private_key_file], lock)
    found = contexts(files, stacks, root, private, rebuilt)
    for name, by_service in found.items():
        for key, context in by_service.items():
            if other := lab.stacks[name].builds_from:
                source = BuildSource(
                    stack=other,
                    repository=repository(other, key),
                    rebuilt=rebuilt.get(f"{other}_{key}", 0),
                )
                by_service[key] = replace(context, source=source)
    return found


def private_files(root: Path, keys: Iterable[Path | str], *of_lab: Path) -> PrivateFiles:
    """Returns the files of the project in ``root`` that no build gets, with the SSH ``keys``."""
    named = filter(None, [*keys, os.environ.get("PULUMI_CONFIG_PASSPHRASE_FILE")])
    return PrivateFiles(
        keys=[root / Path(file).expanduser() for file in named],
        of_lab=[*root.glob("Pulumi.*.yaml"), *root.glob("stacks/*.lock.yml"), *of_lab],
    )


def contexts(
    files: Mapping[str, Path],
    stacks: Mapping[str, StackSpec],
    root: Path,
    private: PrivateFiles | None = None,
    rebuilt: Mapping[str, int] | None = None,
) -> dict[str, dict[str, Context]]:
    """Returns the build contexts by stack and service. ``files`` has each stack's first compose
    file, and ``rebuilt`` comes from the lock file. Raises ComposeError with all errors."""
    contexts_by_stack: dict[str, dict[str, Context]] = {}
    problems: list[str] = []
    secrets = [files[name].parent / file for name in stacks for file in stacks[name].secret_files]
    secrets += [copy for file in secrets for copy in editor_copies(file)]
    private = replace(private or private_files(root, ()), secrets=secrets)
    for name, spec in stacks.items():
        for key, (service, *_) in users_by_build(spec.services).items():
            assert service.build is not None
            first = files[name]
            try:
                context = build_context.find(service.build, first.parent, private)
            except build_context.ContextError as error:
                problems.append(f"{portable(first, root)}: services.{key}.build: {error}")
                continue
            if context.lacking:
                problems.append(f"{portable(first, root)}: services.{key}.build: {context.lacking}")
            contexts_by_stack.setdefault(name, {})[key] = replace(
                context,
                folder=Path(portable(context.folder, root)),
                dockerfile=Path(portable(context.dockerfile, root)),
                ignore=context.ignore and Path(portable(context.ignore, root)),
                rebuilt=(rebuilt or {}).get(f"{name}_{key}", 0),
            )
    if problems:
        raise compose.ComposeError(tuple(problems))
    return contexts_by_stack


def warnings(contexts_by_stack: Contexts) -> Iterator[str]:
    """Yields a warning for each stack whose builds lack files that Docker would give them, or that
    runs an earlier build."""
    for stack, stack_contexts in contexts_by_stack.items():
        if keys := ", ".join(key for key, context in stack_contexts.items() if context.pinned):
            yield (
                f"lock: {stack} runs an earlier build of {keys}, because it was rolled back. The "
                f"next edit of that code ends this, and so does `{hint('update', app=stack)}`"
            )
        places = {
            f"{', '.join(context.secret_files)} in "
            f"{context.ignore or context.folder / '.dockerignore'}"
            for context in stack_contexts.values()
            if context.secret_files
        }
        if places:
            yield one_line(
                f"stacks.{stack}: cloudlet keeps secret files out of its builds; to confirm that, "
                f"list {', and '.join(sorted(places))}, one file per line. Put a ! before a file "
                "that has no secret, and that the image needs"
            )


def pulled_images(stacks: Mapping[str, StackSpec]) -> set[str]:
    """Returns the images that the stacks pull from a registry rather than build."""
    return {
        service.image
        for spec in stacks.values()
        for service in spec.services.values()
        if service.build is None
    }
