"""Writes the report of a load test as one HTML file."""

import base64
import os
import platform
from collections import Counter
from collections.abc import Sequence
from datetime import UTC, datetime
from pathlib import Path

from components.base.html_page import render

from .plot import png
from .record import by_kind, percentile, summary
from .run import LoadResult
from .watch import Event

MOST_MARKS = 40
_TEMPLATE = Path(__file__).with_name("page.html.jinja")


def write(run: LoadResult, folder: Path) -> Path:
    """Writes ``report.html`` and ``report.png`` into ``folder``; returns the page's path."""
    marks = run.events[:MOST_MARKS]
    picture = png(run, marks)
    (folder / "report.png").write_bytes(picture)
    page = folder / "report.html"
    page.write_text(html(run, marks, picture), encoding="utf-8")
    return page


def html(run: LoadResult, marks: Sequence[Event], picture: bytes) -> str:
    """Renders a load test's report as HTML, with the chart ``picture`` embedded."""
    users = run.load.users
    return render(
        _TEMPLATE,
        run=run,
        began=datetime.fromtimestamp(run.began, UTC),
        machine=machine(),
        summaries={
            "all": summary(run.requests),
            f"all, at {users} users": summary([r for r in run.requests if r.users >= users]),
            **by_kind(run.requests),
        },
        picture=base64.b64encode(picture).decode(),
        marks=marks,
        errors=Counter(request.error for request in run.requests if request.error).most_common(),
        percentile=percentile,
    )


def lines(run: LoadResult) -> list[str]:
    """Returns a load test's report as lines for a terminal."""
    written = [
        f"{name:9} {one.requests:6} requests, {one.failures} failed, {one.rate:.1f}/s, "
        f"p50 {one.p50:.0f} ms, p95 {one.p95:.0f} ms, slowest {one.slowest:.0f} ms, "
        f"{one.bytes_each:.0f} bytes per answer"
        for name, one in {"all": summary(run.requests), **by_kind(run.requests)}.items()
    ]
    return [*written, str(run.account)]


def machine() -> str:
    """Describes this computer's hardware, without its hostname."""
    memory = os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE") // 1024**3
    return f"{platform.system()} {platform.machine()}, {os.cpu_count()} cores, {memory} GB"
