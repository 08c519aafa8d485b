"""Reads a service's ``build``."""

import re
from collections.abc import Mapping, Sequence
from dataclasses import replace

from components.base import typed_passwords
from components.compose.image_references import familiar
from components.compose.model import Build, Content, Service
from components.compose.node import YamlNode, no_such, one_of
from components.compose.origin import Inserted
from components.compose.spelling import nearest

_KEYS = frozenset(
    {"args", "context", "dockerfile", "no_cache", "platforms", "pull", "secrets", "target"}
)
# These keys affect only caching and metadata, not the image's content.
_IGNORED = frozenset(
    {
        "cache_from",
        "cache_to",
        "isolation",
        "no_cache_filter",
        "provenance",
        "sbom",
        "shm_size",
        "tags",
        "ulimits",
    }
)
_REFUSED = {
    "additional_contexts": "cloudlet does not support this key; copy the files that the build "
    "needs into the folder build.context",
    "dockerfile_inline": "cloudlet does not support this key; write the text into a file, and the "
    "file's name under dockerfile",
    "entitlements": "cloudlet builds without privileges; remove this key",
    "extra_hosts": "cloudlet does not support this key; write addresses into the Dockerfile",
    "labels": "cloudlet does not support this key; write LABEL lines into the Dockerfile",
    "network": "builds use your computer's network; remove this key, and write RUN --network=none "
    "in the Dockerfile for a command that must have none",
    "privileged": "cloudlet builds without privileges; remove this key",
    "ssh": "cloudlet does not support this key; use secrets for an SSH key, or download into the "
    "folder before the build",
}
SECRET_ARGUMENT = (
    "contains a secret, and an image keeps its arguments for anyone who pulls it; use "
    "build.secrets. If the value is no secret, write it as plain text under the stack's variables"
)
_PLATFORM = re.compile(r"linux/([^/]+)(?:/([^/]+))?")
# Linux architectures as Go and Docker name them, with their variants.
_PROCESSORS: Mapping[str, tuple[str, ...]] = {
    "386": (),
    "amd64": ("v1", "v2", "v3", "v4"),
    "arm": ("v5", "v6", "v7", "v8"),
    "arm64": ("v8", "v9"),
    "loong64": (),
    "mips": (),
    "mips64": (),
    "mips64le": (),
    "mipsle": (),
    "ppc64": (),
    "ppc64le": (),
    "riscv64": (),
    "s390x": (),
}
# Names that kernels and Debian use.
_OTHER_NAMES = {
    "aarch64": "arm64",
    "armel": "arm/v6",
    "armhf": "arm/v7",
    "armv6l": "arm/v6",
    "armv7l": "arm/v7",
    "i386": "386",
    "i686": "386",
    "x86_64": "amd64",
}
_ID = re.compile(r"[A-Za-z0-9_.-]+")
REMOTE = re.compile(r"[a-z+]+://|git@|github\.com/")
# The variant that a platform has by default. Docker spells it out for arm only.
_DEFAULT_VARIANTS = {"arm": "v7", "arm64": "v8", "amd64": "v1"}


def build(node: YamlNode, variables: Mapping[str, str], secrets: Mapping[str, Content]) -> Build:
    """Parses a service's ``build`` section, and leaves its paths unresolved. ``secrets`` are the
    compose file's top-level secrets."""
    if node.is_text:
        return Build(context=_context(node))
    fields = node.fields(_KEYS, refused=_REFUSED, ignored=_IGNORED)
    return Build(
        context=fields.read("context", _context, "."),
        dockerfile=fields.read("dockerfile", YamlNode.name, "Dockerfile"),
        target=fields.read("target", YamlNode.name, ""),
        args=_args(fields["args"], variables) if "args" in fields else {},
        secrets=_secrets(fields["secrets"], secrets) if "secrets" in fields else {},
        platforms=fields.read("platforms", _platforms, ()),
        pull=fields.read("pull", YamlNode.boolean, False),
        no_cache=fields.read("no_cache", YamlNode.boolean, False),
    )


def share_builds(
    services: Mapping[str, Service], entries: Mapping[str, Sequence[YamlNode]]
) -> dict[str, Service]:
    """Gives a build to each service that names its image, and has no ``build`` itself."""
    builds: dict[str, dict[str, Build]] = {}
    for key, service in services.items():
        if service.build:
            builds.setdefault(familiar(service.image), {})[key] = service.build
    shared = dict(services)
    by_repository = {image.rpartition(":")[0]: builders for image, builders in builds.items()}
    for key, service in services.items():
        if not service.build and (builders := builds.get(familiar(service.image))):
            owner = min(builders)
            if any(other != builders[owner] for other in builders.values()):
                entries[key][-1].at("image", None).problem(
                    f"{' and '.join(builders)} build different images with this name; give each of "
                    "them its own image name"
                )
            shared[key] = replace(service, build=replace(builders[owner], owner=owner))
        elif not service.build and (
            built := by_repository.get(familiar(service.image).rpartition(":")[0])
        ):
            entries[key][-1].at("image", None).warn(
                f"is pulled from a registry, because {min(built)} builds a different tag; to run "
                "that build, write the same tag"
            )
    return shared


