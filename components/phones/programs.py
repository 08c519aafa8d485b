"""Chooses and configures the programs of ``scripts/programs/`` that stay on a phone."""

from typing import Any

from . import battery
from .phone_args import PhoneArgs
from .step import Script


def script(args: PhoneArgs) -> Script:
    """Returns the step that installs the enabled programs, and removes the others."""
    return Script(
        name="programs.sh",
        arguments=[str(args.ceiling), str(args.drain_below), str(args.drain_above)],
        programs=_enabled(args),
        variables={
            "DNS_PORT": str(args.dns_port),
            "CLOSED_TO_TUNNELS": " ".join(sorted(args.closed_to_tunnels)),
        },
    )


def settings(args: PhoneArgs) -> dict[str, Any]:
    """Returns the settings by the words with which the plan names their changes."""
    return {
        "engine.exchangeNames": args.exchange_names,
        "engine.watchdog": args.watchdog,
        "battery.ceiling": args.ceiling,
        "battery.drainBelow": args.drain_below,
        "battery.drainAbove": args.drain_above,
        # Older states lack these keys, and their plan must not name them as a change.
        **({} if args.check_updates else {"engine.checkUpdates": False}),
        **({"a name server on port 53": True} if args.dns_port else {}),
        **({"a tunnel": True} if args.closed_to_tunnels else {}),
    }


def _enabled(args: PhoneArgs) -> list[str]:
    watchdog = args.exchange_names if args.watchdog is None else args.watchdog
    switches = {
        "exchange_names": args.exchange_names,
        "watchdog": watchdog,
        "keep_reserves": watchdog,
        "check_packages": args.check_updates,
        "limit_charging": args.ceiling < battery.FULL,
        "share_dns_port": bool(args.dns_port),
        "confine_tunnels": bool(args.closed_to_tunnels),
        "drain_phones": battery.drains(args.drain_below, args.drain_above),
    }
    return [name for name, on in switches.items() if on]
