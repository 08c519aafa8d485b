"""`python -m bench failover` fails if a phone exceeds a limit."""

from types import SimpleNamespace

import pytest

from bench import failover
from bench.__main__ import main

DAY_SECONDS = 86400


class Phones:
    """phone-1 is the primary of both stacks, and phone-2 their standby. Only phone-2 has costs, as
    given for each phase: MB of memory, and MB a day in its logs and in each store."""

    def __init__(self, at_rest, under_load):
        self.costs, self.under_load = at_rest, under_load
        self.now = self.logs = self.store = 0

    def sleep(self, seconds):
        self.now += seconds
        self.logs += self.costs.get("logs", 0) * 1e6 * seconds / DAY_SECONDS
        self.store += self.costs.get("store", 0) * 1e6 * seconds / DAY_SECONDS

    def run(self, phone, script):
        if "pg_sleep" in script:
            self.costs = self.under_load
            self.sleep(300)
        share = phone == "phone-2"
        answers = {
            "/record": "1 phone-1 phone-2 -",
            "pg_isready": "yes",
            "psql": "Time: 1.0 ms",
            "smaps_rollup": f"Rss: {int(share * self.costs.get('memory', 0) * 1e6 / 1024)} kB",
            "/proc/$it/stat": "",
            "findmnt": "/dev/loop0",
            "/sys/block": f"0 0 0 0 0 0 {int(share * self.store / 512)}",
            "du -sbc": f"{int(share * self.logs)} total",
        }
        return next(answer for words, answer in answers.items() if words in script)


@pytest.fixture
def bench(monkeypatch, capsys):
    def run(at_rest, under_load):
        phones = Phones(at_rest, under_load)
        cluster = SimpleNamespace(name="bench", remove_phones=lambda: None)
        clock = SimpleNamespace(sleep=phones.sleep, monotonic=lambda: phones.now)
        monkeypatch.setattr("bench.__main__._cluster", lambda _: cluster)
        monkeypatch.setattr(failover, "_deploy", lambda _: None)
        monkeypatch.setattr(failover, "Faults", lambda _: phones)
        monkeypatch.setattr(failover, "time", clock)
        return main(["failover"]), capsys.readouterr()

    return run


def test_it_states_its_limits_and_passes_within_them(bench):
    status, printed = bench({"memory": 25, "logs": 99, "store": 50}, {"memory": 25, "store": 9000})
    assert (status, printed.err) == (0, "")
    assert "25 MB of memory, and 200 MB of writes a day at rest" in printed.out


@pytest.mark.parametrize(
    ("at_rest", "under_load", "error"),
    [
        ({"logs": 101, "store": 50}, {}, "writes 201 MB a day at rest; it must stay below 200 MB"),
        ({"memory": 25.1}, {}, "needs 25.1 MB of memory at rest; the limit is 25 MB"),
        ({}, {"memory": 25.1}, "needs 25.1 MB of memory under load; the limit is 25 MB"),
    ],
)
def test_it_fails_beyond_a_limit_after_it_has_printed_all_figures(
    bench, at_rest, under_load, error
):
    status, printed = bench(at_rest, under_load)
    assert (status, printed.err) == (1, f"phone-2 {error}\n")
    assert "A commit takes" in printed.out
