"""Finds the secrets that become numbers or names, which ``secret_marks`` cannot follow. No I/O.

A number loses its spelling, so a plan hides all settings of its compose key. A name must stay
readable for Pulumi and for commands without the passphrase, so plans and messages mask it. A
warning names its key, except for an env file's ordinary settings, such as ``PORT``.
"""

import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace

from components.base import typed_passwords
from components.base.redaction import SECRET, SHORT_SECRET, is_distinctive, replace_words
from components.project.hints import hint

from .image_references import familiar, untagged
from .model import SecretPlaces, StackSpec
from .node import YamlNode
from .origin import Inserted
from .report import Report
from .sections import Part, appearances, last_entries

# Outputs, the lock file and other resources' inputs repeat the values of these keys.
PUBLIC_KEYS = ("image", "ports", "deploy.replicas", "deploy.mode", "deploy.placement")
_PARSED = re.compile(
    r"ports|stop_grace_period|ulimits|oom_score_adj|init|tty|stdin_open|read_only"
    r"|deploy\.(?!labels)\w+|healthcheck(?=\.(?!test))"
    r"|(volumes|secrets|configs)(?=.*\.(size|mode)$)"
)
_LISTS_OF_PAIRS = ("environment", "labels", "sysctls", "deploy.labels")
_NAMES_OF_OBJECTS = ("name", "external", "driver", "ipam")


def find(parts: Sequence[Part], stack: str, report: Report) -> SecretPlaces:
    """Returns what plans and messages must hide of a valid stack, and warns of public values."""
    if not report.inserted:
        return SecretPlaces()
    search, services = _Search(), appearances(parts, "services")
    for name, nodes in services.items():
        for node in nodes:
            if not search.generated(node, name, name):
                search.service(name, node)
    for section in ("networks", "volumes", "secrets", "configs"):
        for key, node in last_entries(parts, section).items():
            if not search.generated(node, key, f"{stack}_{key}"):
                search.top_level(node)
    if search.public:
        report.warn(
            ", ".join(sorted(search.public)),
            "a secret becomes a public name or number here, which Pulumi's state and output show; "
            "if it is no secret, write it as plain text under the stack's variables",
        )
    masks = dict.fromkeys(search.names, SECRET) | search.variables
    return SecretPlaces(
        keys=frozenset(search.keys),
        variables=frozenset(search.environment),
        names=frozenset(search.names),
        masks={
            text: mask
            for text, mask in masks.items()
            if is_distinctive(text) and (text in search.names or text not in (stack, *services))
        },
    )


def masked(lines: Iterable[str], specs: Iterable[StackSpec]) -> tuple[str, ...]:
    """Returns messages about the stacks without their secret paths, names and numbers."""
    specs = [*specs]
    masks = {text: mask for spec in specs for text, mask in spec.secret_places.masks.items()}
    volumes = masks.keys() & {folder.volume for spec in specs for folder in spec.data_folders}
    return tuple(
        replace_words(line, masks)
        + (f". {_hidden_name_hint()}" if any(volume in line for volume in volumes) else "")
        for line in lines
    )


def has_secret_source(mount: YamlNode) -> bool:
    """Returns whether messages hide a mount's source, and the name of the volume for it."""
    return bool(_with_source(mount))


def _hidden_name_hint() -> str:
    return f"The volume's name has a variable's value; `{hint('volumes')}` shows it after `up`"


def with_masked_notes(specs: Mapping[str, StackSpec]) -> dict[str, StackSpec]:
    """Applies :func:`masked` to each stack's notes."""
    return {name: replace(spec, notes=masked(spec.notes, [spec])) for name, spec in specs.items()}


