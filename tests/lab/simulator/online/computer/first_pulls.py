"""Repeats the step of the first `up` in which two threads need the base image."""

import sys
from concurrent.futures import ThreadPoolExecutor

from cloudlet.simulator import base, registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import IMAGES, build

daemon = LocalDaemon(log=print)
docker = daemon.ensure()
try:
    for _ in range(int(sys.argv[1])):
        registry.remove_images(docker, print)
        with ThreadPoolExecutor(1) as meanwhile:
            built = meanwhile.submit(build, print, docker, IMAGES[:1])
            tag = base.ensure_base(docker, print)
        assert [*built.result().values()] == [tag]
        assert docker.has_image(tag)
finally:
    daemon.stop_own()
