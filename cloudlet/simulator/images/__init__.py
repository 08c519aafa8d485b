"""The Docker images that the simulated lab's stacks run: public images where they can be pulled,
else locally built substitutes (stand-ins) under the same names.

`cloudlet lab images` builds them, and lists them in a table.
"""

from cloudlet.simulator.images.building import build
from cloudlet.simulator.images.catalogue import IMAGES

__all__ = ["IMAGES", "build"]
