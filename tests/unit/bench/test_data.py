"""The benchmark of data writes the files that it names, and reports medians beside baselines."""

import zlib

import pytest

from bench import data
from bench.__main__ import parser
from bench.data_files import Sample
from bench.data_lab import Timed
from bench.measure import Measured


@pytest.mark.parametrize(
    ("kind", "files", "size", "shrinks"),
    [
        ("large-random", 10, 200_000, False),
        ("large-text", 10, 200_000, True),
        ("small-random", 100, 4096, False),
        ("small-text", 100, 4096, True),
    ],
)
def test_a_sample_has_the_files_that_its_kind_names(tmp_path, kind, files, size, shrinks):
    Sample(kind=kind, size=2).write(tmp_path)
    contents = [file.read_bytes() for file in tmp_path.glob("*/*")]
    assert [*map(len, {*contents})] == [size] * files
    assert (len(zlib.compress(b"".join(contents), 1)) < files * size / 2) == shrinks


def row(size, seconds):
    def measured(seconds, peak_mb):
        return Measured(status=0, seconds=seconds, peak_mb=peak_mb, lines=(), cpu_seconds=1)

    return data.Row(
        operation="backup",
        sample=Sample(kind="large-random", size=size),
        ours=Timed(measured=measured(seconds, 300), pause=seconds / 2),
        baseline=measured(1, 5),
    )


def test_the_table_has_the_medians_of_each_size_beside_the_baselines():
    rows = [row(1000, 9), row(100, 1), row(1000, 4), row(1000, 3)]
    small, large = data.table(rows).splitlines()[2:]
    assert small.startswith("| backup, large-random, 100 MB | 1.0 s (1.0) |")
    assert large == (
        "| backup, large-random, 1000 MB | 4.0 s (1.0) | 0.80 | 2.0 s | 0 MB | 1.0 s (1.0) "
        "| 300 MB (5) |"
    )


@pytest.mark.parametrize(
    "words", [["--sizes", "0"], ["--runs", "0"], ["--kinds", "huge"], ["--operations", "burn"]]
)
def test_a_wrong_choice_is_refused_before_a_lab_starts(words):
    with pytest.raises(SystemExit, match="2"):
        parser().parse_args(["data", *words])
