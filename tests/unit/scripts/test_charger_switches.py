"""The charge limit on each kind of charger, with BusyBox, in virtual time."""

import os
import signal
from contextlib import ExitStack, suppress

import pytest

from components.phones.battery import LimitState
from components.remote import shell
from tests.support.chargers import DRIVERS, HOUR, PROGRAM, SUPPLIES, ChargingPhone
from tests.support.fake_phone import ONE_ROUND, FakePhone, calling, wait_for

each_driver = pytest.mark.parametrize("driver", DRIVERS)
# The chargers of the other drivers differ from the first one only in their names.
each_kind = pytest.mark.parametrize("driver", ["pmi8998", "smbchg", "bq24190", "behaviour"])
BAND = (75, 80)
DOWN = ("restore.sh", "phone-1", "cloudlet", "yes", "yes", "yes")


@pytest.fixture
def booted(tmp_path):
    with ExitStack() as stack:

        def boot(driver="pmi8998", **settings):
            phone = FakePhone(tmp_path, "busybox")
            made = ChargingPhone(phone=phone, driver=DRIVERS[driver], **settings)
            stack.callback(made.kill)
            made.boot()
            return made

        yield boot


def span(charges):
    return min(charges), max(charges)


def stopped(phone):
    """Runs until the limit has stopped charging, after the test of the switch."""
    phone.run_until(lambda: phone.writes.count(False) >= 2 and not phone.is_on)
    return phone


@each_driver
def test_a_battery_stays_between_75_and_80_percent(booted, driver):
    phone = booted(driver)
    phone.run(HOUR / 4)
    assert span(phone.run(4 * HOUR)) == BAND
    assert (phone.state, phone.reboots) == (LimitState.PROVEN, 0)


@pytest.mark.parametrize("driver", ["pmi8998", "smbchg"])
def test_a_full_battery_comes_down_to_the_limit(booted, driver):
    phone = booted(driver, charge=100)
    phone.run(1.5 * HOUR)
    assert span(phone.run(HOUR)) == BAND


@pytest.mark.parametrize(("load", "charging_rate"), [(3, 30), (59, 59)])
def test_the_limits_hold_at_any_load_with_few_looks(booted, load, charging_rate):
    phone = booted(charge=76, load=load, charging_rate=charging_rate)
    stopped(phone)
    readings = phone.run(8 * HOUR)
    assert span(readings) == BAND
    assert len(readings) <= 8 * 60 * 0.6


def test_a_switch_that_cannot_be_tested_on_a_full_battery_waits_for_the_next_charge(booted):
    phone = booted("bq24190", charge=100)
    phone.run(HOUR / 4)
    assert (phone.state, False in phone.writes) == (LimitState.UNTESTED, False)
    phone.charge = 78
    phone.run(HOUR / 4)
    assert phone.state is LimitState.PROVEN


def test_an_unplugged_phone_is_tested_when_it_gets_power(booted):
    phone = booted(charge=95, is_plugged=False)
    phone.run(HOUR / 4)
    assert (phone.state, False in phone.writes) == (LimitState.UNTESTED, False)
    phone.is_plugged = True
    phone.run(HOUR / 4)
    assert phone.state is LimitState.PROVEN


@each_kind
@pytest.mark.parametrize("pretends", [False, True])
def test_a_switch_that_does_nothing_is_reported_and_left_alone(booted, driver, pretends):
    phone = booted(driver, stops=False, pretends=pretends)
    phone.run(HOUR / 2)
    assert phone.state is LimitState.NO_EFFECT
    phone.writes.clear()
    phone.boot()
    phone.run(HOUR / 2)
    assert (phone.state, phone.charge, phone.writes) == (LimitState.NO_EFFECT, 100, [True])


def test_a_switch_that_does_nothing_is_not_called_proven_on_a_full_battery(booted):
    phone = booted(charge=100, stops=False)
    phone.run(HOUR)
    assert (phone.state, phone.writes.count(False)) == (LimitState.UNTESTED, 1)


