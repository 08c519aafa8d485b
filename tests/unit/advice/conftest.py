import pytest

from tests.support.scripted_lab import IMAGE, ScriptedLab


@pytest.fixture
def lab(tmp_path, monkeypatch):
    """Release 0 of the stack app runs on the phone b, with 5 rows."""
    made = ScriptedLab(tmp_path, monkeypatch)
    made.releases.publish(IMAGE)
    made.describe()
    made.type("make up")
    made.add_rows(5)
    return made
