"""What the commands `off` and `on` share."""

from cloudlet.operations.errors import OperationError
from cloudlet.simulator import configuration
from cloudlet.simulator.topology import SimulatedLab
from components.project.hints import hint
from components.project.selection import is_simulated

from . import prepare
from .root import echo


def switch(stack: str, name: str, state: str) -> None:
    """Switches a phone of the simulated lab's file to ``state``, which is "on" or "off"."""
    from cloudlet.simulator import power
    from cloudlet.simulator.commands import locked

    if not is_simulated(stack):
        raise OperationError(
            f"the phones of the lab {stack} are not simulated; use the power button"
        )
    lab, file = SimulatedLab(name=stack), prepare.stack(stack, install=False, secrets=False).file
    phones = configuration.phones_in(file, lab)
    if name not in phones:
        known = ", ".join(phones) or "none"
        raise OperationError(f"{file.name} has no simulated phone {name!r}; it has {known}")
    with locked(lab, verbose=False) as simulator, simulator.step(name, f"switching {state}", state):
        action = power.start if state == "on" else power.stop
        action(simulator, phones[name].name)
    status = f"`{hint('status')}`"
    if state == "on":
        echo(f"{name} is on. {status} shows when its services are back.")
    else:
        on = hint("on", phone=name)
        echo(f"{name} is off. {status} shows what that affects, and `{on}` switches it on.")
