"""What a rollout says while it waits."""

import json
from types import SimpleNamespace

from components.project import run_options
from components.services.readiness.status_line import StatusLine

PULLING = SimpleNamespace(preparing=1)
STARTING = SimpleNamespace(preparing=0, starting=1)


def said():
    lines = []
    status = StatusLine("shop_web", lines.append)
    for second in range(70):
        status.update(PULLING if second < 40 else STARTING, second)
    return lines


def test_a_log_gets_a_line_every_30_seconds():
    assert said() == [
        "shop_web: still waiting after 30 s (pulling the image)",
        "shop_web: still waiting after 60 s (not healthy yet)",
    ]


def test_the_live_display_gets_each_change(monkeypatch):
    monkeypatch.setenv(run_options.VARIABLE, json.dumps({"is_live": True}))
    assert said() == ["shop_web: pulling the image", "shop_web: not healthy yet"]


def test_a_service_without_a_health_check_is_not_called_unhealthy():
    lines = []
    StatusLine("shop_web", lines.append).update(STARTING, 30, has_check=False)
    assert lines == ["shop_web: still waiting after 30 s (starting)"]
