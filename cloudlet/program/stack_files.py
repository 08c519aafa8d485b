"""Gives the library's loader the stacks of a lab's file, each with its settings."""

import os
import posixpath
from collections.abc import Callable, Collection, Container, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial
from pathlib import Path

from cloudlet import shipped_files
from components import compose, config
from components.base.errors import CloudletError
from components.compose import StackSpec
from components.compose.folders.data_folders import FolderRole
from components.compose.report import one_line
from components.compose.service_defaults import as_stopped, with_limits, with_timezone
from components.config.paths import portable
from components.images import lab_images
from components.images.lab_images import private_files
from components.images.versions.lock_file import LockFile
from components.members.layout import Endpoint, SwarmLayout
from components.names.hostnames import Hostnames
from components.placement import dns_port
from components.placement.constraints import Node
from components.project import run_options, stack_settings
from components.project.folder import PROJECT_FILE
from components.stacks.loading import LabStacks, Surroundings, WantedStack, load_stacks
from components.storage.folders.app_folder import AppFolder
from components.storage.folders.image_mounts import ImageMounts
from components.storage.folders.last_deployment import NOTHING, LastDeployment
from components.storage.folders.review import Review
from components.storage.folders.stack_source import StackSource, text_of

from . import colliding_secrets, sandbox, stack_variables

Specs = dict[str, StackSpec]


def stacks(
    lab: config.LabConfig, root: Path, last: LastDeployment = NOTHING
) -> tuple[Specs, list[str]]:
    """Loads a lab's Docker stacks with :func:`read_stacks`; returns only specs and warnings."""
    loaded = read_stacks(lab, root, ImageMounts(last=last))
    return loaded.specs, loaded.warnings


def valid_stacks(names: Sequence[str], read: Callable[[Collection[str]], LabStacks]) -> Specs:
    """Returns those of the stacks that ``read`` accepts together. Of two that conflict, the first
    one counts as valid."""
    with suppress(CloudletError):
        return read(names).specs
    valid: Specs = {}
    for name in names:
        with suppress(CloudletError):
            valid = read([*valid, name]).specs
    return valid


def read_stacks(
    lab: config.LabConfig,
    root: Path,
    mounts: ImageMounts | None = None,
    lock: LockFile | None = None,
    hostnames: Hostnames | None = None,
    only: Container[str] | None = None,
) -> LabStacks:
    """Loads the stacks of the lab's file, or ``only`` some. Raises ComposeError, with a line for
    each mistake."""
    mounts = mounts or ImageMounts()
    wanted = [
        WantedStack(
            source=source_of(lab, stack, root, mounts.last),
            variables=stack.variables,
            load=partial(load, lab, stack, root, builds=lab.registry is not None, last=mounts.last),
        )
        for stack in lab.stacks.values()
        if only is None or stack.name in only
    ]
    around = Surroundings(
        root=root,
        layout=layout_of(lab),
        mounts=mounts,
        lock=lock or LockFile(),
        secrets=lab.secret_values,
        key_files=private_files(root, [lab.ssh.private_key_file]).keys,
        stores=lab.stores,
        hostnames=hostnames or hostnames_of(lab, root),
        shares_dns_port=True,
    )
    return load_stacks(
        wanted, around, partial(_check_settings, lab, [stack.source for stack in wanted])
    )


def hostnames_of(lab: config.LabConfig, root: Path, *, is_inline: bool = False) -> Hostnames | None:
    """Returns the lab's hostnames. An inline program's code is not in the project's folder."""
    return lab.names and Hostnames(
        lab, lab.names, has_own_code=is_inline or may_have_own_code(root)
    )


def may_have_own_code(root: Path) -> bool:
    """Returns false for the program that cloudlet ships, which declares nothing after
    ``deploy()``. For any other, a hostname of an unknown stack is refused only at its end."""
    match stack_settings.yaml_or_none(root / PROJECT_FILE):
        case {"main": _}:
            return True
        case _:
            return shipped_files.is_edited(root, "__main__.py")


