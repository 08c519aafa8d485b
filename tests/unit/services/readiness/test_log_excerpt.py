"""Which lines of a failed task's log are printed."""

import pytest

from components.services.readiness.log_excerpt import excerpt


@pytest.mark.parametrize(
    "error",
    [
        "Error: in 18+, these Docker images are configured to store database data in a",
        "2026-01-01 00:00:00 UTC [1] FATAL:  database files are incompatible with server",
        "2026/01/01 00:00:00 routers/common/db.go:36:InitDBEngine() [E] ORM engine failed",
        "panic: no database",
        "java.lang.IllegalStateException: no database",
        "TypeError: x is not a function",
        "nginx: [emerg] unknown directive",
    ],
)
def test_the_last_error_comes_before_the_last_lines(error):
    lines = ["error: an older one", error, "  /src/error.go:12", "0 errors", "a", "b"]
    assert excerpt(lines, 2) == [error, "…", "a", "b"]


@pytest.mark.parametrize(
    ("lines", "printed"),
    [
        ([], []),
        (["a"], ["a"]),
        (["a", "b", "c"], ["b", "c"]),
        (["error: old", "a", "error: new", "b"], ["error: new", "b"]),
        (["error: near", "a", "b"], ["error: near", "a", "b"]),
    ],
)
def test_nothing_is_added_without_need(lines, printed):
    assert excerpt(lines, 2) == printed
