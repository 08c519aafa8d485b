"""Texts for a phone: quoted, short on the command line, secrets only on standard input."""

from __future__ import annotations

import shlex
import subprocess
from pathlib import Path

import pytest

import components
from components.remote import shell

SCRIPTS = Path(components.__file__).parent / "scripts"
AWKWARD = ["plain", "two words", "it's", "$(reboot)", "; rm -rf /", 'a"b', "-n", "", "back\\slash"]


@pytest.mark.parametrize("value", AWKWARD)
@pytest.mark.integration
def test_an_argument_reaches_the_script_as_it_is(value: str) -> None:
    line = shell.command(value)
    done = subprocess.run(  # the script prints its first argument
        ["sh", "-c", line], input='printf %s "$1"', capture_output=True, text=True, check=True
    )
    assert done.stdout == value


@pytest.mark.parametrize("value", AWKWARD)
@pytest.mark.integration
def test_a_secret_reaches_the_script_as_it_is(value: str) -> None:
    text = shell.script("lib.sh", {"SECRET": value}) + 'printf %s "$SECRET"'
    done = subprocess.run(["sh", "-s"], input=text, capture_output=True, text=True, check=True)
    assert done.stdout == value


def test_a_secret_stands_in_no_command_line() -> None:
    assert shlex.split(shell.command("cloudlet", root=True))[-3:] == ["-s", "--", "cloudlet"]


def test_comments_are_stripped_except_those_of_a_file_that_a_script_writes() -> None:
    text = """# What it is for.
main() {
	# Why.
	cat <<-END
		#!/sbin/openrc-run
		# For whoever finds it on the phone.
	END
	echo "$#" # beside a command
	bits=$((1 << 4))
	# Gone as well.
}
"""
    assert shell.without_comments(text) == (
        "main() {\n\tcat <<-END\n\t\t#!/sbin/openrc-run\n"
        "\t\t# For whoever finds it on the phone.\n\tEND\n"
        '\techo "$#" # beside a command\n\tbits=$((1 << 4))\n}\n'
    )


def test_what_a_script_writes_into_a_file_keeps_its_comments() -> None:
    assert "#!/sbin/openrc-run" in shell.text("engine.sh")


LIBRARY = """set -eu
FOLDER=/var/lib/x
FILE=$FOLDER/file
OTHER=/tmp
die() {
	echo "$*" >&2
	exit 1
}
read_file() { cat "$FILE" || die "no file"; }
unused() {
	for each in "$OTHER"; do
		echo "$each"
	done
}
"""


def test_a_script_gets_the_functions_and_constants_that_it_needs_and_no_others() -> None:
    assert shell.needed_parts(LIBRARY, "read_file\n") == (
        "set -eu\nFOLDER=/var/lib/x\nFILE=$FOLDER/file\n"
        'die() {\n\techo "$*" >&2\n\texit 1\n}\n'
        'read_file() { cat "$FILE" || die "no file"; }\n'
    )
    assert shell.needed_parts(LIBRARY, "true\n") == "set -eu\n"


def test_the_library_has_no_line_that_every_script_gets_but_its_options() -> None:
    always = shell.needed_parts(shell.text("lib.sh"), "").splitlines()
    assert [line.split()[0] for line in always] == ["set", "export"]


def test_facts_are_read_from_lines_and_noise_is_left_out() -> None:
    text = "a=1\nnoise\nmodel = LGE Nexus 5 \nos=a=b\n"
    assert shell.parse_facts(text) == {"a": "1", "model": "LGE Nexus 5", "os": "a=b"}


@pytest.mark.parametrize("path", sorted(SCRIPTS.rglob("*.sh")), ids=lambda path: path.name)
def test_nothing_runs_before_the_whole_script_is_read(path: Path) -> None:
    """A script arrives on standard input: a command in it could otherwise eat the rest."""
    lines = [line for line in path.read_text().splitlines() if line.strip()]
    if path.name != "lib.sh" and path.parent.name != "include":
        assert lines[-1] == 'main "$@"'


def test_no_script_switches_a_check_off_for_its_whole_file_or_without_a_reason() -> None:
    """shellcheck applies a directive to the whole file if it stands before the first command."""
    faults = []
    for path in sorted(SCRIPTS.rglob("*.sh")):
        in_head = True
        for line in map(str.strip, path.read_text().splitlines()):
            in_head = in_head and (not line or line.startswith("#"))
            is_switch = line.startswith("# shellcheck") and "disable=" in line
            if is_switch and (in_head or " # " not in line):
                faults.append(f"{path.name}: {line}")
    assert faults == []
