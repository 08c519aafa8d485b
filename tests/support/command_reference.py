"""Writes docs/reference/commands.md: ``.venv/bin/python -m tests.support.command_reference``."""

import inspect
from pathlib import Path

import click

from cloudlet.cli.root import _SECTIONS, HELP, Section, cloudlet
from cloudlet.make.targets import TARGETS, WITH_SHELL_LINE

ROOT = Path(__file__).parents[2]
PAGE = ROOT / "docs" / "reference" / "commands.md"
# Click keeps the help option that a command gets from its first context.
TOP = click.Context(cloudlet, info_name="cloudlet", help_option_names=HELP)
WORDS = cloudlet.list_commands(TOP)
# The options that HEAD explains, with their make variables.
COMMON = {"--yes": "YES=1", "--verbose": "VERBOSE=1", "--json": "JSON=1", "--wide": "WIDE=1"}
# These commands serve work on cloudlet itself. The page links to their options.
EXPLAINED_ELSEWHERE = {
    "campaign": "[The campaign's page](../../load_test/campaign.md)",
    "lab": "[The simulator's page](../../cloudlet/simulator/README.md)",
}
# The guides explain the other commands, so the page has only the first line of their help.
WITH_WHOLE_HELP = {"add", "completion", "env", "forward", "secret"}
HEAD = """\
# Commands

<!-- Written by `.venv/bin/python -m tests.support.command_reference`. -->

This page lists each command with its options. `cloudlet COMMAND --help` has more details.

After `pip install`, type `cloudlet move notes_db phone-2 --yes`. In a clone, make forwards the
same command: `make move VOLUME=notes_db PHONE=phone-2 YES=1`. For what has no make target or
variable, a clone has `.venv/bin/python -m cloudlet`. `make refresh up` takes `FORCE` and `YES`.

`cloudlet` also accepts make's form, as in `cloudlet status JSON=1`, but not mixed with arguments or
options. As with make, such a line takes further variables from the environment, with a warning
if one chooses data. make expands `$$`,
`$(NAME)` and `${NAME}`, unless the value also has a lone `$`. `cloudlet` expands nothing.

Every command takes `--debug` (`DEBUG=1`), which
[logs each step](../guides/troubleshooting.md#write-a-debug-log). `--stack LAB` (`STACK=LAB`)
[chooses the lab](../guides/lab.md#select-a-lab). Several commands share these options; here and
below, make's variable is in brackets:

- `--yes` (`YES=1`) answers yes to every question.
- `--verbose` (`VERBOSE=1`) shows Pulumi's own display.
- `--json` (`JSON=1`) prints JSON.
- `--wide` (`WIDE=1`) shows all columns, and wraps no line.

The exit code is 0 for success, 1 after an error, 2 for a malformed command line, and 130 after
Ctrl-C. A command that runs Pulumi, or a program on a phone, ends with that program's exit code.
"""


def text(elsewhere=EXPLAINED_ELSEWHERE):
    commands = [cloudlet.get_command(TOP, word) for word in WORDS]
    parts = [HEAD]
    for section in Section:
        parts.append(f"## {section.value}\n")
        for command in commands:
            if _SECTIONS[command] is section:
                parts += [f"### {command.name}\n", *describe(command, TOP, elsewhere)]
    return "\n".join(parts)


def describe(command, parent, elsewhere):
    context = click.Context(command, parent, command.name, **command.context_settings)
    words = context.command_path.split()[1:]
    target = "-".join(words)
    known = TARGETS.get(target, [])
    variables = {it.option: f"`{it.name}={'1' if it.kind == 'flag' else '…'}`" for it in known}
    arguments = [it.name for it in known if not it.option] + ["CMD"] * (target in WITH_SHELL_LINE)
    options = {
        max(one.opts, key=len): record
        for one in command.params
        if isinstance(one, click.Option) and one.name not in ("stack", "debug")
        if (record := one.get_help_record(context))
    }
    common = [it for it in COMMON if it in options and variables.get(it) == f"`{COMMON[it]}`"]
    rows = [
        list_item(spelling, variables.get(option), meaning)
        for option, (spelling, meaning) in options.items()
        if option not in common
    ]
    pieces = [it for it in command.collect_usage_pieces(context) if rows or it != "[OPTIONS]"]
    usage = " ".join([context.command_path, *(f"[{it}]" for it in common), *pieces])
    make = " ".join(["make", target, *(f"{name}=…" for name in arguments)])
    if any(one.name == "APP" and one.kind == "optional argument" for one in known):
        make = make.replace(" APP=…", "") + f"` or `make {target} APP=…"
    if target == "restore":
        make = "make restore FILE=…` or `make restore APP=…"
    is_group = isinstance(command, click.Group)
    has_target = target in (*TARGETS, "ready")
    # A variable can also stand for a subcommand, as GET does for `secret get`.
    for variable in TARGETS.get(words[0], []):
        if [variable.option] == words[1:]:
            make, has_target = f"make {words[0]} {variable.name}=NAME", True
    yield f"`{usage}`" + (f" or `{make}`\n" if has_target and not is_group else "\n")
    help_text = inspect.cleandoc(command.help)
    yield (help_text if target in WITH_WHOLE_HELP else help_text.partition("\n\n")[0]) + "\n"
    if target in elsewhere:
        yield f"{elsewhere[target]} and `cloudlet {target} --help` have the details.\n"
        return
    if rows:
        yield "".join(rows)
    for inner in command.commands.values() if is_group else ():
        yield f"#### {' '.join(words)} {inner.name}\n"
        yield from describe(inner, context, elsewhere)


def list_item(spelling, variable, meaning):
    names = f"`{spelling}` ({variable})" if variable else f"`{spelling}`"
    return f"- {names}: {meaning}\n"


if __name__ == "__main__":
    PAGE.write_text(text(), encoding="utf-8")
