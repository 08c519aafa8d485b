"""`restore` names the right argument before it looks at a lab."""

import pytest

from cloudlet.cli.commands import restore
from cloudlet.operations.errors import OperationError
from components.project.hints import hint


@pytest.mark.parametrize(
    "copy", ["notes_data.moved-20261201-080000", "notes_dir-data.files-20261201-080000"]
)
def test_a_set_aside_copy_in_the_place_of_a_file_gets_the_right_command(copy):
    with pytest.raises(OperationError, match="not the file of a backup") as raised:
        restore.run.main([copy], standalone_mode=False)
    assert hint("restore", volumes=copy) in str(raised.value)


@pytest.mark.parametrize("value", ["", " "])
@pytest.mark.parametrize("option", ["--at", "--volumes", "--phone"])
def test_an_empty_option_does_not_restore_other_data(option, value):
    with pytest.raises(OperationError, match=f"^{option} is empty"):
        restore.run.main(["backup.age", option, value, "--yes"], standalone_mode=False)


@pytest.mark.parametrize("volumes", [["notes"], ["--volumes", "notes"]])
def test_an_empty_file_does_not_mean_the_scheduled_backups(volumes):
    with pytest.raises(OperationError, match=r"^FILE is empty"):
        restore.run.main(["", *volumes, "--yes"], standalone_mode=False)
