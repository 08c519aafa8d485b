"""Provides the base image of all the simulator's images: Debian 13, slim.

It is pulled, or built with mmdebstrap if no registry is reachable. All of the simulator's images
are called cloudlet-lab/..., so that `lab down` removes only these.
"""

import re
from threading import Lock

from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.pulling import pull, pulled_tag
from cloudlet.simulator.system import Log, Notice

OFFICIAL = "debian:trixie-slim"
OWN = pulled_tag(OFFICIAL)
SUITE = "trixie"
# mmdebstrap checks Debian's packages with these keys, which Ubuntu does not install.
KEYRING = "/usr/share/keyrings/debian-archive-keyring.gpg"
# Docker assumes that an imported image is for the host's architecture.
_PLATFORMS = {"armhf": ("--platform=linux/arm/v7",), "arm64": ("--platform=linux/arm64",)}
# As in Debian's slim image. These files are a third of the base, which each phone pulls.
_SLIM = (
    'for part in doc info locale man; do rm -rf "$1/usr/share/$part"/*; '
    'echo "path-exclude=/usr/share/$part/*"; done >"$1/etc/dpkg/dpkg.cfg.d/slim"'
)
_making = Lock()


def ensure_base(docker: DockerCli, log: Log) -> str:
    """Pulls or builds the simulator's Debian base image if it is missing, and returns its name."""
    with _making:
        for reference in (OFFICIAL, OWN):
            if docker.has_image(reference):
                return reference
        if pull(docker, OFFICIAL, log):
            return OWN
        log("base image: mmdebstrap builds it instead (about 20 s)")
        bootstrap(docker, log)
        return OWN


def bootstrap(docker: DockerCli, log: Log, *, architecture: str = "", tag: str = OWN) -> None:
    """Builds the simulator's base image from Debian's packages. `architecture` is Debian's name for
    the target processor; the host must be able to run or emulate that processor."""
    system = docker.system
    root = [] if system.is_root() else ["sudo"]
    if root and system.which("sudo") is None:
        raise LabError(f"cannot pull {OFFICIAL}, and building it needs root or sudo")
    if system.which("mmdebstrap") is None or not system.exists(KEYRING):
        if system.which("apt-get") is None:
            raise LabError(
                f"cannot pull {OFFICIAL}, and building it needs apt-get: load it with docker load, "
                "then try again"
            )
        log(Notice("base image: installing mmdebstrap, which builds it, and Debian's keys"))
        system.apt_install("mmdebstrap", "debian-archive-keyring", log=log)
    # This computer may reach only its own mirror.
    targets = system.run(
        [
            "apt-get",
            "indextargets",
            "--format",
            "$(ORIGIN) $(SUITE) $(REPO_URI)",
            "Created-By: Packages",
        ]
    )
    source = debian_mirror(targets.out)
    made = system.pipe(
        [
            *(*root, "mmdebstrap", "--variant=minbase", "--components=main", "--quiet"),
            *([f"--architectures={architecture}"] if architecture else []),
            # As in Debian's own image: a build need not wait for the disk after each file.
            "--dpkgopt=force-unsafe-io",
            '--aptopt=Acquire::Languages "none"',
            *(f"--customize-hook={_SLIM}", SUITE, "-"),
            *([f"deb {source} {SUITE} main"] if source else []),
        ],
        [*docker.command, "import", *_PLATFORMS.get(architecture, ()), "-", tag],
    )
    made.checked("cannot build the base image")


def debian_mirror(targets: str) -> str | None:
    """Returns the URL of the Debian mirror in `targets`, the output of `apt-get indextargets`."""
    for line in targets.splitlines():
        match = re.fullmatch(r"Debian (\S+) (https?://\S+)", line.strip())
        # Security and backports are separate archives, without a whole system.
        if match and "security" not in match[1] + match[2] and "backports" not in match[1]:
            return match[2].rstrip("/")
    return None
