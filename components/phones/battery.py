"""The limits of batteries, and what to say of a phone that cannot keep to one. Pure."""

FULL = 100
# No battery is hotter than this.
HOTTEST = 100
# programs.sh prints one of these lines on a phone without the kernel's usual switches.
CHARGES_IN_FULL = "charges in full"
HAS_UNTRIED_SWITCH = "has an untried switch"


def drains(below: int, above: int) -> bool:
    """Whether a battery can reach one of these limits."""
    return below > 0 or above < HOTTEST


def warning(phone: str) -> str:
    """The warning for a phone that cannot stop charging at the lab's ceiling."""
    return (
        f"{phone} charges its battery in full, because cloudlet finds no switch to stop at "
        "cloudlet:battery.ceiling; a newer kernel for this phone may have one"
    )


def untried_warning(phone: str, *, used: bool) -> str:
    """The warning for a phone that can stop charging only with an untried switch."""
    if used:
        return (
            f"{phone} stops charging with a switch that nobody has tried on a real phone "
            "(cloudlet:battery.untriedSwitches); check that the phone charges again"
        )
    return (
        f"{phone} charges its battery in full. Its charger has a switch that nobody has tried on a "
        "real phone; to use the switch, add untriedSwitches: true to cloudlet:battery"
    )