def _check_settings(
    lab: config.LabConfig, sources: Iterable[StackSource], specs: Mapping[str, StackSpec]
) -> Review:
    """Compares the stacks with those settings that only a lab's file has."""
    texts = [
        (text_of(file, source.root), source.variables)
        for source in sources
        for file in source.files
    ]
    return Review(
        problems=[line for name in specs for line in sandbox.problems(lab.stacks[name], specs)],
        warnings=[
            *(line for name in specs for line in unknown_holds(specs[name], lab.stacks[name].hold)),
            *compose.misspelt_secrets(lab.secrets, texts),
            *dns_port.warnings(lab.phones.values(), lab.floating_address, specs),
        ],
    )


def unknown_holds(spec: StackSpec, hold: Iterable[str]) -> list[str]:
    """Returns an error for each name in a stack's setting ``hold`` that is none of its services."""
    known = {*spec.services, *(f"{spec.name}_{key}" for key in spec.services)}
    return [
        f"stacks.{spec.name}.hold: the stack has no service {name}; write one of "
        f"{', '.join(spec.services)}"
        for name in hold
        if name not in known
    ]


def layout_of(lab: config.LabConfig) -> SwarmLayout:
    """Returns the lab's nodes, routing and reserved ports."""
    return SwarmLayout.of(
        nodes_of(lab),
        {
            name: Endpoint(phone.address, phone.ssh_host, phone.ssh_port)
            for name, phone in lab.phones.items()
        },
        routing=lab.routing,
        data_path_port=lab.swarm.data_path_port,
        encrypt=lab.swarm.encrypt,
        registry=lab_images.registry_place(lab),
        floating_address=lab.floating_address,
    )


def nodes_of(lab: config.LabConfig) -> list[Node]:
    """Returns the lab's phones as Swarm nodes, for evaluating placement constraints."""
    return [
        Node(name=name, role=phone.role, labels=phone.labels, availability=phone.availability)
        for name, phone in lab.phones.items()
    ]


def load(
    lab: config.LabConfig,
    stack: config.StackConfig,
    root: Path,
    *,
    builds: bool,
    last: LastDeployment = NOTHING,
) -> StackSpec:
    """Loads a Docker stack with its default resource limits and time zone. Raises ComposeError."""
    return load_from(source_of(lab, stack, root, last), lab, stack, builds=builds)


def load_from(
    source: StackSource, lab: config.LabConfig, stack: config.StackConfig, *, builds: bool
) -> StackSpec:
    """Like :func:`load`, for a caller that then asks ``source`` which files were read."""
    advice = partial(stack_variables.with_own_secrets, stack=stack)
    try:
        spec = source.load(builds=builds)
    except compose.ComposeError as error:
        # The other errors may follow from an absent file. Their advice, such as to set a new
        # password, would not match the stack's data.
        lacking = _lacking_files(stack, source, stack.imports)
        raise compose.ComposeError(lacking or tuple(map(advice, error.problems))) from None
    absent_imports = [
        folder.path
        for folder in _with_imports(spec, stack.imports).data_folders
        if (folder.is_expected or folder.role is FolderRole.IMPORT) and not folder.has_files
    ]
    lacking = _lacking_files(stack, source, absent_imports)
    # A preview changes nothing, and CI has only what git has.
    if lacking and not run_options.current().previews_command:
        raise compose.ComposeError(lacking)
    if stack.lab_secrets is None and spec.shadowing:
        kept = _review_collisions(spec, lab, stack, source)
        spec = replace(spec, warnings=(*spec.warnings, *kept))
    if isinstance(source.folder, sandbox.SandboxFolder):
        source.folder.check_builds(spec)
    spec = _with_imports(spec, stack.imports)
    if stack.limits:
        spec = with_limits(spec, stack.limits)
    if lab.timezone:
        spec = with_timezone(spec, lab.timezone)
    if stack.stopped:
        spec = as_stopped(spec)
    return replace(spec, warnings=(*lacking, *map(advice, spec.warnings)))


