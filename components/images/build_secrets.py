"""Warns if the arguments of a build contain a secret of the lab. Pure."""

import re
from collections.abc import Collection, Iterable, Iterator

from components.compose import StackSpec

# Builders, their libraries or the system read these variables. Secret arguments go through the
# environment, too, so they must have other names.
_ITS_OWN = re.compile(
    r"PATH|HOME|TMPDIR|TZ|GODEBUG|GOGC|GOMAXPROCS|GOMEMLIMIT|GOTRACEBACK|GLIBC_TUNABLES"
    r"|NO_COLOR|REGISTRY_AUTH_FILE|SSL_CERT_FILE|SSL_CERT_DIR|STORAGE_DRIVER|STORAGE_OPTS"
    r"|BUILDKIT_(HOST|COLORS|PROGRESS|TTY_LOG_LINES)"
    r"|(BUILDAH|BUILDX|CONTAINERS|DOCKER|LD|MALLOC|OTEL|XDG)_.*"
)


def secrets_in(texts: Iterable[str], secrets: Collection[str]) -> list[str]:
    """Those of ``secrets`` that are in the texts, each one once."""
    known = list(texts)
    return [each for each in sorted(secrets) if each and any(each in text for text in known)]


def problems(spec: StackSpec, secrets: Collection[str]) -> list[str]:
    """A line for each secret argument that has the name of one of the builder's settings."""
    return [
        f"{key} contains a secret, which cloudlet gives the builder as an environment variable. "
        f"But {name} is a setting of the builder itself; rename the ARG, or use build.secrets"
        for key, name in _secret(spec, secrets)
        if _ITS_OWN.fullmatch(name)
    ]


def warnings(spec: StackSpec, secrets: Collection[str]) -> list[str]:
    """A line for each secret argument."""
    return [
        f"{key} contains a secret, and everyone on the lab's network can read an image's "
        "arguments; use build.secrets instead"
        for key, _ in _secret(spec, secrets)
    ]


def _secret(spec: StackSpec, secrets: Collection[str]) -> Iterator[tuple[str, str]]:
    for service in spec.services.values():
        for name, value in service.build.args.items() if service.build else ():
            if secrets_in([value], secrets):
                yield f"stacks.{spec.name}: services.{service.name}.build.args.{name}", name
