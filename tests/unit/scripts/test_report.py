"""The scripts of a report, under a phone's shells."""

SUPPLY = "sys/class/power_supply"


def test_the_self_test_lets_the_battery_charge_again(phone):
    phone.program("sleep", "")
    phone.write(f"{SUPPLY}/battery/charge_behaviour", "[auto] inhibit-charge\n")
    assert "read inhibit-charge" in phone.succeeds("self_test.sh", "charge")
    assert phone.read(f"{SUPPLY}/battery/charge_behaviour") == "auto\n"


def test_the_self_test_leaves_an_untried_switch_alone(phone):
    phone.write(f"{SUPPLY}/bq24190-charger/charge_type", "Fast\n")
    before = phone.files()
    assert phone.succeeds("self_test.sh", "charge").strip() == "the kernel has no usual switch"
    assert phone.files() == before


def test_the_report_has_the_firewall_and_a_program_that_has_stopped(phone):
    phone.with_firewall()
    phone.write("etc/init.d/cloudlet-watchdog", "")
    lines = phone.succeeds("report.sh", "facts").splitlines()
    assert "cloudlet-watchdog: runs: no, at boot: no" in lines
    assert "firewall rule: tcp dport 22 accept" in lines


def test_the_report_has_each_of_dockers_warnings_once(phone):
    lines = [
        'time="1" level=error msg=a',
        'time="2" level=info msg=b',
        'time="3" level=error msg=a',
    ]
    phone.write("var/log/docker.log", "\n".join(lines) + "\n")
    assert phone.succeeds("report.sh", "log").splitlines() == lines[:1]
