"""A short series of invented edits, always from the same seed."""

import pytest

from tests.support.lab.any_edit import series

pytestmark = [pytest.mark.slow, pytest.mark.promise("any-edit")]


def test_one_up_deploys_any_edit(tmp_path, removed_at_the_end, capsys):
    options = series.Options.from_environment(seed=1, edits=16, sites=4)
    with capsys.disabled():
        failures = series.run(options, tmp_path)
    assert not failures, "\n\n".join(failures)
