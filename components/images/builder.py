"""Builds one image for several processors on this computer, with buildx or buildah.

Secret build arguments go through the environment, because every user of the computer can read a
command line. The others stay on the command line, so that an argument named PATH does not change
the builder's own PATH.
"""

import json
import platform
import shutil
import subprocess
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from . import architecture
from .builder_login import for_buildah, for_docker
from .builder_run import BUILDAH, BuildError, Echo, run, succeeds
from .scratch import scratch

# The image of buildx's own builder is pulled once.
_BOOT_SECONDS = 300.0
_BUILDX = "cloudlet"
_PLATFORM = ("os", "architecture", "variant")


@dataclass(frozen=True, kw_only=True)
class BuildRequest:
    """What to build: a folder and a Dockerfile on this computer, for ``platforms``.

    ``ignore`` is the ``.dockerignore`` file. ``secrets`` are files for ``RUN --mount=type=secret``,
    by id. ``logins`` are headers for private registries, by host (:func:`registry_login.header`).
    ``hidden`` are secret texts; an argument may contain one.
    """

    folder: Path
    dockerfile: Path
    platforms: Sequence[str]
    ignore: Path | None = None
    target: str = ""
    args: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)
    secrets: Mapping[str, bytes] = field(default_factory=dict[str, bytes], repr=False)
    logins: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)
    hidden: Sequence[str] = field(default=(), repr=False)

    def is_hidden(self, text: str) -> bool:
        """Whether a text contains a secret."""
        return any(each in text for each in self.hidden if each)


@dataclass(frozen=True, kw_only=True)
class TunnelPorts:
    """Ports on this computer: ``push`` leads to the lab's registry, ``cache`` to its cache of
    Docker Hub. Without a cache, the builder pulls from Docker Hub itself."""

    push: int
    cache: int | None = None


@dataclass(frozen=True, kw_only=True)
class Buildah:
    """Debian's builder: needs no service, and pushes what it built."""

    name = BUILDAH

    def push(self, order: BuildRequest, reference: str, ways: TunnelPorts, echo: Echo) -> None:
        """Builds and pushes; ``reference`` is a repository and a tag.

        Raises:
            BuildError: it could not be built or pushed.
        """
        made = f"localhost/cloudlet/{reference}"
        with scratch() as folder:
            registries = folder / "registries.conf"
            registries.write_text(_registries(ways), encoding="utf-8")
            settings = {"CONTAINERS_REGISTRIES_CONF": str(registries)}

            def do(*command: str) -> None:
                _run(self.name, command, order, settings, echo)

            def forget() -> None:
                succeeds(["buildah", "manifest", "rm", made])

            # buildah would add to an old list of that name, left by a run that was killed.
            forget()
            build = _buildah_build(order, made, folder)
            try:
                do(*build)
                if not _has_requested_platforms(made, order.platforms):
                    forget()
                    do(*build[:-1], "--no-cache", build[-1])
                do(
                    # With --digestfile, buildah 1.28 reports success even if the push failed.
                    *("buildah", "manifest", "push", "--all", "--tls-verify=false", made),
                    f"docker://127.0.0.1:{ways.push}/{reference}",
                )
            finally:
                forget()


def _has_requested_platforms(made: str, platforms: Sequence[str]) -> bool:
    """Whether each build in the list has the platform that was asked for.

    For FROM scratch, buildah 1.28 reuses cached layers of another processor, and that processor's
    variant with them. No phone would pull a build for "amd64, v7".
    """
    shown = subprocess.run(
        ["buildah", "manifest", "inspect", made], capture_output=True, text=True, check=False
    )
    try:
        listed = [each["platform"] for each in json.loads(shown.stdout)["manifests"]]
    except (ValueError, KeyError):
        return True
    found = ["/".join(filter(None, map(each.get, _PLATFORM))) for each in listed]
    # arm64 and arm64/v8 are the same platform.
    return sorted(each.replace("arm64/v8", "arm64") for each in found) == sorted(platforms)


def _buildah_build(order: BuildRequest, made: str, folder: Path) -> list[str]:
    return [
        *("buildah", "build", "--layers"),
        # Needs no runtime and no cgroups of its own, so it works in a container, too.
        "--isolation=chroot",
        # The OCI format has no place for a HEALTHCHECK.
        "--format=docker",
        f"--manifest={made}",
        f"--platform={','.join(order.platforms)}",
        f"--file={order.dockerfile}",
        # Otherwise buildah 1.28 ignores FROM --platform=$BUILDPLATFORM, and emulates the compiler.
        f"--build-arg=BUILDPLATFORM={architecture.platform_of(platform.machine())}",
        *([f"--ignorefile={order.ignore}"] if order.ignore else []),
        *for_buildah(folder, order.logins),
        *_common_options(order, folder),
        str(order.folder),
    ]