def test_a_new_kernel_gets_a_new_test(booted):
    phone = booted(stops=False)
    phone.run(HOUR / 4)
    phone.stops, phone.kernel = True, "7.2.0"
    phone.boot()
    phone.run(HOUR / 4)
    assert phone.state is LimitState.PROVEN


@each_kind
@pytest.mark.parametrize("fault", ["at once", "later", "unseen"])
def test_a_phone_whose_charger_does_not_resume_does_not_run_empty(booted, driver, fault):
    phone = booted(driver, load=40, resumes=fault == "later", pretends=fault == "unseen")
    if fault == "later":
        stopped(phone).resumes = False
    phone.run_until(lambda: phone.reboots)
    phone.writes.clear()
    phone.kernel = "7.2.0"
    phone.run(2 * HOUR)
    phone.boot()
    phone.run(HOUR / 4)
    assert min(phone.charges) >= 14
    assert (phone.state, phone.charge, phone.reboots) == (LimitState.NO_RESUME, 100, 1)
    assert False not in phone.writes


def test_plugging_the_cable_in_again_spares_the_reboot(booted):
    phone = booted(resumes=False)
    phone.run(HOUR)
    assert phone.state is LimitState.NOT_CHARGING
    phone.is_on = True
    phone.run(HOUR)
    assert (phone.state, phone.charge, phone.reboots) == (LimitState.NO_RESUME, 100, 0)


@each_kind
@pytest.mark.parametrize("stops", [1, 2], ids=["in the test", "at the ceiling"])
def test_a_power_cut_causes_no_reboot_and_does_not_cost_the_limit(booted, driver, stops):
    phone = booted(driver, load=40)
    phone.run_until(lambda: phone.writes.count(False) == stops)
    phone.is_plugged = phone.has_router = False
    phone.run_until(lambda: phone.charge < 8)
    # The router boots for minutes.
    phone.is_plugged = True
    phone.run(300)
    phone.has_router = True
    phone.run(1.5 * HOUR)
    assert (span(phone.run(HOUR)), phone.reboots) == (BAND, 0)


@each_kind
def test_the_last_loss_of_charge_in_a_power_cut_causes_no_reboot(booted, driver):
    phone = stopped(booted(driver, load=40))
    phone.is_plugged = phone.has_router = False
    phone.run_until(lambda: phone.charge < 12)
    phone.is_plugged = phone.has_router = True
    # The power returns between two looks, and the gauge follows late.
    for capacity in ("10", "9", "9", "10"):
        phone.gauge = {"capacity": capacity}
        phone.run(60)
    assert (phone.reboots, phone.state) == (0, LimitState.PROVEN)


def test_a_charger_that_does_not_resume_after_a_power_cut_gets_its_reboot(booted):
    phone = stopped(booted(load=40))
    phone.resumes = phone.is_plugged = phone.has_router = False
    phone.run_until(lambda: phone.charge < 12)
    phone.is_plugged = phone.has_router = True
    phone.run(HOUR / 4)
    assert (phone.reboots, phone.is_on) == (1, True)


def test_a_charger_that_does_not_resume_gets_its_reboot_without_the_wifi(booted):
    phone = stopped(booted("pmi8998", load=40))
    phone.resumes = phone.has_router = False
    phone.run_until(lambda: phone.reboots)
    phone.run(HOUR / 4)
    assert (phone.reboots, phone.is_on) == (1, True)


@pytest.mark.parametrize(("driver", "reboots"), [("pmi8998", 1), ("smbchg", 0), ("bq24190", 0)])
def test_a_pulled_cable_does_not_cost_the_limit(booted, driver, reboots):
    """Only a charger that cannot tell a cut input from a missing cable needs the reboot."""
    phone = stopped(booted(driver, load=40))
    phone.is_plugged = False
    phone.run_until(lambda: phone.charge < 8)
    phone.is_plugged = True
    phone.run(1.5 * HOUR)
    assert (span(phone.run(HOUR)), phone.reboots) == (BAND, reboots)


