"""Builds Docker 29 and restic from their Go modules, for simulated phones of the kind `docker-29`.

postmarketOS has much newer versions than Debian. The phones use Debian's OCI runtime crun.
"""

import shutil
from pathlib import Path

from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.images.compiling import environment, go_command
from cloudlet.simulator.machine_images import fingerprint
from cloudlet.simulator.system import STATE, Log

MODULE = Path(__file__).parent / "docker_29"
CACHE = STATE / "cache" / "docker-29"
# These tags leave out parts that no phone needs, such as Kubernetes' part of containerd. Without
# inlining, compiling takes half the time.
_TAGS = "osusergo,no_cri,no_btrfs,no_devmapper,no_zfs,no_aufs,no_tracing,disable_grpc_modules"
# The release of Docker that has the same commit as the module's version of moby.
_VERSION = "29.9.1"
_LINKER = (
    f"-s -w -X github.com/moby/moby/v2/dockerversion.Version={_VERSION} "
    f"-X github.com/docker/cli/cli/version.Version={_VERSION}"
)
_FLAGS = (
    *(f"-tags={_TAGS}", "-trimpath", f"-ldflags={_LINKER}", "-gcflags=all=-l"),
    # The client has no go.mod, so Go would take it for code of Go 1.16.
    "-gcflags=github.com/docker/cli/cmd/docker=-l -lang=go1.26",
)


def ensure(docker: DockerCli, log: Log) -> Path:
    """Builds Docker 29 unless it is cached, and returns its folder. An interrupted build resumes.
    Raises LabError."""
    made = CACHE / fingerprint(MODULE)
    if made.exists():
        return made
    log("Docker 29: building it from its Go modules (about twenty minutes, once)")
    part, scratch = CACHE / "part", CACHE / "scratch"
    part.mkdir(parents=True, exist_ok=True)
    settings = {
        **environment(docker.architecture()),
        # Sources and compiled packages are gigabytes, and nobody needs them afterwards.
        "GOMODCACHE": str(scratch / "modules"),
        "GOCACHE": str(scratch / "compiled"),
    }
    command = ["env", *(f"{key}={value}" for key, value in settings.items())]
    command += [go_command(), "-C", str(MODULE), "build", *_FLAGS, f"-o={part}/", "tool"]
    docker.system.run(command).checked("Docker 29 could not be built")
    for older in CACHE.iterdir():
        if older != part:
            shutil.rmtree(older)
    part.rename(made)
    return made
