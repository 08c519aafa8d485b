"""The last step of `make test`: runs a command if this computer can run simulated phones."""

import subprocess
import sys
from contextlib import suppress

from cloudlet.simulator import commands
from cloudlet.simulator.errors import LabError
from cloudlet.simulator.preflight import UnsupportedError
from cloudlet.simulator.topology import SimulatedLab
from cloudlet.terminal.printing import say
from tests.support.lab.harness import NAME


def run(command):
    """The command's exit code. Afterwards, no engine runs that the check has started."""
    lab = SimulatedLab(name=NAME)
    try:
        if sys.platform != "linux":
            raise UnsupportedError("simulated phones need Linux")
        commands.check(lab)
        # make passes its job slots as open files.
        return subprocess.call(command, close_fds=False)
    finally:
        # A Docker that has refused the check refuses this, too.
        with suppress(LabError):
            commands.down(lab, only_own=False)


def main(command):
    try:
        return run(command)
    except KeyboardInterrupt:
        return 130
    except LabError as error:
        if not isinstance(error, UnsupportedError):
            print(error, file=sys.stderr)
            return 1
        say(f"The other tests passed. SKIPPED the test on simulated phones: {error.reason}")
        return 0


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
