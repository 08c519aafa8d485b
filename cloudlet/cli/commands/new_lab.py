import re

import click

from cloudlet.cli import prepare
from cloudlet.cli.root import Section, command, echo
from cloudlet.operations.configuration.lab_file import QUESTIONS
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project.hints import hint
lazy from cloudlet.operations.configuration.new_lab import new_lab
lazy from components.config.names import LONGEST_LAB

_ANSWERS = [
    click.Option([f"--{field.replace('_', '-')}"], help=f"{question} Example: {example}.")
    for field, (question, example) in QUESTIONS.items()
]


@command(Section.LAB, params=_ANSWERS)
@click.argument("name")
def run(name: str, **answers: str | None) -> None:
    """Ask a few questions, and write a lab's file for real phones."""
    # Hostnames cut a longer name, so two labs could share them.
    if not re.fullmatch(r"[a-z0-9][a-z0-9-]*", name) or len(name) > LONGEST_LAB:
        wrong = f"{name!r} cannot be a lab's name; " if name else ""
        raise OperationError(
            f"{wrong}name the lab, as in `{hint('new-lab', name='school')}`, with lower-case "
            f"letters, digits and hyphens, at most {LONGEST_LAB} of them"
        )
    prepare.stack(name, create=True, check=False, secrets=False)
    given = {field: answer for field, answer in answers.items() if answer is not None}
    new_lab(PulumiStack(name=name), given, echo)
