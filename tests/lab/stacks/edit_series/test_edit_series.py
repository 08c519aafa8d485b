"""A long series of invented edits, from a new seed in each run."""

import secrets

import pytest

from tests.support.lab.any_edit import series

pytestmark = pytest.mark.slow


def test_one_up_deploys_each_edit_of_a_long_series(tmp_path, removed_at_the_end, capsys):
    options = series.Options.from_environment(seed=secrets.randbelow(10**6), edits=150, sites=15)
    with capsys.disabled():
        failures = series.run(options, tmp_path)
    assert not failures, "\n\n".join(failures)
