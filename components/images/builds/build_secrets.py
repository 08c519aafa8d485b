"""Finds the secrets in a build's arguments by their values; the loader does so by their sources.

Does no I/O.
"""

import re
from collections.abc import Collection, Iterable, Iterator

from components.compose import StackSpec
from components.compose.keys.build import SECRET_ARGUMENT
from components.compose.secret_marks import marked_values

# A shorter secret, such as `postgres`, may be a part of an argument by chance.
_UNMISTAKABLE_LENGTH = 12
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
    """Returns an error for each build argument that contains one of the lab's ``secrets``, as
    through a line of ``.env``. So it does for one with a hidden value, if the image builder itself
    reads an environment variable of that name, such as PATH."""
    marked = marked_values(spec.services.values(), "build")
    certain = {text for text in secrets if len(text) >= _UNMISTAKABLE_LENGTH or text in marked}
    refused = dict(_secret_arguments(spec, certain))
    return [
        *(f"{key} {SECRET_ARGUMENT}" for key in refused),
        *(
            f"{key} contains a secret, which cloudlet gives the builder as an environment "
            f"variable. But {name} is a setting of the builder itself; rename the ARG, or use "
            "build.secrets"
            for key, name in _secret_arguments(spec, {*secrets, *spec.secret_values, *marked})
            if _BUILDER_VARIABLE.fullmatch(name) and key not in refused
        ),
    ]


def _secret_arguments(spec: StackSpec, secrets: Collection[str]) -> Iterator[tuple[str, str]]:
    for service in spec.services.values():
        build = service.build
        if not build or build.owner:
            continue
        for name, value in build.args.items():
            if secrets_in([value], secrets):
                yield f"stacks.{spec.name}: services.{service.name}.build.args.{name}", name