def users_by_build(services: Mapping[str, Service]) -> dict[str, list[Service]]:
    """Groups the services with a built image by the service that builds it, which comes first."""
    users_by_owner: dict[str, list[Service]] = {}
    for key, service in services.items():
        if service.build:
            users = users_by_owner.setdefault(service.build.owner or key, [])
            users.insert(len(users) if service.build.owner else 0, service)
    return users_by_owner


def _context(node: YamlNode) -> str:
    context = node.name()
    if REMOTE.match(context):
        node.problem(
            f"{node.shown} is not a folder; run `git clone` for it beside the compose file, and "
            "write the path of the clone here"
        )
    return context


def _args(node: YamlNode, variables: Mapping[str, str]) -> dict[str, str]:
    """Parses build arguments. An argument without a value takes its value from ``variables``; if it
    is not there either, it keeps the Dockerfile's default."""
    arguments: dict[str, str] = {}
    for name, value in node.pairs().items():
        if value.value is not None:
            arguments[name] = value.scalar()
        elif name in variables:
            arguments[name] = variables[name]
            value.report.mark_variable(value.path, name, arguments[name])
        inserted = value.report.inserted.get((value.report.source, value.path), ())
        if any(_is_credential(secret, name) for secret in inserted):
            value.report.problem(value.path, SECRET_ARGUMENT)
    return arguments


def _is_credential(secret: Inserted, argument: str) -> bool:
    """Whether a variable must stay out of an image. An env file also has ordinary settings."""
    return (
        secret.is_encrypted
        or typed_passwords.is_credential_name(secret.variable)
        or typed_passwords.is_credential_name(argument)
        or typed_passwords.has_url_password(secret.value)
    )


def _secrets(node: YamlNode, known: Mapping[str, Content]) -> dict[str, Content]:
    """Returns an image build's secrets, keyed by the id that the Dockerfile uses."""
    secrets: dict[str, Content] = {}
    for item in node.items():
        fields = {"source": item}
        if item.is_mapping:
            # The Dockerfile sets these in its --mount.
            fields = item.fields({"source", "target"}, ignored={"gid", "mode", "uid"})
        if "source" not in fields:
            item.problem("has no source; write source: with the secret's name")
            continue
        source = fields["source"]
        name = source.text()
        target = fields.get("target", source)
        if name not in known:
            if name:
                source.problem(f"{source.shown}: {no_such('secret', name, known)}")
        elif (content := known[name]).external:
            source.problem(
                f"{source.shown} is external, but nobody can read a secret from Swarm; at the top "
                "level, write environment: or file: for this secret"
            )
        elif not _ID.fullmatch(target.text()):
            target.problem(f"{target.shown} is not an id; write letters, digits, _, . and - only")
        else:
            secrets[target.text()] = content
    return secrets


def _platforms(node: YamlNode) -> tuple[str, ...]:
    platforms: list[str] = []
    for item in node.items():
        match = _PLATFORM.fullmatch(item.text())
        processor, variant = match.groups() if match else ("", None)
        variants = _PROCESSORS.get(processor)
        if variants is None or (variant and variant not in variants):
            what = _suggest_platform(processor, variants)
            item.problem(f"{item.shown} is not a phone's platform; write {what}")
            continue
        variant = variant or _DEFAULT_VARIANTS.get(processor, "")
        plain = processor != "arm" and variant == _DEFAULT_VARIANTS.get(processor)
        named = "" if plain else variant
        platforms.append("/".join(part for part in ("linux", processor, named) if part))
    return tuple(dict.fromkeys(platforms))


def _suggest_platform(processor: str, variants: Sequence[str] | None) -> str:
    """Suggests a valid image platform. ``variants`` is None if ``processor`` is unknown."""
    if variants is not None:
        return one_of(
            [f"linux/{processor}/{variant}" for variant in variants] or [f"linux/{processor}"]
        )
    if other := _OTHER_NAMES.get(processor):
        return f"linux/{other}"
    if near := nearest(processor, _PROCESSORS):
        return f"linux/{near}"
    return f"linux/ and one of {', '.join(_PROCESSORS)}"