def test_a_driver_that_turns_its_input_on_again_is_stopped_again(booted):
    phone = stopped(booted("smbchg", charge=95))
    phone.is_on = True
    phone.run(60)
    assert not phone.is_on


@pytest.mark.parametrize(("survives", "deaths"), [(1, 1), (300, 2)])
def test_a_phone_with_a_worn_out_battery_does_not_die_again_and_again(booted, survives, deaths):
    phone = booted(survives=survives)
    phone.run(2 * HOUR)
    assert (phone.state, phone.deaths, phone.is_on) == (LimitState.WEAK, deaths, True)


def test_reboots_and_rare_crashes_do_not_cost_the_limit(booted):
    phone = booted()
    for number in (signal.SIGKILL, signal.SIGTERM, signal.SIGTERM, signal.SIGKILL):
        phone.run(HOUR / 2)
        phone.run_until(lambda: not phone.is_on)
        phone.kill(number)
        phone.boot()
    assert phone.state is LimitState.PROVEN


def test_a_phone_that_cannot_save_the_result_is_not_tested(booted):
    phone = booted()
    (phone.phone.root / "var/lib/cloudlet/limit-charging.proof.new").mkdir()
    phone.run(HOUR / 2)
    assert (phone.state, False in phone.writes) == (LimitState.UNSAVED, False)


@pytest.mark.parametrize("capacity", [None, "", "-22", "255", "full"])
def test_a_phone_charges_while_its_charge_cannot_be_read(booted, capacity):
    phone = stopped(booted())
    phone.gauge = {"capacity": capacity}
    phone.run(60)
    assert (phone.is_on, phone.state) == (True, LimitState.UNKNOWN_CHARGE)
    phone.gauge = {}
    phone.run(300)
    assert (phone.is_on, phone.state) == (False, LimitState.PROVEN)


@pytest.mark.parametrize("voltage", [{}, *({"voltage_now": it} for it in (None, "0", "4100000"))])
def test_a_gauge_that_is_stuck_does_not_empty_the_battery(booted, voltage):
    phone = booted(charge=87, load=40, gauge={"capacity": "87", **voltage})
    assert min(phone.run(4 * HOUR)) >= 10
    assert (phone.is_on, phone.state) == (True, LimitState.UNKNOWN_CHARGE)


def test_a_phone_that_cannot_count_its_deaths_stays_on_its_charger(booted):
    phone = booted()
    stopped(phone).run_until(lambda: phone.is_on)
    blocker = phone.phone.root / "var/lib/cloudlet/limit-charging.proof.new"
    blocker.mkdir()
    phone.survives = 300
    phone.run(HOUR)
    assert (phone.deaths, phone.is_on, phone.state) == (0, True, LimitState.UNSAVED)
    blocker.rmdir()
    phone.run(60)
    assert (phone.is_on, phone.state) == (False, LimitState.PROVEN)


def test_one_wrong_reading_does_not_reboot_the_phone(booted):
    phone = stopped(booted())
    for capacity in ("75", "0", "74"):
        phone.gauge = {"capacity": capacity}
        phone.run(60)
    assert phone.reboots == 0


def test_the_lowest_ceiling_of_a_program_does_not_empty_the_battery(booted):
    assert min(booted(ceiling=1, charge=30).run(2 * HOUR)) == 20


def look_of_drain_phones(phone):
    script = calling(
        shell.program("drain_phones.sh"), "look_after_others() { exit 0; }; main 10 55"
    )
    done = phone.phone.sh(phone.phone.text(f"sleep() {{ :; }}\n{script}"))
    assert done.returncode == 0, done.stderr


ENDS = {
    "its restart": ChargingPhone.start,
    "a reboot": ChargingPhone.boot,
    "the other program": look_of_drain_phones,
    "down": lambda phone: phone.phone.succeeds(*DOWN),
    "ceiling 100": lambda phone: phone.phone.succeeds("programs.sh", "100", "0", "100"),
}


