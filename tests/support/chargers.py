"""Phones with a battery and a charger, on which limit_charging.sh runs in virtual time.

Each charger shows what its driver in Linux's ``drivers/power/supply`` shows, and takes only the
values that the driver takes. A write to any other file fails the test.
"""

import os
import signal
from dataclasses import dataclass, field

from components.phones.battery import parse_limit
from components.remote import shell
from tests.support.fake_phone import FakePhone, calling

SUPPLIES = "sys/class/power_supply"
PROGRAM = shell.program("limit_charging.sh")
HOUR = 3600
# The program names each pause, and waits until the test has let that time pass.
_VIRTUAL_TIME = """
pause() { echo "$1"; read -r _ || kill -9 $$; }
reboot() { echo reboot; }
sync() { :; }
guard() { :; }
"""


@dataclass(frozen=True, kw_only=True)
class Driver:
    """``takes`` says for each accepted value whether it turns charging on."""

    switch: str
    takes: dict[str, bool]
    cuts_input: bool

    def files(self, *, is_on, is_plugged, status):
        """The charger's files. ``status`` is the battery's true one."""
        folder, file = self.switch.split("/")
        if file == "charge_behaviour":
            shown = "[auto] inhibit-charge" if is_on else "auto [inhibit-charge]"
            return {self.switch: shown, "gauge/status": status, "usb/online": int(is_plugged)}
        shown = {f"{folder}/type": "USB", f"{folder}/online": int(is_plugged)}
        if file == "charge_type":
            # The driver adds a battery without figures.
            extra = {"type": "Battery", "status": status, "online": 1}
            shown |= {f"bq24190-battery/{name}": value for name, value in extra.items()}
            return shown | {self.switch: "Fast" if is_on else "N/A"}
        if file == "status":
            shown[f"{folder}/online"] = int(is_plugged and is_on)
        return shown | {f"{folder}/status": status}


_NUMBERS = {"0": False, "1": True}
DRIVERS = {
    **{
        chip: Driver(switch=f"{chip}-charger/status", takes=_NUMBERS, cuts_input=True)
        for chip in ("pmi8998", "pm660", "pm8150b", "pm7250b")
    },
    "smbchg": Driver(switch="qcom-smbchg-usb/online", takes=_NUMBERS, cuts_input=True),
    "bq24190": Driver(
        switch="bq24190-charger/charge_type", takes={"N/A": False, "Fast": True}, cuts_input=False
    ),
    "behaviour": Driver(
        switch="gauge/charge_behaviour",
        takes={"inhibit-charge": False, "auto": True},
        cuts_input=False,
    ),
}


