"""Who may log in to a phone: its keys, its rule for passwords, and the way back."""

from __future__ import annotations

import pytest

from tests.support.fake_phone import FakePhone

KEYS = "home/.ssh/authorized_keys"
RULE = "etc/ssh/sshd_config.d/10-cloudlet.conf"
ADA, BOB, EVE = (f"ssh-ed25519 AAAA{name}" for name in ("ada", "b+b/", "eve="))
# Like sshd, it obeys the file only if its settings include that folder.
SSHD = """
root=${STATE%/*}/root
[ ! -e "$STATE/broken" ] || { echo 'line 3: Bad configuration option'; exit 255; }
cat "$STATE/own" 2>/dev/null
case $3 in *",addr=$(cat "$STATE/open" 2>/dev/null),"*) exit 0 ;; esac
if [ -e "$STATE/includes" ]; then grep -hs publickey "$root"/etc/ssh/sshd_config.d/* || true; fi
"""


@pytest.fixture(params=["openrc", "systemd"])
def contacted(phone: FakePhone, request: pytest.FixtureRequest) -> FakePhone:
    if request.param == "systemd":
        phone.with_systemd()
    for name, body in {
        "sshd.pam": SSHD,
        "getent": "",
        "systemd-run": "",
        "unix_chkpwd": "exit 1",
    }.items():
        phone.program(name, body)
    # No timer starts.
    phone.program("setsid", '[ "$1" = sh ] || exec "$@"\n')
    for state in ("sshd.on", "includes"):
        (phone.state / state).touch()
    phone.write("etc/passwd", f"me:x:1000:1000::{phone.root}/home:/bin/sh\n")
    phone.write(KEYS, f"{ADA} cloudlet\n")
    (phone.root / KEYS).chmod(0o600)
    return phone


def wanting(**admins: str) -> dict[str, str]:
    lines = "\n".join(f"{key} cloudlet:{name}" for name, key in admins.items())
    return {"KEYS": lines or f"{ADA} cloudlet", "ONLY": "yes" if lines else "no", "ROLL_BACK": ""}


def begin(phone: FakePhone, passwords: str, **admins: str) -> str:
    return phone.succeeds("admission.sh", "change", "me", passwords, **wanting(**admins)).strip()


def change(phone: FakePhone, passwords: str, **admins: str) -> None:
    phone.succeeds("admission.sh", "confirm", begin(phone, passwords, **admins))
    assert "differs" not in look(phone, passwords, **admins)


def look(phone: FakePhone, passwords: str, **admins: str) -> str:
    return phone.succeeds("admission.sh", "look", "me", passwords, **wanting(**admins))


def reloads(phone: FakePhone) -> int:
    calls = (call for call in phone.calls() if call[0] != "setsid")
    return sum("sshd" in call and "reload" in " ".join(call) for call in calls)


def test_the_list_replaces_first_contacts_and_keeps_the_owners_lines(contacted: FakePhone) -> None:
    owners = f"# {BOB} cloudlet\n\nno-pty {EVE} eve@home"
    contacted.write(KEYS, f"{ADA} cloudlet\n{BOB} cloudlet\n{owners}")
    before = contacted.files()
    assert look(contacted, "anywhere", ada=ADA).split() == [
        "differs=keys",
        "removed=cloudlet",
        "unlisted=eve@home",
    ]
    assert contacted.files() == before
    change(contacted, "anywhere", ada=ADA)
    assert contacted.files()[f"root/{KEYS}"] == (0o100600, f"{owners}\n{ADA} cloudlet:ada\n")
    assert reloads(contacted) == 0


def test_a_removed_key_also_goes_from_the_line_that_flashing_left(contacted: FakePhone) -> None:
    contacted.write(KEYS, f"{BOB} bob@laptop\n{ADA} cloudlet\n")
    change(contacted, "anywhere", ada=ADA, bob=BOB)
    change(contacted, "anywhere", ada=ADA)
    assert contacted.read(KEYS) == f"{ADA} cloudlet:ada\n"


def test_without_the_list_only_the_own_key_and_first_contacts_stay(contacted: FakePhone) -> None:
    contacted.write(KEYS, f"{ADA} cloudlet:ada\n{BOB} cloudlet:bob\n{EVE} cloudlet\n")
    change(contacted, "anywhere")
    assert contacted.read(KEYS) == f"{EVE} cloudlet\n{ADA} cloudlet\n"


def test_another_first_contact_does_not_repeat_an_admins_key(contacted: FakePhone) -> None:
    change(contacted, "anywhere", ada=ADA)
    contacted.succeeds("contact.sh", "phone-2", "me", "1000", PUBLIC_KEY=f"{ADA} cloudlet")
    assert contacted.read(KEYS) == f"{ADA} cloudlet:ada\n"


@pytest.mark.parametrize(("old", "new"), [("anywhere", "cable"), ("cable", "anywhere")])
def test_a_roll_back_restores_both_files_and_wins_over_a_late_confirmation(
    contacted: FakePhone, old: str, new: str
) -> None:
    change(contacted, old, ada=ADA)
    before = {name: text for name, (_, text) in contacted.files().items()}
    contacted.calls()
    folder = begin(contacted, new, bob=BOB)
    assert (contacted.root / RULE).exists() == (new == "cable")
    contacted.succeeds("admission.sh", "roll_back", folder)
    assert {name: text for name, (_, text) in contacted.files().items()} == before
    assert reloads(contacted) == 2
    assert "has rolled back" in contacted.fails("admission.sh", "confirm", folder)


