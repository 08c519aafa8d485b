"""A container that is a user's computer, with servers of its own in the place of the internet."""

import hashlib
import io
import json
import shutil
import ssl
import subprocess
import sys
import tarfile
import time
from contextlib import contextmanager
from pathlib import Path

from cloudlet.operations.catalogue import source
from cloudlet.pulumi_run.environment import pulumi_environment
from cloudlet.simulator import arguments, preflight, registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from cloudlet.simulator.images.catalogue import DebianImage
from cloudlet.simulator.images.needed import needed_by
from cloudlet.toolchain import download, launchers, plugins, versions
from components.project.layout import current_layout
from tests.support.lab.harness import BUILD_SECONDS, LAB_TESTS, NAME, ROOT, Run
from tests.support.lab.https import CATALOGUE

CONTAINER = f"cloudlet-{NAME}-users-computer"
IMAGE = DebianImage(reference="users-computer:1", folder=LAB_TESTS / "simulator/online/computer")
PROMPT, PASSWORD = b"[sudo] password for ", b"drawer\n"


class Computer:
    def __init__(self, docker):
        self.docker = docker

    def as_root(self, script, stdin=None):
        return self.docker.run("exec", "-i", CONTAINER, "sh", "-ec", script, stdin=stdin)

    def write(self, path, data):
        self.as_root(f"install -D -m 644 /dev/stdin {path}", data)

    def type(self, line, user="owner"):
        """Runs a line at a terminal in the user's clone, and answers when sudo asks."""
        place = [f"--user={user}", f"--workdir=/home/{user}/cloudlet", CONTAINER]
        terminal = ["timeout", str(BUILD_SECONDS), "script", "-qfec", line, f"/tmp/{user}.log"]
        command = [*self.docker.command, "exec", "-i", *place, *terminal]
        began, screen, answered = time.monotonic(), b"", 0
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
        with subprocess.Popen(command, bufsize=0, **pipes) as process:
            while text := process.stdout.read(65536):
                screen += text
                if screen.count(PROMPT) > answered:
                    process.stdin.write(PASSWORD)
                    answered += 1
        output = screen.decode(errors="replace")
        return Run(status=process.returncode, output=output, seconds=time.monotonic() - began)

    def set_faults(self, *faults):
        """servers.py has their format."""
        self.write("/srv/faults.json", json.dumps(faults).encode())

    def faults_left(self):
        return [tuple(each) for each in json.loads(self.as_root("cat /srv/faults.json"))]

    def configure_docker(self, *, containerd_store):
        settings = {
            "registry-mirrors": ["http://127.0.0.1:5100"],
            "features": {"containerd-snapshotter": containerd_store},
        }
        self.write("/etc/docker/daemon.json", json.dumps(settings).encode())

    def clone(self, user):
        """The clone has uncommitted changes, too."""
        files = "git ls-files -z --cached --others --exclude-standard | tar -c --null -T -"
        self.as_root(
            f"cd /home/{user}; git init -q cloudlet; cd cloudlet; tar -x; git add .; "
            f"chown -hR {user}: .",
            subprocess.check_output(files, shell=True, cwd=ROOT),
        )


@contextmanager
def started():
    """The mirror gets the images of this checkout's registry, which a lab must have filled."""
    docker = LocalDaemon(log=print).ensure()
    (image,) = build(print, docker, [IMAGE], public=False).values()
    options = [*preflight.capabilities(docker), *arguments._MACHINE]
    if docker.system.exists(arguments.MODULES):
        options.append(f"--volume={arguments.MODULES}:{arguments.MODULES}:ro")
    docker.try_run("rm", "--force", "--volumes", CONTAINER)
    docker.run("run", "--detach", "--rm", "--init", f"--name={CONTAINER}", *options, image)
    try:
        computer = Computer(docker)
        docker.run("cp", str(current_layout().cache / "registry"), f"{CONTAINER}:/srv/registry")
        _lend_python(computer)
        authorities = ssl.get_default_verify_paths().cafile or "/etc/ssl/certs/ca-certificates.crt"
        computer.write("/srv/outer.crt", Path(authorities).read_bytes())
        for address, data in _downloads(docker.architecture()):
            computer.write(f"/srv/www/{address.removeprefix('https://')}", data)
        images = needed_by(ROOT / "Pulumi.dev.yaml", ROOT)
        names = (registry.mirror_name(each.reference) for each in images)
        computer.as_root(f"sh /srv/boot.sh {' '.join(names)}")
        yield computer
    finally:
        docker.try_run("rm", "--force", "--volumes", CONTAINER)


def _lend_python(computer):
    """Debian has no Python that is new enough, so the computer gets a copy of the tests' own."""
    home = Path(sys.base_prefix).resolve()
    assert home != Path("/usr"), (
        "this part needs a Python in a folder of its own, as uv installs it"
    )
    computer.as_root(f"mkdir -p {home.parent}; chmod a+x {' '.join(map(str, home.parents))}")
    computer.docker.run("cp", str(home), f"{CONTAINER}:{home}")
    # It must trust the authority that boot.sh adds.
    authorities = Path(ssl.get_default_verify_paths().openssl_cafile)
    computer.as_root(
        f"ln -s {home}/bin/python3.15 /usr/local/bin/; mkdir -p {authorities.parent}; "
        f"ln -sf /etc/ssl/certs/ca-certificates.crt {authorities}"
    )


def _downloads(architecture):
    """The addresses and contents of the releases, made of this checkout's Pulumi and plugins."""
    layout = current_layout()
    path = pulumi_environment(layout)["PATH"]

    def program(name):
        file = Path(shutil.which(name, path=path) or next(layout.pulumi_home.glob(f"*/*/{name}")))
        if not launchers.is_launcher(file):
            return file.read_bytes()
        # Without its comment, cloudlet takes a stand-in's launcher for the official program.
        start = file.read_text().splitlines()[-1].replace(str(ROOT), "/home/owner/cloudlet")
        return f"#!/bin/sh\n{start}\n".encode()

    names = ["pulumi", *plugins.BUNDLED]
    # The official language host starts the program with this script.
    names += [it for it in ["pulumi-language-python-exec"] if shutil.which(it, path=path)]
    release = _archive({f"pulumi/{name}": program(name) for name in names})
    checksums = f"{hashlib.sha256(release).hexdigest()}  {download.archive_name()}\n"
    for server in download.SOURCES:
        yield f"{server}/{download.archive_name()}", release
        yield f"{server}/pulumi-{versions.WANTED}-checksums.txt", checksums.encode()
    for name, version in versions.plugin_versions().items():
        file = f"pulumi-resource-{name}"
        packed = _archive({file: program(file)})
        github = f"https://github.com/pulumi/pulumi-{name}/releases/download/v{version}"
        for server in (github, "https://get.pulumi.com/releases/plugins"):
            yield f"{server}/{file}-v{version}-linux-{architecture}.tar.gz", packed
    yield (
        source.DEFAULT,
        subprocess.check_output(["tar", "-cz", CATALOGUE.name], cwd=CATALOGUE.parent),
    )


def _archive(programs):
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w:gz", compresslevel=1) as archive:
        for name, data in programs.items():
            member = tarfile.TarInfo(name)
            member.size, member.mode = len(data), 0o755
            archive.addfile(member, io.BytesIO(data))
    return packed.getvalue()
