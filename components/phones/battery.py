"""Defines battery limits, and the warnings for phones that cannot stop charging. Does no I/O."""

from components.project.program_terms import by_form, setting_name

FULL = 100
# In °C. A temperature limit this high is never reached.
HOTTEST = 100
# programs.sh prints one of these lines on a phone without the kernel's usual switches.
CHARGES_IN_FULL = "charges in full"
HAS_UNTRIED_SWITCH = "has an untried switch"


def drains(below: int, above: int) -> bool:
    """Returns whether a minimum charge or a maximum temperature is set for draining the node."""
    return below > 0 or above < HOTTEST


def warning(phone: str) -> str:
    """Returns the warning for a phone that cannot stop charging at the configured charge limit."""
    return (
        f"{phone} charges its battery in full, because cloudlet finds no switch to stop at "
        f"{setting_name('cloudlet:battery.ceiling')}; a newer kernel for this phone may have one"
    )


def untried_warning(phone: str, *, used: bool) -> str:
    """Returns the warning for a phone whose charge control is untested on real hardware."""
    if used:
        return (
            f"{phone} stops charging with a switch that nobody has tried on a real phone "
            f"({setting_name('cloudlet:battery.untriedSwitches')}); check that the phone charges "
            "again"
        )
    setting = by_form(
        lab="untriedSwitches: true to cloudlet:battery",
        program="untried_switches=True to the Phone",
    )
    return (
        f"{phone} charges its battery in full. Its charger has a switch that nobody has tried on "
        f"a real phone; to use the switch, add {setting}"
    )
