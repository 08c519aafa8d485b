"""Tables fit a terminal, and stay whole in a pipe."""

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from rich.cells import cell_len

from cloudlet.terminal.tables import fitted, table

ROWS = [
    ("service", "image", "error"),
    ("shop_web", "registry.example.org/shop/web:1.2", "no suitable node on four nodes"),
]


@pytest.fixture
def narrow(monkeypatch):
    monkeypatch.setenv("COLUMNS", "44")
    return lambda: monkeypatch.setattr("sys.stdout.isatty", lambda: True)


def test_a_pipe_gets_every_column_on_one_line(narrow):
    assert table(ROWS, optional=("image",)) == [
        "service   image                              error",
        "shop_web  registry.example.org/shop/web:1.2  no suitable node on four nodes",
    ]


def test_a_narrow_terminal_names_the_columns_that_it_lacks(narrow):
    narrow()
    assert table(ROWS, optional=("image", "error")) == [
        "service   error",
        "shop_web  no suitable node on four nodes",
        "WIDE=1 adds: image",
    ]


def test_wide_gives_a_terminal_what_a_pipe_gets(narrow):
    piped = table(ROWS, optional=("image",))
    narrow()
    assert table(ROWS, optional=("image",), wide=True) == piped


def test_prose_wraps_before_a_name_is_broken():
    assert fitted(ROWS, 62) == [
        "service   image                              error",
        "shop_web  registry.example.org/shop/web:1.2  no suitable node",
        "                                             on four nodes",
    ]


def test_a_short_value_stays_on_one_line():
    assert fitted([("phone-1, phone-2", "31 of 768 MB")], 22) == [
        "phone-1,  31 of 768 MB",
        "phone-2",
    ]


def test_a_cell_is_neither_markup_nor_an_escape_sequence(narrow):
    narrow()
    assert table([("ä", "[red]:smile:[/]\x1b[2J\x1b]0;title\x07\r")]) == ["ä  [red]:smile:[/]"]


@settings(derandomize=True, max_examples=40)
@given(
    st.lists(st.tuples(*[st.text("ab 語", max_size=40)] * 3), min_size=1, max_size=3),
    st.integers(30, 90),
)
def test_no_line_is_too_wide_and_no_letter_is_lost(rows, width):
    lines = fitted(rows, width)
    assert max(map(cell_len, lines)) <= width
    for letter in "ab語":
        assert "".join(lines).count(letter) == sum(it.count(letter) for row in rows for it in row)


@pytest.mark.parametrize("width", range(10, 70, 7))
def test_names_that_must_be_typed_stay_in_one_piece_at_any_width(width):
    words = {word for line in fitted(ROWS, width, splits_words=False) for word in line.split()}
    assert words == {word for row in ROWS for cell in row for word in cell.split()}
