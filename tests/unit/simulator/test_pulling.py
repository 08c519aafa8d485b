"""What the lab pulls when a registry answers."""

import time
from concurrent.futures import ThreadPoolExecutor

from cloudlet.simulator import base
from cloudlet.simulator.docker import DockerCli
from cloudlet.simulator.images import IMAGES, build
from cloudlet.simulator.system import Completed
from tests.unit.lab_machine import Machine


class Online(Machine):
    """An empty engine whose registry has every image."""

    def __init__(self):
        super().__init__(programs={"docker"}, answer=self._answer)
        self.docker = DockerCli(system=self)
        self.images = set()
        self.pulls = []

    def _answer(self, command):
        match [word.removeprefix("docker.io/library/") for word in command[1:]]:
            case ["version", _]:
                return Completed(code=0, out="amd64")
            case ["image", "ls", *_]:
                return Completed(code=0, out=" ".join(self.images))
            case ["pull", *_, name]:
                self.pulls.append(name)
                time.sleep(0.02)
                self.images.add(name)
            case ["image", *_, name] | ["tag", name, _] | ["rmi", name] if name not in self.images:
                return Completed(code=1, error=f"No such image: {name}")
            case ["tag", _, name]:
                self.images.add(name)
            case ["rmi", name]:
                self.images.remove(name)
        return None


def test_the_phone_and_the_registry_share_one_pull_of_the_base_image():
    engine = Online()
    with ThreadPoolExecutor() as pool:
        built = pool.submit(build, print, engine.docker, IMAGES[:1])
        assert base.ensure_base(engine.docker, print) == base.OWN
    assert built.result() == {IMAGES[0].reference: base.OWN}
    assert engine.pulls == [base.OFFICIAL]