def _lacking_files(
    stack: config.StackConfig, source: StackSource, absent_imports: Iterable[str]
) -> tuple[str, ...]:
    """Returns a message for each absent file of ``localFiles``. Compose would do without it, and
    give a database's client the default of ``${PASSWORD:-secret}``.

    Nobody needs a file that is only copied with one of the ``absent_imports``: the phone has the
    data, or `up` refuses to start without it.
    """
    folders = [os.path.normpath(stack.files[0].parent / path) for path in absent_imports]
    read = {os.path.normpath(file) for file in source.folder.opened}

    def is_needed(file: Path) -> bool:
        path = os.path.normpath(file)
        return path in read or not any(map(Path(path).is_relative_to, folders))

    return tuple(
        one_line(
            f"stacks.{stack.name}.localFiles: this computer lacks {portable(file, source.root)}, "
            "so the stack would get different values; copy it from a computer that deploys "
            f"{stack.name}. If the stack no longer needs it, remove it from this list"
        )
        for file in stack.local_files
        if not os.path.exists(file) and is_needed(file)  # noqa: PTH110  never raises
    )


def _review_collisions(
    spec: StackSpec, lab: config.LabConfig, stack: config.StackConfig, source: StackSource
) -> list[str]:
    """Returns the warnings of :func:`colliding_secrets.review`. Raises ComposeError."""
    root, last = source.root, source.last
    used = used_secrets(lab, stack, root, lab.secrets, last)

    def without(secret: str) -> StackSpec:
        others = tuple(name for name in used if name != secret)
        return source_of(lab, replace(stack, lab_secrets=others), root, last).load(builds=True)

    return colliding_secrets.review(spec, used, without, last.environments)


def _with_imports(spec: StackSpec, imports: Iterable[str]) -> StackSpec:
    paths = {posixpath.normpath(path): path for path in imports}
    folders = [
        replace(folder, is_expected=posixpath.normpath(folder.path) in paths)
        for folder in spec.data_folders
    ]
    unknown = (
        f"stacks.{spec.name}.imports: no service mounts {paths[path]} from your computer; "
        "write a folder as it stands before the colon of its mount, or remove it"
        for path in sorted(paths.keys() - {posixpath.normpath(folder.path) for folder in folders})
    )
    return replace(spec, data_folders=tuple(folders), warnings=(*spec.warnings, *unknown))


def used_secrets(
    lab: config.LabConfig,
    stack: config.StackConfig,
    root: Path,
    among: Iterable[str],
    last: LastDeployment,
) -> list[str]:
    """Returns the secret names in ``among`` whose removal would change the loaded Docker stack."""
    seen = {*(lab.secrets if stack.lab_secrets is None else stack.lab_secrets)}

    def loaded(names: set[str]) -> object:
        try:
            return load(lab, replace(stack, lab_secrets=tuple(names)), root, builds=True, last=last)
        except compose.ComposeError as error:
            return error.problems

    candidates = [name for name in among if name in seen]
    whole = loaded(seen) if candidates else None
    return [name for name in candidates if loaded(seen - {name}) != whole]


def source_of(
    lab: config.LabConfig, stack: config.StackConfig, root: Path, last: LastDeployment
) -> StackSource:
    """Returns a stack's files and variables, ready to load."""
    variables, path = stack_variables.values(lab, stack), stack.files[0].parent
    folder = AppFolder(path, root)
    if stack.sandbox:
        folder = sandbox.SandboxFolder(path, root, stack=stack.name, variables=variables)
    return StackSource(
        name=stack.name,
        files=stack.files,
        as_compose=stack.compose,
        variables=variables,
        origins=stack_variables.origins(lab, stack),
        folder=folder,
        root=root,
        last=last,
    )
