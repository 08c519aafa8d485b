"""Restricts a sandboxed Docker stack's access to its phone, to other stacks and to local files."""

import hashlib
import os
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from components import config
from components.compose import ComposeError, Mount, Service, StackSpec
from components.compose.folders.data_folders import FileContent
from components.compose.keys.devices import TUN
from components.compose.keys.files import LARGEST
from components.compose.report import one_line
from components.compose.translation.disk import DiskEntry
from components.names.hostnames import owner
from components.project import run_options
from components.storage.folders.app_folder import AppFolder

# Files in this folder may have placeholders for variables, so that they need contain no secret.
FILES = "files"
BUILD = "build"
_PLACEHOLDER = re.compile(rb"\{\{cloudlet\.(\w+)\}\}")
_HARMLESS_TO_READ = re.compile(r"/etc/(localtime|os-release|timezone)|/usr/share/zoneinfo")
# Every container may create these itself. The tunnel device needs NET_ADMIN, which is a privilege.
_HARMLESS_DEVICES = ("/dev/net", TUN, "/dev/null", "/dev/random", "/dev/urandom", "/dev/zero")
# Docker gives these to every container. IPC_LOCK only keeps memory out of the swap.
_HARMLESS_CAPABILITIES = re.compile(
    r"AUDIT_WRITE|CHOWN|DAC_OVERRIDE|FOWNER|FSETID|IPC_LOCK|KILL|MKNOD|NET_BIND_SERVICE|NET_RAW"
    r"|SETFCAP|SETGID|SETPCAP|SETUID|SYS_CHROOT"
)


@dataclass(frozen=True, kw_only=True)
class Privilege:
    """A sandboxed service's privilege: its ``name`` in the setting ``allow``, and its meaning."""

    name: str
    meaning: str


def placeholder(variable: str) -> str:
    """Returns ``{{cloudlet.NAME}}``, a variable's placeholder in an application's files."""
    return f"{{{{cloudlet.{variable}}}}}"


class SandboxFolder(AppFolder):
    """Reads an application's files: refuses paths outside its folder, and fills in variables."""

    def __init__(
        self, folder: Path, root: Path, *, stack: str, variables: Mapping[str, str]
    ) -> None:
        super().__init__(folder, root)
        self._stack, self._variables = stack, variables

    def read(self, path: str) -> bytes:
        return self._filled(path, super().read(path))

    def read_mounted(self, path: str) -> bytes:
        return self._filled(path, super().read_mounted(path))

    def contents(self, volume: str, files: Iterable[DiskEntry]) -> dict[str, FileContent]:
        contents = super().contents(volume, files)
        for path, stored in contents.items():
            # A larger file is no template.
            if path.startswith(f"{FILES}/") and stored.size <= LARGEST["config"]:
                plain = super().read_mounted(path)
                if (data := self._filled(path, plain)) != plain:
                    checksum = hashlib.sha256(data).hexdigest()
                    contents[path] = FileContent(checksum=checksum, size=len(data), data=data)
        return contents

    def is_template(self, path: str) -> bool:
        return path.partition("/")[0] == FILES

    def _filled(self, path: str, data: bytes) -> bytes:
        def value(match: re.Match[bytes]) -> bytes:
            name = match[1].decode()
            if name not in self._variables:
                line = (
                    f"{self.shown(path)}: variable {name} has no value; write it under the stack's "
                    f"variables, or remove {placeholder(name)}"
                )
                raise ComposeError((one_line(line),))
            return self._variables[name].encode()

        return _PLACEHOLDER.sub(value, data) if path.startswith(f"{FILES}/") else data

    def check_builds(self, spec: StackSpec) -> None:
        """Refuses build paths outside a sandboxed stack's folder: image builds would read them."""
        for service in spec.services.values():
            if service.build:
                context = os.path.expanduser(service.build.context)  # noqa: PTH111  never raises
                self._at(context)
                self._at(str(Path(context, service.build.dockerfile)))

    def _at(self, path: str) -> Path:
        file = super()._at(path)
        # A commit's copy has links to the folders that git ignores.
        copy = run_options.current().copy_root
        real, folder = (
            os.path.realpath(place).removeprefix(copy) for place in (file, self._folder)
        )
        if not Path(real).is_relative_to(folder):
            # The path may come from a secret.
            shown = (
                "a path" if any(text in path for text in self._variables.values() if text) else path
            )
            line = (
                f"stacks.{self._stack}: {shown} leads out of {self.shown('.')}, and a stack with "
                "sandbox may read only its own folder; put the file into that folder"
            )
            raise ComposeError((one_line(line),))
        return file