@each_kind
@pytest.mark.parametrize("then", ENDS)
def test_a_phone_charges_again_after_the_program_was_killed(booted, driver, then):
    phone = stopped(booted(driver))
    phone.run_until(lambda: phone.charge < 79)
    phone.kill()
    assert (phone.is_on, phone.state) == (False, LimitState.OFF)
    ENDS[then](phone)
    phone.take_writes()
    assert phone.is_on


def test_the_other_program_leaves_a_running_limit_alone(booted):
    phone = stopped(booted())
    look_of_drain_phones(phone)
    phone.take_writes()
    assert not phone.is_on


def test_a_kill_in_the_test_leaves_no_verdict(booted):
    phone = booted(charge=90)
    phone.run_until(lambda: not phone.is_on)
    assert phone.state is LimitState.UNTESTED
    phone.kill()
    phone.start()
    phone.run(HOUR / 4)
    assert phone.state is LimitState.PROVEN


def with_switch(phone, file, text, capacity=90):
    for name, value in {"gauge/type": "Battery", "gauge/capacity": capacity, file: text}.items():
        phone.write(f"{SUPPLIES}/{name}", f"{value}\n")
    phone.write("run/mounted", "")
    phone.write("var/lib/cloudlet/limit-charging", "")
    return lambda: phone.read(f"{SUPPLIES}/{file}").strip()


@pytest.mark.parametrize("number", [signal.SIGTERM, signal.SIGHUP])
def test_the_phone_charges_at_once_when_the_program_is_stopped(phone, number):
    switch = with_switch(phone, "pm660-charger/status", "Charging")
    phone.write(f"{SUPPLIES}/gauge/status", "Charging\n")
    phone.program("sleep", "while [ -d /proc/$PPID ]; do /bin/sleep 0.05; done\n")
    with phone.started(f"set -- 80\n{phone.text(PROGRAM)}") as process:
        was_stopped = wait_for(lambda: switch() == "0")
        process.send_signal(number)
        process.wait(10)
    assert (was_stopped, switch()) == (True, "1")


def run_guarded(phone, looks):
    """Starts the program with a proven switch. The guard's wait ends when the test makes the file
    `wake`, and the program's own pauses end at once or never."""
    switch = with_switch(phone, "bq24190-charger/charge_type", "Fast")
    phone.write("proc/sys/kernel/osrelease", "7.1\n")
    phone.write("var/lib/cloudlet/limit-charging.proof", "proven 0 none unknown 7.1\n")
    phone.program(
        "sleep",
        f"""[ "$1" -gt 300 ] || {{ /bin/sleep 0.01; {"exit" if looks else "set -- never"}; }}
until [ "$1" != never ] && rm "$STATE/wake" 2>/dev/null; do
    [ -d /proc/$PPID ] || exit 1
    /bin/sleep 0.02
done
""",
    )
    process = phone.started(f"set -- 80\n{phone.text(PROGRAM)}")
    assert wait_for(lambda: switch() == "N/A")
    return process, switch


@pytest.mark.parametrize("fault", [None, signal.SIGSTOP, signal.SIGKILL])
def test_the_phone_charges_again_if_the_program_hangs_or_stays_dead(phone, fault):
    process, switch = run_guarded(phone, looks=not fault)
    wake, beats = phone.state / "wake", phone.root / "run/cloudlet-limit-charging.heartbeat"
    try:
        if fault:
            assert wait_for(lambda: beats.exists() and bool(beats.read_text()))
            process.send_signal(fault)
        if fault == signal.SIGKILL:
            process.wait()
        for _ in range({None: 4, signal.SIGSTOP: 2, signal.SIGKILL: 1}[fault]):
            wake.touch()
            assert wait_for(lambda: not wake.exists())
            if not fault:
                for _ in range(2):
                    before = beats.read_text()
                    assert wait_for(lambda last=before: beats.read_text() not in ("", last))
        if fault:
            assert wait_for(lambda: switch() == "Fast")
            # The init system then starts it again.
            assert process.wait(10) == -signal.SIGKILL
        else:
            assert (switch(), process.poll()) == ("N/A", None)
    finally:
        with suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()