class _Search:
    def __init__(self) -> None:
        self.keys: set[tuple[str, str]] = set()
        self.environment: set[tuple[str, str]] = set()
        self.names: set[str] = set()
        self.variables: dict[str, str] = {}
        self.public: set[str] = set()

    def generated(self, node: YamlNode, key: str, name: str) -> bool:
        """Handles an object that replaces a secret mount, and returns whether ``node`` is one.
        Such an object has the mount's location, and is named after the mounted path."""
        secrets = _with_source(node)
        self._quote(secrets)
        words = (
            word for secret in secrets for word in re.findall("[a-z0-9]+", secret.value.lower())
        )
        # A long path is cut off in the name.
        if any(word[:SHORT_SECRET] in key.lower() for word in words):
            self._publish(node, name)
        return bool(secrets)

    def service(self, name: str, service: YamlNode) -> None:
        for path, node in _leaves(service):
            secrets = _inserted(node)
            if path.startswith(("volumes", "devices")):
                self._quote(secrets)
            if path == "image":
                self._image(name, node)
            elif path == "environment":
                self.environment.update((name, key) for key, _ in _secret_keys(node))
            elif path in _LISTS_OF_PAIRS:
                self._labels(node)
            elif secrets and (key := _PARSED.match(path)):
                self.keys.add((name, key[0]))
                self._quote(secrets)
                if key[0] in PUBLIC_KEYS:
                    self._publish(node)
                if key[0] == "ports":
                    # The phones' firewalls and the proxy's routes repeat them.
                    self.names.update(filter(is_distinctive, (secret.value for secret in secrets)))

    def top_level(self, entry: YamlNode) -> None:
        for path, node in _leaves(entry):
            if path == "labels":
                self._labels(node)
            elif path.partition(".")[0] in _NAMES_OF_OBJECTS and node.is_text and _inserted(node):
                self._publish(node, node.text())

    def _image(self, service: str, node: YamlNode) -> None:
        image = str(node.value)
        version = image.removeprefix(untagged(image))
        secrets = _inserted(node)
        # An image with an encrypted variable is a Pulumi secret. A tag grants no access, and a
        # reviewer must see it, because a new version may migrate data.
        if any(secret.is_encrypted for secret in secrets) or all(
            secret.value in version for secret in secrets
        ):
            return
        self.keys.add((service, "image"))
        self._publish(node, image, familiar(image))

    def _labels(self, node: YamlNode) -> None:
        for key, item in _secret_keys(node):
            self._publish(item, key)

    def _publish(self, node: YamlNode, *names: str) -> None:
        self.names.update(names)
        secrets = _with_source(node)
        self._quote(secrets)
        if any(
            secret.is_encrypted or typed_passwords.is_password(secret.variable, secret.value)
            for secret in secrets
        ):
            self.public.add(node.path)

    def _quote(self, secrets: Iterable[Inserted]) -> None:
        for secret in secrets:
            path = posixpath.normpath(secret.value).lstrip("./")
            # Messages also spell a relative path from the lab's folder.
            if is_distinctive(path):
                self.variables.setdefault(f"/{path}", f"/${{{secret.variable}}}")
            self.variables[secret.value.rstrip("/")] = f"${{{secret.variable}}}"


def _secret_keys(pairs: YamlNode) -> Iterator[tuple[str, YamlNode]]:
    for key, item in pairs.pairs().items():
        value = str(item.value)
        # Only a list's items have interpolated keys. In `S3_TRIES=${N}`, the key has a 3 by chance.
        if item.path.endswith("]") and any(
            secret.value.partition("=")[0] in key
            and (
                secret.value not in value or (secret.value in key and is_distinctive(secret.value))
            )
            for secret in _inserted(item)
        ):
            yield key, item


def _inserted(node: YamlNode) -> set[Inserted]:
    secrets = node.report.inserted.get((node.report.source, node.path), ())
    return {secret for secret in secrets if secret.variable}


def _with_source(node: YamlNode) -> set[Inserted]:
    """Returns the secrets of a scalar, or those in the source of a mount's long form."""
    return _inserted(node) | _inserted(node.at("source", None))


def _leaves(node: YamlNode, path: str = "") -> Iterator[tuple[str, YamlNode]]:
    """Yields each scalar and each list of pairs, with its dotted keys below ``node``."""
    if path in _LISTS_OF_PAIRS or not (node.is_mapping or node.is_list):
        yield path, node
    elif node.is_list:
        for item in node.items():
            yield from _leaves(item, path)
    else:
        for key, inner in node.entries().items():
            yield from _leaves(inner, f"{path}.{key}".removeprefix("."))
