"""Three managers with the stacks `shop` and `blog` (tests/support/lab/admins.py)."""

import pytest

from tests.support.lab import admins, built_images, own_name, spare_phones
from tests.support.lab.harness import Lab, command_lines
from tests.support.lab.shared_lab import shared


def deploy(lab):
    # Only blank phones can show how they were found, and what the first login reveals.
    for phone in lab.phones:
        admins.record_blank(lab, phone)
    built_images.ensure_builder()
    admins.publish_new_image()
    own_name.give(lab, admins.STACK)
    admins.write_files(lab)
    with command_lines(lab) as seen:
        output = lab.operations("up").ok().output
    (lab.folder / "first-output.txt").write_text(output)
    (lab.folder / "first-command-lines.txt").write_text("\n".join(seen))
    lab.on(admins.KEEPER, f"echo precious >{admins.MARKER}")


lab = shared(deploy, phones=admins.PHONES, stack=admins.STACK)


@pytest.fixture(scope="class")
def spare(lab, tmp_path_factory):
    """A second lab without a state, for the blank phone `spare_phones.FIRST`."""
    made = Lab(tmp_path_factory.mktemp("Jürgen M spare"))
    made.configure()
    spare_phones.start(lab, 1)
    yield made
    spare_phones.remove()
