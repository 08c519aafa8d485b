"""Builds a multi-platform image on this computer, with buildx or buildah.

Secret build arguments go through the environment, because every user of the computer can read a
command line. Other build arguments stay on the command line, so that one named PATH does not change
the builder's own PATH.
"""

import json
import os
import platform
import shutil
import subprocess
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path

from components.base.errors import CloudletError
from components.base.processes import capture
from components.images import architecture

from .builder_login import for_buildah, for_docker
from .builder_run import BUILDAH, Echo, run, succeeds
from .scratch import scratch

# The first start of the buildx builder pulls its image.
_BOOT_TIMEOUT_SECONDS = 300.0
_BUILDX = "cloudlet"
_PLATFORM = ("os", "architecture", "variant")


@dataclass(frozen=True, kw_only=True)
class BuildRequest:
    """The inputs of one image build.

    ``ignore`` is the ``.dockerignore`` file. ``secrets`` are files for ``RUN --mount=type=secret``,
    by id. ``logins`` maps registry hosts to auth headers (:func:`registry_login.header`).
    ``hidden`` lists the secrets to keep out of the builder's command line and output.
    ``withheld`` are further lines for ``ignore``.
    """

    folder: Path
    dockerfile: Path
    platforms: Sequence[str]
    ignore: Path | None = None
    withheld: Sequence[str] = ()
    pull: bool = False
    no_cache: bool = False
    target: str = ""
    args: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)
    secrets: Mapping[str, bytes] = field(default_factory=dict[str, bytes], repr=False)
    logins: Mapping[str, str] = field(default_factory=dict[str, str], repr=False)
    hidden: Sequence[str] = field(default=(), repr=False)

    def is_hidden(self, text: str) -> bool:
        return any(secret in text for secret in self.hidden if secret)


@dataclass(frozen=True, kw_only=True)
class TunnelPorts:
    """The local ports that are forwarded to the lab's registry (``push``) and to its Docker Hub
    ``cache``. Without a cache, the builder pulls from Docker Hub directly."""

    push: int
    cache: int | None = None


@dataclass(frozen=True, kw_only=True)
class Buildah:
    """Builds and pushes with buildah, which needs no daemon."""

    name = BUILDAH

    def push(self, request: BuildRequest, reference: str, ports: TunnelPorts, echo: Echo) -> None:
        """Builds and pushes the image as ``reference`` (``REPOSITORY:TAG``)."""
        manifest = f"localhost/cloudlet/{reference}"
        with scratch() as folder:
            registries = folder / "registries.conf"
            registries.write_text(_registries(ports), encoding="utf-8")
            settings = {"CONTAINERS_REGISTRIES_CONF": str(registries)}

            def do(*command: str) -> None:
                _run(self.name, command, request, settings, echo)

            def remove_manifest() -> None:
                succeeds(["buildah", "manifest", "rm", manifest])

            # buildah would append to a manifest list of that name, left by a killed run.
            remove_manifest()
            build = _buildah_build(request, manifest, folder)
            try:
                do(*build)
                if not _has_requested_platforms(manifest, request.platforms):
                    remove_manifest()
                    do(*build[:-1], "--no-cache", build[-1])
                do(
                    # With --digestfile, buildah 1.28 reports success even if the push failed.
                    *("buildah", "manifest", "push", "--all", "--tls-verify=false", manifest),
                    f"docker://127.0.0.1:{ports.push}/{reference}",
                )
            finally:
                remove_manifest()


def _has_requested_platforms(manifest: str, platforms: Sequence[str]) -> bool:
    """Returns whether the manifest list has exactly the requested platforms.

    For FROM scratch, buildah 1.28 reuses layers cached for another platform, and copies that
    platform's variant. No phone would pull the resulting image, labelled linux/amd64/v7.
    """
    shown = capture(["buildah", "manifest", "inspect", manifest])
    try:
        listed = [build["platform"] for build in json.loads(shown.stdout)["manifests"]]
    except ValueError, KeyError:
        return True
    built_platforms = ["/".join(filter(None, map(platform.get, _PLATFORM))) for platform in listed]
    # arm64 and arm64/v8 are the same platform.
    return sorted(platform.replace("arm64/v8", "arm64") for platform in built_platforms) == sorted(
        platforms
    )


def _buildah_build(request: BuildRequest, manifest: str, folder: Path) -> list[str]:
    ignore = request.ignore
    if request.withheld:
        ignore = folder / "ignore"
        _write_ignore(ignore, request.ignore or request.folder / ".containerignore", request)
    return [
        *("buildah", "build", "--layers"),
        # chroot needs no OCI runtime and no cgroups, so it also works inside a container.
        "--isolation=chroot",
        # The OCI format has no place for a HEALTHCHECK.
        "--format=docker",
        f"--manifest={manifest}",
        f"--platform={','.join(request.platforms)}",
        f"--file={request.dockerfile}",
        # Otherwise buildah 1.28 ignores FROM --platform=$BUILDPLATFORM, and emulates the compiler.
        f"--build-arg=BUILDPLATFORM={architecture.platform_of(platform.machine())}",
        *([f"--ignorefile={ignore}"] if ignore else []),
        # The meaning of --pull differs between versions.
        *["--pull-always"] * request.pull,
        *for_buildah(folder, request.logins),
        *_common_options(request, folder),
        str(request.folder),
    ]


