"""Installs Pulumi for the first `make test`, and meanwhile prepares the images of its lab."""

import shutil
import sys

from cloudlet import first_up
from cloudlet.simulator import commands
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.topology import SimulatedLab
from components.project.layout import current_layout
from tests.support.lab.harness import NAME, ROOT


def prepare_images():
    """After a failure, tests/support/with_phones.py removes the lab."""
    lab = SimulatedLab(name=NAME)
    commands.up(lab, ROOT / "lab_template/Pulumi.dev.yaml", phones=1, blank=True, closed=True)
    commands.down(lab, only_own=False, keep_images=True)


def main():
    try:
        if shutil.which("ssh") is None:
            # Pulumi's installation may need ssh, which only `make ready` installs.
            prepare_images()
            return 0
        return 0 if first_up.install_during(current_layout(), prepare_images) else 1
    except KeyboardInterrupt:
        return 130
    except LabError as error:
        print(error, file=sys.stderr)
        return 1


if __name__ == "__main__":
    sys.exit(main())
