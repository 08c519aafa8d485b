"""Warns if the arguments of a build contain a secret of the lab. Does no I/O."""

import re
from collections.abc import Collection, Iterable, Iterator

from components.compose import StackSpec
from components.compose.secret_marks import marked_values

# Builders, their libraries or the system read these variables. Secret build arguments are also
# passed through the environment, so they must have other names.
_BUILDER_VARIABLE = re.compile(
    r"PATH|HOME|TMPDIR|TZ|GODEBUG|GOGC|GOMAXPROCS|GOMEMLIMIT|GOTRACEBACK|GLIBC_TUNABLES"
    r"|NO_COLOR|REGISTRY_AUTH_FILE|SSL_CERT_FILE|SSL_CERT_DIR|STORAGE_DRIVER|STORAGE_OPTS"
    r"|BUILDKIT_(HOST|COLORS|PROGRESS|TTY_LOG_LINES)"
    r"|(BUILDAH|BUILDX|CONTAINERS|DOCKER|LD|MALLOC|OTEL|XDG)_.*"
)


def secrets_in(texts: Iterable[str], secrets: Collection[str]) -> list[str]:
    """Returns the ``secrets`` that occur in any of the texts, sorted."""
    known = list(texts)
    return [
        secret for secret in sorted(secrets) if secret and any(secret in text for text in known)
    ]


def problems(spec: StackSpec, secrets: Collection[str]) -> list[str]:
    """Returns an error for each build argument that contains a secret and has the name of an
    environment variable that the image builder itself reads, such as PATH."""
    marked = marked_values(spec.services.values(), "build")
    return [
        f"{key} contains a secret, which cloudlet gives the builder as an environment variable. "
        f"But {name} is a setting of the builder itself; rename the ARG, or use build.secrets"
        for key, name in _secret_arguments(spec, {*secrets, *marked})
        if _BUILDER_VARIABLE.fullmatch(name)
    ]


def warnings(spec: StackSpec, secrets: Collection[str]) -> list[str]:
    """Returns a warning for each build argument that contains a secret."""
    return [
        f"{key} contains a secret, and everyone on the lab's network can read an image's "
        "arguments; use build.secrets instead"
        for key, _ in _secret_arguments(spec, secrets)
    ]


def _secret_arguments(spec: StackSpec, secrets: Collection[str]) -> Iterator[tuple[str, str]]:
    for service in spec.services.values():
        build = service.build
        if not build or build.owner:
            continue
        for name, value in build.args.items():
            if secrets_in([value], secrets):
                yield f"stacks.{spec.name}: services.{service.name}.build.args.{name}", name