@dataclass(kw_only=True)
class ChargingPhone:
    """Rates are in percent an hour. The charger's setting survives a reboot."""

    phone: FakePhone
    driver: Driver
    charge: float = 70
    ceiling: int = 80
    charging_rate: float = 50
    load: float = 20
    is_plugged: bool = True
    has_router: bool = True
    is_on: bool = True
    # Faults. A charger that does not resume is cured by a reboot.
    stops: bool = True
    resumes: bool = True
    # It reports what it was told, whatever it does.
    pretends: bool = False
    # The phone dies after so many seconds without input.
    survives: float = float("inf")
    # Files of the gauge that show a fixed text, or cannot be read.
    gauge: dict[str, str | None] = field(default_factory=dict)
    kernel: str = "7.1.0"

    def __post_init__(self):
        self.charges, self.writes = [], []
        self.boots = self.reboots = self.deaths = 0
        self._told = self.is_on
        self._shown, self._unfed = {}, 0
        self._process = None

    @property
    def state(self):
        """What `status` gets."""
        printed = self.phone.sh(
            self.phone.text(calling(shell.script("survey.sh"), "battery"))
        ).stdout
        return parse_limit(shell.parse_facts(printed)["charge_limit"]).state

    def boot(self):
        self.kill()
        self.boots += 1
        for file in self.phone.root.glob("run/*"):
            file.unlink()
        self.phone.write("run/mounted", "")
        self.phone.write("var/lib/cloudlet/limit-charging", "")
        self.phone.write("proc/sys/kernel/random/boot_id", f"boot-{self.boots}\n")
        self.phone.write("proc/sys/kernel/osrelease", f"{self.kernel}\n")
        self.is_on, self._unfed = self.is_on or not self.resumes, 0
        self.start()

    def start(self):
        self._show()
        text = self.phone.text(calling(PROGRAM, f"{_VIRTUAL_TIME}main {self.ceiling}"))
        self._process = self.phone.logged_in(text)
        self._await_pause()

    def kill(self, number=signal.SIGKILL):
        if self._process:
            with self._process as process:
                process.send_signal(number)
                process.wait(10)
                assert process.stderr.read() == b""
            self._process = None
            self.take_writes()

    def run(self, seconds):
        """Lets the time pass, and returns the gauge's true readings in it."""
        first = len(self.charges)
        while seconds > 0:
            seconds -= self._pause
            self._pass(self._pause)
            if self._unfed >= self.survives:
                self.deaths += 1
                self.boot()
                continue
            self._show()
            self._process.stdin.write(b"\n")
            self._process.stdin.flush()
            self._await_pause()
        return self.charges[first:]

    def run_until(self, condition):
        for _ in range(12 * 60):
            if condition():
                return
            self.run(1)
        raise AssertionError(f"it did not happen; the battery has {self.charge:.0f} %")

    def take_writes(self):
        """Acts on each file that was written, even with the value that it showed."""
        for name in [*self._shown]:
            file = self.phone.root / SUPPLIES / name
            if file.is_file() and file.stat().st_mtime:
                assert name == self.driver.switch
                self._told = self.driver.takes[file.read_text().strip()]
                self.writes.append(self._told)
                if self.resumes if self._told else self.stops:
                    self.is_on = self._told
                del self._shown[name]
        self._show()

    def _await_pause(self):
        line = self._process.stdout.readline().decode().strip()
        assert line, self._process.stderr.read()
        if line == "reboot":
            self.reboots += 1
            self._process.stdout.readline()
            self.kill(signal.SIGTERM)
            self.boot()
        else:
            self._pause = int(line)
            self.take_writes()

    def _pass(self, seconds):
        is_fed = self.is_plugged and (self.is_on or not self.driver.cuts_input)
        self._unfed = 0 if is_fed else self._unfed + seconds
        # Even with power, the battery covers the peaks of the load.
        rate = -self.load / 2 if is_fed else -self.load
        if self.is_plugged and self.is_on:
            rate = self.charging_rate
        self.charge = min(100, self.charge + rate * seconds / HOUR)
        assert self.charge > 0, "the phone has run empty"
        self.charges.append(int(self.charge))

    def _status(self, is_on):
        if self.is_plugged and is_on:
            return "Full" if self.charge == 100 else "Charging"
        return "Discharging" if self.driver.cuts_input or not self.is_plugged else "Not charging"

    def _show(self):
        is_on = self._told if self.pretends else self.is_on
        gauge = {
            "type": "Battery",
            "status": "Unknown",
            "capacity": int(self.charge),
            "voltage_now": 3_400_000 + 8_000 * int(self.charge),
        }
        files = {f"gauge/{name}": value for name, value in (gauge | self.gauge).items()}
        files |= self.driver.files(
            is_on=is_on, is_plugged=self.is_plugged, status=self._status(is_on)
        )
        for name, value in files.items():
            if self._shown.get(name, ()) != value:
                file = self.phone.root / SUPPLIES / name
                # A read that fails gives the shell an empty line, too.
                self.phone.write(f"{SUPPLIES}/{name}", "" if value is None else f"{value}\n")
                os.utime(file, (0, 0))
        self._shown = files
        self.phone.write("sys/class/net/wlan0/operstate", "up\n" if self.has_router else "down\n")