def _write_ignore(file: Path, user_ignore: Path | None, request: BuildRequest) -> None:
    text = user_ignore.read_bytes() if user_ignore and user_ignore.is_file() else b""
    # The last line that matches decides.
    file.write_bytes(b"\n".join([text, *map(os.fsencode, request.withheld), b""]))


def _common_options(request: BuildRequest, folder: Path) -> list[str]:
    """Returns the options that buildx and buildah share, and writes secrets into ``folder``."""
    options = [f"--target={request.target}"] if request.target else []
    options += ["--no-cache"] * request.no_cache
    for name, value in request.args.items():
        # Without a value, the builder reads the argument from its environment.
        options.append(f"--build-arg={name}" + ("" if request.is_hidden(value) else f"={value}"))
    for number, (name, content) in enumerate(request.secrets.items()):
        file = folder / f"secret-{number}"
        file.touch(mode=0o600)
        file.write_bytes(content)
        options.append(f"--secret=id={name},src={file}")
    return options


def _run(
    builder_name: str,
    command: Sequence[str],
    request: BuildRequest,
    settings: Mapping[str, str],
    echo: Echo,
) -> None:
    hidden = {name: value for name, value in request.args.items() if request.is_hidden(value)}
    run(
        builder_name,
        command,
        hidden | dict(settings),
        platforms=request.platforms,
        hidden=request.hidden,
        echo=echo,
    )


def _registries(ports: TunnelPorts) -> str:
    """Returns a registries.conf that resolves short names like Docker, and uses the cache."""
    lines = [
        'unqualified-search-registries = ["docker.io"]',
        'short-name-mode = "disabled"',
        "[[registry]]",
        'location = "docker.io"',
    ]
    if ports.cache is not None:
        lines += [
            "[[registry.mirror]]",
            f'location = "127.0.0.1:{ports.cache}"',
            "insecure = true",
        ]
    return "\n".join(lines) + "\n"


@dataclass(frozen=True, kw_only=True)
class Buildx:
    """Builds an OCI archive with docker buildx, and pushes it with the function ``upload``.

    buildx cannot push directly, because its container may not reach this computer's ports.
    """

    upload: Callable[[Path, str], object]
    name = "docker buildx"

    def push(self, request: BuildRequest, reference: str, ports: TunnelPorts, echo: Echo) -> None:
        del ports
        with scratch() as folder:
            archive, dockerfile = folder / "image.tar", request.dockerfile
            if request.withheld:
                # buildx has no option for an ignore file, but prefers one beside the Dockerfile.
                dockerfile = shutil.copyfile(dockerfile, folder / "Dockerfile")
                _write_ignore(folder / "Dockerfile.dockerignore", request.ignore, request)
            command = [
                *("docker", "buildx", "build", f"--builder={_BUILDX}", "--progress=plain"),
                # These attestations would appear as builds for an unknown platform.
                *("--provenance=false", "--sbom=false"),
                f"--platform={','.join(request.platforms)}",
                f"--file={dockerfile}",
                *["--pull"] * request.pull,
                *_common_options(request, folder),
                f"--output=type=oci,dest={archive}",
                str(request.folder),
            ]
            _run(self.name, command, request, for_docker(folder, request.logins), echo)
            self.upload(archive, reference)


def find(upload: Callable[[Path, str], object], echo: Echo) -> Buildah | Buildx:
    """Returns buildx if it works, or else buildah. ``upload`` pushes an OCI archive. Raises
    CloudletError if neither is available."""
    has_buildx = _has_buildx()
    reason = _start_buildx() if has_buildx else ""
    if has_buildx and not reason:
        return Buildx(upload=upload)
    if shutil.which("buildah"):
        if reason:
            echo(f"{reason}; buildah builds instead")
        return Buildah()
    raise CloudletError(_lack(reason))


def why_missing() -> str:
    """Returns an error if this computer has no builder, or else "". Starts none."""
    return "" if shutil.which("buildah") or _has_buildx() else _lack()


def _has_buildx() -> bool:
    return succeeds(["docker", "buildx", "version"]) and succeeds(["docker", "info"])


def _lack(buildx_error: str = "") -> str:
    if shutil.which("apt-get"):
        advice = "sudo apt-get install buildah"
    elif buildx_error:
        advice = "make this image available to Docker, or install buildah"
    else:
        advice = "install Docker with its buildx plugin, or buildah"
    return f"{buildx_error or 'this computer has no program that builds images'}; {advice}"


def _start_buildx() -> str:
    """Starts the buildx builder "cloudlet", creating it if needed. Returns an error, or ""."""
    if not succeeds(["docker", "buildx", "inspect", _BUILDX]):
        succeeds(["docker", "buildx", "create", f"--name={_BUILDX}", "--driver=docker-container"])
    bootstrap = ["docker", "buildx", "inspect", "--bootstrap", _BUILDX]
    try:
        done = capture(bootstrap, timeout=_BOOT_TIMEOUT_SECONDS)
    except subprocess.TimeoutExpired:
        reason = f"it did not start within {_BOOT_TIMEOUT_SECONDS:.0f} s"
    else:
        if done.returncode == 0:
            return ""
        lines = [line.strip() for line in done.stderr.splitlines() if line.strip()]
        reason = lines[-1].removeprefix("ERROR: ") if lines else "it gave no reason"
    return f"{Buildx.name} cannot start its builder, the image moby/buildkit ({reason})"
