"""The example of stacks/hello as a stack that builds its image, in a shared lab."""

import io
import json
import re
import shutil
import tarfile

from cloudlet.simulator.base import SUITE
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.images import IMAGES, build
from cloudlet.simulator.system import STATE
from tests.support import arm_packages
from tests.support.lab.built_images import HELLO
from tests.support.lab.harness import NAME, LabNames
from tests.support.lab.shared_lab import OwnStack

HOLDER = "phone-3"
# Everywhere at once, so that a change reaches all phones as soon as it can.
STACK = """
services:
  web:
    build: {context: page}
    init: true
    environment: {PHONE: "{{.Node.Hostname}}"}
    deploy: {mode: global, update_config: {parallelism: 0, monitor: 1s}}
"""
# Not a tag that others use: all labs of a computer share the storage of their registries.
TWO_PLATFORMS = "busybox:two-platforms"
_BUSYBOX = "docker.io/library/busybox:1"
_ARM_BUSYBOX = STATE / "cache" / f"busybox-static-armhf-{SUITE}"


def registry_on(phone):
    return f"{LabNames(name=NAME).phone_named(phone).address}:5080"


class Page:
    """A new stack in the lab's file. In ``text``, the context ``page`` is a copy of the example."""

    def __init__(self, lab, text=STACK):
        self.lab = lab
        self._own = OwnStack(lab)
        self.name = self._own.name
        self.folder = shutil.copytree(HELLO, lab.folder / self.name)
        self.dockerfile = self.folder / "Dockerfile"
        self.write(text)

    def write(self, text):
        self._own.write(text.replace("context: page", f"context: {self.name}"))

    def greet(self, words):
        """Changes one line of the page."""
        script = self.folder / "www" / "cgi-bin" / "index.cgi"
        script.write_text(re.sub("<h1>.* from", f"<h1>{words} from", script.read_text()))

    def containers(self, phone):
        listed = f"docker ps -q --no-trunc -f label=com.docker.swarm.service.name={self.name}_web"
        return self.lab.on(phone, listed).split()

    def says(self, phone):
        """Returns the page as the phone's own task serves it; nothing if the phone has no task."""
        get = "wget -q -O - http://127.0.0.1:8080/ || true"
        tasks = self.containers(phone)
        return self.lab.on(phone, f"docker exec {tasks[0]} {get}") if tasks else ""

    def image(self):
        """Returns the image in the service's spec."""
        shown = "docker service inspect -f '{{.Spec.TaskTemplate.ContainerSpec.Image}}'"
        return self.lab.on("phone-1", f"{shown} {self.name}_web").strip()

    def manifests(self):
        """Returns the builds of that image, as a phone gets them from the registry."""
        inspected = self.lab.on("phone-1", f"docker manifest inspect --insecure {self.image()}")
        return json.loads(inspected)["manifests"]


def push_busybox_for_two_platforms():
    """Pushes :data:`TWO_PLATFORMS`: a list of two builds, as the public image is a list of many."""
    docker = DockerCli()
    images = [each for each in IMAGES if each.reference == _BUSYBOX]
    tag = f"{LabNames(name=NAME).push_host}/library/{TWO_PLATFORMS}"
    docker.run("tag", build(print, docker, images)[_BUSYBOX], f"{tag}-amd64")
    docker.run("import", "--platform=linux/arm/v7", "-", f"{tag}-arm", stdin=_arm_layer())
    for processor in ("amd64", "arm"):
        docker.run("push", "--quiet", f"{tag}-{processor}")
        docker.run("rmi", f"{tag}-{processor}")
    docker.run("manifest", "create", "--insecure", "--amend", tag, f"{tag}-amd64", f"{tag}-arm")
    docker.run("manifest", "annotate", "--arch=arm", "--variant=v7", tag, f"{tag}-arm")
    docker.run("manifest", "push", "--insecure", "--purge", tag)


def _arm_layer():
    if not _ARM_BUSYBOX.exists():
        arm_packages.unpack(["busybox-static"], _ARM_BUSYBOX, only="usr/bin/busybox")
    packed = io.BytesIO()
    with tarfile.open(fileobj=packed, mode="w") as tar:
        tar.add(_ARM_BUSYBOX, "bin/busybox")
        for name in ("sh", "cat", "uname"):
            link = tarfile.TarInfo(f"bin/{name}")
            link.type, link.linkname = tarfile.SYMTYPE, "busybox"
            tar.addfile(link)
    return packed.getvalue()
