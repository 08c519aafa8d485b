"""Two images whose tags get a new version, while the registry loses the old version of one."""

import shutil

from tests.support.lab.deployments import tiny_images
from tests.support.lab.harness import NAME, ROOT

REPOSITORIES = ROOT / ".cloudlet/cache/registry/docker/registry/v2/repositories"


class LostImages:
    """``name`` must be new, so that no phone has a version of these images yet."""

    def __init__(self, name):
        self.folder = REPOSITORIES / NAME / name
        self.lost, self.kept = f"{NAME}/{name}/lost:1", f"{NAME}/{name}/kept:1"
        self._push("old")

    def services(self, **keys):
        return {
            "pad": {"image": self.lost, "volumes": ["data:/data"], **keys},
            "plain": {"image": self.lost, **keys},
            "web": {"image": self.kept, **keys},
        }

    def renew(self):
        shutil.rmtree(self.folder / "lost")
        self._push("new")

    def remove(self):
        shutil.rmtree(self.folder)

    def _push(self, version):
        images = tiny_images()
        for name in (self.lost, self.kept):
            images.push(name, {"VERSION": version, "NAME": name})


def versions(lab, phone, stack):
    """Returns the version that each of :meth:`LostImages.services` runs."""
    ask = "docker inspect $(docker ps -q -f name=%s_%s) | grep -o 'VERSION=[a-z]*' | cut -c 9-"
    return {name: lab.on(phone, ask % (stack, name)).strip() for name in ("pad", "plain", "web")}