def test_the_timer_of_an_interrupted_change_does_not_undo_the_next(contacted: FakePhone) -> None:
    interrupted = begin(contacted, "cable", ada=ADA)
    assert look(contacted, "cable", ada=ADA) == "differs=unconfirmed\n"
    change(contacted, "cable", ada=ADA)
    contacted.succeeds("admission.sh", "roll_back", interrupted)
    assert look(contacted, "cable", ada=ADA) == ""
    assert reloads(contacted) == 2


@pytest.mark.parametrize(
    ("fault", "words"),
    [
        ("broken", "sshd refuses its settings, so they stay as they were: line 3"),
        ("includes", "sshd does not obey"),
        ("sshd.on", "the service sshd did not read its settings again"),
    ],
)
def test_a_rule_that_would_not_work_fails_and_leaves_nothing(
    contacted: FakePhone, fault: str, words: str
) -> None:
    file = contacted.state / fault
    file.unlink() if file.exists() else file.touch()
    before = contacted.files()
    assert words in contacted.fails("admission.sh", "change", "me", "cable", **wanting(bob=BOB))
    assert contacted.files() == before


def test_destroy_keeps_the_rule_and_names_it(contacted: FakePhone) -> None:
    change(contacted, "cable")
    printed = contacted.succeeds("restore.sh", "phone-2", "me", "yes", "yes", "yes")
    assert f"password_rule={contacted.root / RULE}\n" in printed
    assert "differs" not in look(contacted, "cable")


def guarded(phone: FakePhone) -> str:
    *_, match, rule = phone.read(RULE).splitlines()
    assert rule == "AuthenticationMethods publickey"
    return match.removeprefix("Match User ")


def test_the_rule_covers_root_and_each_user_that_the_lab_has_had(contacted: FakePhone) -> None:
    change(contacted, "cable")
    assert guarded(contacted) == "me,root"
    contacted.succeeds("admission.sh", "change", "next", "cable", KEYS="", ROLL_BACK="")
    assert guarded(contacted) == "me,next,root"


def test_the_rule_covers_the_images_user_if_that_has_the_public_pin(contacted: FakePhone) -> None:
    contacted.program("unix_chkpwd", """[ "$1 $(tr '\\0' .)" = 'user 147147.' ]\n""")
    change(contacted, "cable")
    assert guarded(contacted) == "me,root,user"


def test_an_upgrade_does_not_open_the_logins_of_other_users(contacted: FakePhone) -> None:
    released = (
        "# Made by cloudlet: passwords over the USB cable only.\n"
        "AuthenticationMethods publickey\n"
        "Match LocalAddress 172.16.42.1 Address 172.16.42.0/24,!172.16.42.1\n"
        "AuthenticationMethods any\nMatch Address fe80::*%usb0\nAuthenticationMethods any\n"
    )
    contacted.write(RULE, released)
    assert look(contacted, "cable") == ""
    change(contacted, "cable", bob=BOB)
    assert contacted.read(RULE) == released
    change(contacted, "anywhere")
    assert not (contacted.root / RULE).exists()


def test_adopt_changes_no_admins_key(contacted: FakePhone) -> None:
    contacted.write(KEYS, keys := f"{BOB} cloudlet:bob\n{ADA} cloudlet\n")
    only_rule = {"KEYS": "", "ONLY": "no", "ROLL_BACK": ""}
    printed = contacted.succeeds("admission.sh", "look", "me", "cable", **only_rule)
    assert printed == "differs=passwords\n"
    contacted.succeeds("admission.sh", "change", "me", "cable", **only_rule)
    assert (contacted.read(KEYS), guarded(contacted)) == (keys, "me,root")


@pytest.mark.parametrize("interactive", ["no", "yes"])
def test_an_sshd_without_include_passes_only_if_it_takes_no_password(contacted, interactive):
    (contacted.state / "includes").unlink()
    own = f"passwordauthentication no\nkbdinteractiveauthentication {interactive}\n"
    (contacted.state / "own").write_text(own)
    done = contacted.run("admission.sh", "change", "me", "cable", settings=wanting())
    assert (done.returncode == 0) == (interactive == "no")
    assert ("set ssh.allowPasswords to anywhere" in done.stderr) == (interactive == "yes")


def test_the_owners_exception_for_the_wifi_is_found_and_refused(contacted: FakePhone) -> None:
    contacted.program("ip", "echo '2: wlan0    inet 192.168.8.11/24 scope global wlan0'\n")
    change(contacted, "cable")
    (contacted.state / "open").write_text("192.168.8.11")
    assert look(contacted, "cable") == "differs=passwords\n"
    assert "does not obey" in contacted.fails("admission.sh", "change", "me", "cable", **wanting())


def test_no_key_goes_if_the_old_ones_cannot_be_saved(contacted: FakePhone) -> None:
    contacted.program("cp", 'case $2 in */old) exit 1 ;; esac; cat "$2" >"$3"')
    done = contacted.run("admission.sh", "change", "me", "anywhere", settings=wanting(bob=BOB))
    assert (done.returncode, contacted.read(KEYS)) == (1, f"{ADA} cloudlet\n")
    assert "check that the disk is not full" in done.stderr
    contacted.place_of("cp").unlink()
    change(contacted, "anywhere", bob=BOB)
    assert contacted.read(KEYS) == f"{BOB} cloudlet:bob\n"
