"""On real phones, the load test reads RabbitMQ's queues through SSH."""

import json
from types import SimpleNamespace

import pytest

from cloudlet.operations.services import forward
from load_test import shop


@pytest.mark.parametrize("pages", [{}, {"RabbitMQ": "https://rabbitmq-school.local"}])
def test_a_broker_without_a_published_port_is_reached_through_its_task(monkeypatch, pages):
    def relay(here, _host, task, port):
        here.recv(4096)
        here.sendall(b"HTTP/1.0 200 OK\r\n\r\n" + json.dumps([task, port]).encode())
        return ""

    monkeypatch.setattr(shop, "open_without_secrets", lambda stack: stack)
    monkeypatch.setattr(forward.task_exec, "find", lambda _lab, service: ("phone-1", service))
    monkeypatch.setattr(forward, "_relay", relay)
    url = shop._broker(SimpleNamespace(pages=pages, stack="school"))
    assert url.startswith("http://127.0.0.1:")
    with shop.ask(url) as answer:
        assert json.load(answer) == ["go_coffee_rabbitmq", 15672]