@pytest.mark.parametrize(("found", "limited"), [("100", "80"), ("90", "80"), ("60", "60")])
def test_a_kernel_that_takes_a_limit_gets_it_and_down_restores_the_owners(phone, found, limited):
    threshold = with_switch(phone, "gauge/charge_control_end_threshold", found)
    other = with_switch(phone, "pm660-charger/status", "Charging")
    # The first run ends as if it was killed.
    for _ in range(2):
        assert phone.sh(ONE_ROUND + phone.text(PROGRAM), "80").stderr == ""
    assert (threshold(), other()) == (limited, "Charging")
    phone.succeeds(*DOWN)
    assert threshold() == found


@pytest.mark.parametrize(
    ("charges", "state"), [("70 80 81", "proven"), ("100 99 100", "proven"), ("70 85", "no-effect")]
)
def test_a_limit_that_the_kernel_ignores_is_reported(phone, charges, state):
    first, rest = charges.split(maxsplit=1)
    with_switch(phone, "gauge/charge_control_end_threshold", "100", first)
    pause = f"""rest='{rest}'
pause() {{
    set -- $rest; [ $# != 0 ] || exit
    echo "$1" >/{SUPPLIES}/gauge/capacity; shift; rest=$*
}}
"""
    phone.sh(phone.text(calling(PROGRAM, f"{pause}main 80")))
    assert phone.read("run/cloudlet-limit-charging.state").split()[1:] == ["80", state]


WITHOUT_SWITCH = {
    "no battery": {"pm660-charger/type": "USB", "pm660-charger/status": "Full"},
    "a mouse": {"hid/type": "Battery", "hid/scope": "Device", "pm660-charger/status": "Full"},
    "qcom_battmgr": {"qcom-battmgr-bat/type": "Battery", "qcom-battmgr-usb/online": "1"},
    "pm8916_lbc": {"pm8916-bms-vm/type": "Battery", "pm8916-lbc-chgr/online": "1"},
    "no inhibit": {"gauge/type": "Battery", "gauge/charge_behaviour": "[auto] force-discharge"},
}


@pytest.mark.parametrize("kind", WITHOUT_SWITCH)
def test_a_phone_without_a_battery_or_a_switch_runs_no_program_until_it_has_both(phone, kind):
    for file, text in WITHOUT_SWITCH[kind].items():
        phone.write(f"{SUPPLIES}/{file}", f"{text}\n")
    before = phone.files()
    assert phone.succeeds("programs.sh", "80", "0", "100", LIMIT_CHARGING=PROGRAM) == ""
    assert phone.succeeds("programs_state.sh", "limit-charging=0") == ""
    assert phone.files() == before

    for file, text in {"new/type": "Battery", "qcom-smbchg-usb/online": "1"}.items():
        phone.write(f"{SUPPLIES}/{file}", f"{text}\n")
    assert "limit-charging is missing" in phone.succeeds("programs_state.sh", "limit-charging=0")
    printed = phone.succeeds("programs.sh", "80", "0", "100", LIMIT_CHARGING=PROGRAM)
    assert printed == "started cloudlet-limit-charging\n"
    # Docker may wait long for the wifi, and the charger may still be off.
    assert "before docker" in phone.read("etc/init.d/cloudlet-limit-charging")


def test_a_switch_that_cloudlet_has_not_used_is_not_touched(phone):
    phone.write(f"{SUPPLIES}/gauge/type", "Battery\n")
    phone.write(f"{SUPPLIES}/bq24190-charger/charge_type", "N/A\n")
    phone.succeeds("programs.sh", "100", "0", "100")
    phone.succeeds(*DOWN)
    assert phone.read(f"{SUPPLIES}/bq24190-charger/charge_type") == "N/A\n"