def privileges(spec: StackSpec) -> list[Privilege]:
    """Returns the privileges with which the stack's services reach beyond their containers."""
    return [
        Privilege(name=name, meaning=one_line(f"{spec.name}_{service.name} {meaning}"))
        for service in spec.services.values()
        for name, meaning in _privileges(service, spec)
    ]


def problems(stack: config.StackConfig, specs: Mapping[str, StackSpec]) -> list[str]:
    """Returns an error for each forbidden secret, config, network, volume or privilege in use."""
    spec = specs[stack.name]
    errors: list[str] = []
    for kind, name in dict.fromkeys(_objects(spec)):
        is_content = kind in ("secret", "config")
        # Scripts on the phones use a volume's name in paths.
        is_own = owner(name, specs) == stack.name and re.fullmatch(r"[\w.-]+", name)
        if stack.sandbox and not is_own:
            errors.append(
                f"the {kind} {name} is not the stack's own, and a stack with sandbox may use no "
                "others; remove its name and external in the compose file"
            )
        elif (
            stack.lab_secrets is not None
            and (stack.sandbox or is_content)
            and (other := _defining_stack(kind, name, stack.name, specs))
        ):
            errors.append(
                f"the {kind} {name} belongs to the stack {other}, and a stack with its own secrets "
                f"may not use it; give {stack.name} a {kind} of its own"
            )
    errors += [
        f"{privilege.meaning}; to allow that, write {privilege.name} under "
        f"stacks.{stack.name}.allow"
        for privilege in privileges(spec)
        if stack.sandbox and privilege.name not in stack.allow
    ]
    return [one_line(f"stacks.{stack.name}: {line}") for line in errors]


def _objects(spec: StackSpec) -> Iterator[tuple[str, str]]:
    """Yields the kind and Swarm name of each secret, config, network and volume of the stack."""
    yield from (("secret", secret.name) for secret in spec.secrets.values())
    yield from (("config", swarm_config.name) for swarm_config in spec.configs.values())
    yield from (
        ("network", network.name) for network in spec.networks.values() if network.name != "host"
    )
    mounts = [mount for service in spec.services.values() for mount in service.mounts]
    yield from (
        ("volume", mount.source) for mount in mounts if mount.type == "volume" and mount.source
    )


def _defining_stack(kind: str, name: str, user: str, specs: Mapping[str, StackSpec]) -> str:
    """Returns the stack, other than ``user``, that defines the Swarm secret or config ``name``."""
    for other, spec in specs.items():
        contents = {"secret": spec.secrets, "config": spec.configs}.get(kind, {})
        patterns = [
            re.escape(content.name) for content in contents.values() if not content.external
        ]
        if other != user and any(
            re.fullmatch(f"{pattern}(-[0-9a-f]{{8}})?", name) for pattern in patterns
        ):
            return other
    return ""


def _privileges(service: Service, spec: StackSpec) -> Iterator[tuple[str, str]]:
    for mount in service.mounts:
        yield from _mount_privileges(mount)
    for name in (capability.upper().removeprefix("CAP_") for capability in service.cap_add):
        if not _HARMLESS_CAPABILITIES.fullmatch(name):
            yield name, f"gets the privilege {name}, with which it may take over its phone"
    if any(spec.networks[attachment.network].name == "host" for attachment in service.attachments):
        yield "host-network", "uses its phone's own network, so it reaches the phone's closed ports"
    if service.build:
        yield BUILD, "has a Dockerfile, whose commands run in a container on your computer"


def _mount_privileges(mount: Mount) -> Iterator[tuple[str, str]]:
    if mount.type == "bind":
        path = mount.source
        is_readable = mount.read_only and _HARMLESS_TO_READ.fullmatch(path)
        is_harmless = is_readable or path in _HARMLESS_DEVICES
    else:
        path = mount.volume_driver_options.get("device", "")
        is_harmless = path == mount.volume_driver_options.get("type") == "tmpfs"
    if path.endswith("docker.sock"):
        yield (
            path,
            f"gets Docker's socket {path}, so it controls its phone. On a manager, it also "
            "controls the whole lab, and can read every secret",
        )
    elif path and not is_harmless:
        verb = "read" if mount.read_only else "read and change"
        yield path, f"can {verb} {path} of its phone, which may give it the whole phone"
