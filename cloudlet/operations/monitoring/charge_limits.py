"""Says in `status` which phones limit their charge, and why the others do not. Does no I/O."""

from collections import defaultdict
from collections.abc import Collection, Mapping

from components.phones.battery import FULL, ChargeLimit, LimitState
from components.phones.survey import Survey
from components.project.hints import hint

_ADVICE = "docs/start/hardware.md#a-phone-without-a-limit"
_USE_A_TIMER = f"a full battery can swell, so put the charger on a timer plug ({_ADVICE})"


def notes(wanted: int, surveys: Mapping[str, Survey], simulated: Collection[str] = ()) -> list[str]:
    """Returns one note for all phones in the same state. ``wanted`` is the configured ceiling.
    ``simulated`` names the phones without a real battery, which needs no limit."""
    phones: dict[ChargeLimit, list[str]] = defaultdict(list)
    for name, seen in surveys.items():
        limit = seen.charge_limit
        if limit and name not in simulated and min(limit.ceiling, wanted) < FULL:
            phones[limit].append(name)
    return [f"{', '.join(names)}: {_describe(limit)}" for limit, names in phones.items()]


def _describe(limit: ChargeLimit) -> str:
    ceiling = f"{limit.ceiling} %"
    match limit.state:
        case LimitState.PROVEN:
            return f"charging stops at {ceiling}"
        case LimitState.UNTESTED:
            return (
                f"no charge limit yet, because the switch is tested while the battery charges at "
                f"{ceiling} or more; if it is full, unplug the phone until it is below {ceiling}"
            )
        case LimitState.NOT_CHARGING:
            return (
                "charging has not resumed since the charge limit stopped it; check the power, and "
                "plug the cable in again"
            )
        case LimitState.OFF:
            return (
                f"no charge limit, because its program does not run; `{hint('refresh up')}` "
                "starts it"
            )
        case LimitState.UNSAVED:
            return "no charge limit, because the disk is full or read-only; make room, or repair it"
        case LimitState.NO_SWITCH:
            reason = "the kernel has no switch for it"
        case LimitState.NO_EFFECT:
            reason = "the switch did not stop charging"
        case LimitState.NO_RESUME:
            reason = "charging did not resume after the switch had stopped it"
        case LimitState.UNKNOWN_CHARGE:
            reason = "the battery reports no charge, or a wrong one"
        case LimitState.WEAK:
            return (
                "no charge limit, because the phone went off while it ran on its battery; replace "
                f"the battery, and test again ({_ADVICE})"
            )
    return f"no charge limit, because {reason}; {_USE_A_TIMER}"
