"""Chargers whose switch nobody has tried on a phone: `battery.untriedSwitches`."""

from __future__ import annotations

import os
import signal
from collections.abc import Generator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from subprocess import Popen

import pytest

from components.phones import battery
from components.remote import shell
from tests.support.fake_phone import FakePhone, wait_for

SUPPLIES = "sys/class/power_supply"
PROGRAM = shell.program("limit_charging.sh")
# The file, and the values that stop and resume.
SWITCHES = [
    ("bq24190-charger/charge_type", "N/A\n", "Fast\n"),
    ("pmi8998-charger/status", "0\n", "1\n"),
    ("pm660-charger/status", "0\n", "1\n"),
]


@dataclass
class Charger:
    """A phone with such a charger, and a ceiling of 80 percent."""

    phone: FakePhone
    file: str
    stop: str
    resume: str

    def charges(self) -> bool | None:
        return {self.resume: True, self.stop: False}.get(self.phone.read(self.file))

    def at(self, percent: int | str) -> bool | None:
        """Whether it charges after the program's next look at the battery."""
        self.phone.write(f"{SUPPLIES}/gauge/capacity", f"{percent}\n")
        asleep = self.phone.state / "asleep"
        asleep.unlink()
        assert wait_for(asleep.exists)
        return self.charges()

    @contextmanager
    def program(self, *arguments: str) -> Generator[Popen[bytes]]:
        self.phone.program(
            "minute", 'touch "$STATE/asleep"; while [ -e "$STATE/asleep" ]; do sleep 0.02; done\n'
        )
        text = "sleep() { minute; }\n" + self.phone.text(PROGRAM)
        with self.phone.started(f"set -- 80 {' '.join(arguments)}\n{text}") as process:
            try:
                assert wait_for((self.phone.state / "asleep").exists)
                yield process
            finally:
                with suppress(ProcessLookupError):
                    os.killpg(process.pid, signal.SIGKILL)


@pytest.fixture(params=SWITCHES, ids=lambda switch: switch[0])
def charger(request: pytest.FixtureRequest, phone: FakePhone) -> Charger:
    file, stop, resume = request.param
    phone.write(f"{SUPPLIES}/gauge/type", "Battery\n")
    phone.write(f"{SUPPLIES}/gauge/capacity", "78\n")
    phone.write(f"{SUPPLIES}/{file}", resume)
    return Charger(phone, f"{SUPPLIES}/{file}", stop, resume)


def test_the_charger_stops_at_the_ceiling_and_resumes_well_below(charger: Charger) -> None:
    with charger.program("untried"):
        assert [charger.at(percent) for percent in (79, 80, 76, 75)] == [True, False, False, True]


def test_the_charger_resumes_if_the_charge_is_unknown(charger: Charger) -> None:
    with charger.program("untried"):
        assert [charger.at(90), charger.at("")] == [False, True]


def test_the_switch_is_used_only_on_request(charger: Charger) -> None:
    with charger.program():
        assert charger.at(95)


def test_the_kernels_usual_switch_is_preferred(charger: Charger) -> None:
    charger.phone.write(f"{SUPPLIES}/gauge/charge_control_end_threshold", "100\n")
    with charger.program("untried"):
        assert charger.at(95)


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_the_charger_resumes_when_the_program_starts_and_when_it_ends(
    charger: Charger, number: int
) -> None:
    charger.phone.write(charger.file, charger.stop)
    with charger.program("untried") as process:
        assert charger.charges()
        assert charger.at(90) is False
        process.send_signal(number)
        process.wait(10)
        assert charger.charges()


@pytest.mark.parametrize("asked", ["", "yes"])
def test_the_phone_reports_the_switch_and_gets_the_request(charger: Charger, asked: str) -> None:
    printed = charger.phone.succeeds(
        "programs.sh",
        *("80", "0", "100"),
        LIMIT_CHARGING=PROGRAM,
        UNTRIED_SWITCHES=asked,
    )
    assert battery.HAS_UNTRIED_SWITCH in printed
    service = charger.phone.read("etc/init.d/cloudlet-limit-charging")
    assert ("limit-charging 80 untried" in service) == bool(asked)
