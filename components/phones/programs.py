"""Chooses and configures the programs of ``scripts/programs/`` that stay on a phone."""

from dataclasses import dataclass
from typing import Any

import pulumi

from . import battery
from .step import Script


@dataclass(frozen=True, kw_only=True)
class Programs:
    """The settings of a phone's programs. ``PhoneArgs`` has the same fields, and describes them."""

    exchange_names: bool
    watchdog: bool | None
    ceiling: int
    untried_switches: bool
    drain_below: int
    drain_above: int
    dns_port: int
    closed_to_tunnels: tuple[str, ...]

    def script(self) -> Script:
        """Returns the step that installs the enabled programs, and removes the others."""
        return Script(
            name="programs.sh",
            arguments=[str(self.ceiling), str(self.drain_below), str(self.drain_above)],
            programs=self._enabled(),
            variables={
                "UNTRIED_SWITCHES": "yes" if self.untried_switches else "",
                "DNS_PORT": str(self.dns_port),
                "CLOSED_TO_TUNNELS": " ".join(sorted(self.closed_to_tunnels)),
            },
        )

    def settings(self) -> dict[str, Any]:
        """Returns the settings by the words with which the plan names their changes."""
        return {
            "engine.exchangeNames": self.exchange_names,
            "engine.watchdog": self.watchdog,
            "battery.ceiling": self.ceiling,
            "battery.drainBelow": self.drain_below,
            "battery.drainAbove": self.drain_above,
            # Older states lack this key, and their plan must not name it as a change.
            **({"battery.untriedSwitches": True} if self.untried_switches else {}),
            **({"a name server on port 53": True} if self.dns_port else {}),
            **({"a tunnel": True} if self.closed_to_tunnels else {}),
        }

    def warn_of_battery(self, phone: str, printed: str | None) -> None:
        """Warns if the step has ``printed`` that the phone cannot limit its charge."""
        if battery.CHARGES_IN_FULL in (printed or ""):
            pulumi.warn(battery.warning(phone))
        elif battery.HAS_UNTRIED_SWITCH in (printed or ""):
            pulumi.warn(battery.untried_warning(phone, used=self.untried_switches))

    def _enabled(self) -> list[str]:
        watchdog = self.exchange_names if self.watchdog is None else self.watchdog
        switches = {
            "exchange_names": self.exchange_names,
            "watchdog": watchdog,
            "keep_reserves": watchdog,
            "limit_charging": self.ceiling < battery.FULL,
            "share_dns_port": bool(self.dns_port),
            "confine_tunnels": bool(self.closed_to_tunnels),
            "drain_phones": battery.drains(self.drain_below, self.drain_above),
        }
        return [name for name, on in switches.items() if on]
