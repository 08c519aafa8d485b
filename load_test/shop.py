"""A client of the demo coffee shop and its RabbitMQ broker, found through the Pulumi outputs."""

import base64
import http.client
import json
import urllib.error
import urllib.request
from collections.abc import Mapping, Set
from dataclasses import dataclass
from functools import partial
from typing import Any

from cloudlet.operations.errors import OperationError
from cloudlet.operations.labs import DeployedLab, open_without_secrets
from cloudlet.operations.services import forward
from cloudlet.terminal.printing import say
from components.base.polling import Deadline, clock
from components.project.hints import hint
from components.remote.reasons import reason
from components.remote.swarm_api import any_manager

from .accounting import NONE, Account, Depth, book, depth, judge, settle
from .watch import read_swarm

# The queues for barista and kitchen, and for their reports to the counter.
QUEUES = ("barista-order-queue", "kitchen-order-queue", "counter-order-queue")
STACK = "go_coffee"
_BROKER, _BROKER_PORT = f"{STACK}_rabbitmq", 15672
RESPONSE_TIMEOUT_SECONDS = 20.0
LIST_TIMEOUT_SECONDS = 180.0
SETTLE_TIMEOUT_SECONDS = 90.0


@dataclass(frozen=True, kw_only=True)
class Shop:
    """A running demo shop. ``api`` and ``broker`` are base URLs; ``login`` is for RabbitMQ."""

    api: str
    broker: str
    login: str
    # Whether it runs the original go-coffee programs.
    original: bool = False

    def account(self, confirmed: Set[str], *, lost_earlier: int = 0) -> Account:
        """Counts lost orders, drinks and dishes, and recounts for up to 90 s while any are missing.

        Call it after the load has ended. It fetches and requeues the first message of each RabbitMQ
        queue, because only that response has the current number of messages.
        """
        deadline = Deadline(SETTLE_TIMEOUT_SECONDS)

        def more() -> bool:
            clock.sleep(1)
            return not deadline.expired

        return settle(partial(self._count, confirmed, lost_earlier), more)

    def lost_so_far(self) -> int:
        """Returns how many ordered drinks and dishes are already lost. Call it before a test."""
        # Baristas may still work on messages of an empty queue. `account` waits for them, so
        # everything that is still missing is lost.
        return self.account(set()).items_unaccounted

    def _count(self, confirmed: Set[str], lost_earlier: int) -> Account:
        before = self.depth()
        answer = self._list()
        # The response has begun, so the list is older than this reading. Its body may take long.
        after = self.depth()
        stored = book(json.loads(answer.read())["orders"])
        return judge(confirmed, stored, before=before, after=after, lost_earlier=lost_earlier)

    def depth(self) -> Depth:
        return sum((self._depth_of(queue) for queue in QUEUES), NONE)

    def _depth_of(self, queue: str) -> Depth:
        path = f"/api/queues/%2F/{queue}"
        about = self._ask(self.broker, path)
        one = {"count": 1, "ackmode": "ack_requeue_true", "encoding": "auto"}
        first = self._ask(self.broker, f"{path}/get", one)
        ready = first[0]["message_count"] + 1 if first else 0
        held = about.get("consumer_details") or []
        prefetched = sum(consumer.get("prefetch_count", 0) for consumer in held)
        # The counter records a report within moments.
        return depth(ready, 0 if queue == QUEUES[-1] and not ready else prefetched)

    def _ask(self, base: str, path: str, body: Any = None) -> Any:
        token = base64.b64encode(self.login.encode()).decode()
        headers = {"Authorization": f"Basic {token}"} if base == self.broker else {}
        with ask(f"{base}{path}", body, headers) as answer:
            return json.loads(answer.read())

    def _list(self) -> http.client.HTTPResponse:
        return ask(f"{self.api}/v1/fulfillment-orders", seconds=LIST_TIMEOUT_SECONDS)


def open_shop(lab: DeployedLab) -> Shop:
    """Finds the lab's shop, and the phone that currently runs its broker.

    Raises:
        OperationError: the lab has no shop, or the shop does not answer.
    """
    pages = lab.pages
    secret = lab.configured.secrets.get("RABBITMQ_PASSWORD")
    stack = lab.configured.stacks.get(STACK)
    if "The shop" not in pages or secret is None or stack is None:
        raise OperationError(
            f"the lab {lab.stack.name} has no shop; write the stack {STACK} under "
            f"cloudlet:stacks, and run `{hint('up')}`"
        )
    with ask(f"{pages['The shop']}/reverse-proxy-url") as answer:
        api = json.loads(answer.read())["url"]
    user = stack.variables.get("RABBITMQ_USER", "coffee")
    login = f"{user}:{secret.get_secret_value()}"
    return Shop(api=api, broker=_broker(lab), login=login, original=is_original(pages["The shop"]))


def is_original(page: str) -> bool:
    """Returns whether upstream's go-coffee, and not cloudlet's reimplementation, serves this URL.

    The images' names do not show it, because a simulated lab builds its own under the same names.
    """
    with ask(page) as answer:
        return b"<title>CoffeeShop POS</title>" in answer.read()


def _broker(lab: DeployedLab) -> str:
    """Returns the URL of the shop's RabbitMQ, which leads through SSH unless its port is published.
    With the setting ``routing: host``, that port is open only on the phone that runs it, and the
    floating IP address may be on a different phone."""
    page = lab.pages.get("RabbitMQ", "")
    if not page.endswith(f":{_BROKER_PORT}"):
        recorded = open_without_secrets(lab.stack)
        return f"http://{forward.in_background(recorded, _BROKER, _BROKER_PORT, say)}"
    if lab.configured.floating_address is None or lab.configured.routing != "host":
        return page
    with any_manager(lab.managers, lab.swarm_id) as manager:
        places = read_swarm(manager).places.get(_BROKER, ())
    if not places:
        raise OperationError("the shop's broker does not run")
    return f"http://{lab.configured.phones[places[0]].address}:{_BROKER_PORT}"


def ask(
    url: str,
    body: Any = None,
    headers: Mapping[str, str] | None = None,
    seconds: float = RESPONSE_TIMEOUT_SECONDS,
) -> http.client.HTTPResponse:
    """Sends one request, with ``body`` as JSON. The caller reads the response's body.

    Raises:
        OperationError: the server is unreachable, or returns an error status.
    """
    request = urllib.request.Request(  # noqa: S310  the addresses are the lab's own
        url,
        data=None if body is None else json.dumps(body).encode(),
        headers={"Content-Type": "application/json", **(headers or {})},
    )
    try:
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        return direct.open(request, timeout=seconds)
    except (OSError, http.client.HTTPException) as error:
        cause = getattr(error, "reason", None) or error
        words = reason(cause) if isinstance(cause, BaseException) else cause
        raise OperationError(f"{url} gave no answer: {words}") from None