def _common_options(order: BuildRequest, folder: Path) -> list[str]:
    """The options that every builder has; secrets are written into ``folder``."""
    options = [f"--target={order.target}"] if order.target else []
    for name, value in order.args.items():
        # Without a value, the builder takes that of its environment.
        options.append(f"--build-arg={name}" + ("" if order.is_hidden(value) else f"={value}"))
    for number, (name, content) in enumerate(order.secrets.items()):
        file = folder / f"secret-{number}"
        file.touch(mode=0o600)
        file.write_bytes(content)
        options.append(f"--secret=id={name},src={file}")
    return options


def _run(
    by: str, command: Sequence[str], order: BuildRequest, settings: Mapping[str, str], echo: Echo
) -> None:
    hidden = {name: value for name, value in order.args.items() if order.is_hidden(value)}
    run(
        by,
        command,
        hidden | dict(settings),
        platforms=order.platforms,
        hidden=order.hidden,
        echo=echo,
    )


def _registries(ways: TunnelPorts) -> str:
    """Makes buildah read names without a registry as Docker does, and pull through the cache."""
    lines = [
        'unqualified-search-registries = ["docker.io"]',
        'short-name-mode = "disabled"',
        "[[registry]]",
        'location = "docker.io"',
    ]
    if ways.cache is not None:
        lines += [
            "[[registry.mirror]]",
            f'location = "127.0.0.1:{ways.cache}"',
            "insecure = true",
        ]
    return "\n".join(lines) + "\n"


@dataclass(frozen=True, kw_only=True)
class Buildx:
    """Docker's builder. It writes an archive, and ``upload`` sends that to the registry.

    It cannot push by itself, because it runs in a container, which may not reach this computer's
    ports.
    """

    upload: Callable[[Path, str], object]
    name = "docker buildx"

    def push(self, order: BuildRequest, reference: str, ways: TunnelPorts, echo: Echo) -> None:
        """As :meth:`Buildah.push`."""
        del ways
        with scratch() as folder:
            archive = folder / "image.tar"
            command = [
                *("docker", "buildx", "build", f"--builder={_BUILDX}", "--progress=plain"),
                # These attestations would appear as builds for an unknown platform.
                *("--provenance=false", "--sbom=false"),
                f"--platform={','.join(order.platforms)}",
                f"--file={order.dockerfile}",
                *_common_options(order, folder),
                f"--output=type=oci,dest={archive}",
                str(order.folder),
            ]
            _run(self.name, command, order, for_docker(folder, order.logins), echo)
            self.upload(archive, reference)


def find(upload: Callable[[Path, str], object], echo: Echo) -> Buildah | Buildx:
    """The builder of this computer; ``upload`` sends an OCI archive to the registry.

    Raises:
        BuildError: it has none.
    """
    has_buildx = succeeds(["docker", "buildx", "version"]) and succeeds(["docker", "info"])
    why = _start_buildx() if has_buildx else ""
    if has_buildx and not why:
        return Buildx(upload=upload)
    if shutil.which("buildah"):
        if why:
            echo(f"{why}; buildah builds instead")
        return Buildah()
    if shutil.which("apt-get"):
        how = "sudo apt-get install buildah"
    elif has_buildx:
        how = "make this image available to Docker, or install buildah"
    else:
        how = "install Docker with its buildx plugin, or buildah"
    raise BuildError(f"{why or 'this computer has no program that builds images'}; {how}")


def _start_buildx() -> str:
    """Starts our buildx builder: the one that the user made under this name, or a new one in a
    container. Returns the reason if there is none, or an empty text."""
    if not succeeds(["docker", "buildx", "inspect", _BUILDX]):
        succeeds(["docker", "buildx", "create", f"--name={_BUILDX}", "--driver=docker-container"])
    try:
        done = subprocess.run(
            ["docker", "buildx", "inspect", "--bootstrap", _BUILDX],
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            errors="replace",
            timeout=_BOOT_SECONDS,
            check=False,
        )
    except subprocess.TimeoutExpired:
        why = f"it did not start within {_BOOT_SECONDS:.0f} s"
    else:
        if done.returncode == 0:
            return ""
        lines = [line.strip() for line in done.stderr.splitlines() if line.strip()]
        why = lines[-1].removeprefix("ERROR: ") if lines else "it gave no reason"
    return f"{Buildx.name} cannot start its builder, the image moby/buildkit ({why})"
