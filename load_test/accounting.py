"""Checks that the demo coffee shop kept every confirmed order, with all items (drinks and dishes).

An order that is not in the database is lost. Each item that the shop has yet to make must have a
message in RabbitMQ, or it is lost. The database does not link messages to items, so this module
compares their counts.
"""

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass
from typing import Any

# go-coffee's status of an item that is ready.
MADE = 2


@dataclass(frozen=True, kw_only=True)
class Depth:
    """The lower and upper bound of the number of messages in the RabbitMQ broker.

    The broker reports its consumers' unacknowledged messages late. While messages are queued, every
    consumer is busy, and both bounds are equal.
    """

    least: int
    most: int

    def __add__(self, other: Depth) -> Depth:
        return Depth(least=self.least + other.least, most=self.most + other.most)


NONE = Depth(least=0, most=0)


@dataclass(frozen=True, kw_only=True)
class Book:
    """The coffee shop's orders: their ids, and how many drinks and dishes were ordered and made."""

    members: frozenset[str]
    items: int
    made: int

    @property
    def waiting(self) -> int:
        return self.items - self.made


@dataclass(frozen=True, kw_only=True)
class Account:
    """The count of lost orders and items (ordered drinks and dishes) in one run.

    ``items_lost`` is the lower bound of lost items and ``items_unaccounted`` the upper bound,
    because the database and RabbitMQ cannot be read at the same moment. ``surplus`` counts the
    messages in excess of the items still to be made: after a fault, a message may be sent twice. No
    item is then made twice, but each duplicate could hide one lost item.
    """

    confirmed: int
    orders_lost: frozenset[str]
    items: int
    made: int
    queued: int
    items_lost: int
    items_unaccounted: int
    surplus: int

    @property
    def settled(self) -> bool:
        return self.items_lost == self.items_unaccounted

    @property
    def whole(self) -> bool:
        return not self.orders_lost and not self.items_unaccounted

    def __str__(self) -> str:
        lost = str(self.items_lost)
        if not self.settled:
            lost = f"between {self.items_lost} and {self.items_unaccounted}"
        doubled = f" ({self.surplus} messages too many)" if self.surplus else ""
        return (
            f"{self.confirmed} orders confirmed, {len(self.orders_lost)} lost; "
            f"{self.items} items in the database: {self.made} made, {self.queued} queued{doubled}, "
            f"{lost} lost"
        )


def book(orders: Iterable[Mapping[str, Any]]) -> Book:
    """Parses the response of ``GET /v1/fulfillment-orders``, where proto3 omits fields set to 0."""
    members: set[str] = set()
    items = made = 0
    for order in orders:
        members.add(order.get("loyaltyMemberId", ""))
        for item in order.get("lineItems") or ():
            items += 1
            made += item.get("itemStatus", 0) == MADE
    return Book(members=frozenset(members), items=items, made=made)


def depth(ready: int, prefetched: int) -> Depth:
    """Returns bounds for a RabbitMQ queue's length, from its ready and prefetched messages."""
    return Depth(least=ready + (prefetched if ready else 0), most=ready + prefetched)


def judge(
    confirmed: Iterable[str],
    stored: Book,
    *,
    before: Depth,
    after: Depth,
    lost_earlier: int = 0,
) -> Account:
    """Compares the confirmed orders with the database and RabbitMQ, and counts the losses.

    Args:
        confirmed: ids of the orders that the shop confirmed in the run.
        stored: the database at one moment, with the orders of all runs.
        before: the broker's message count no later than that moment.
        after: the broker's message count no earlier than that moment.
        lost_earlier: the number of drinks and dishes lost before the run; not counted again.
    """
    known = frozenset(confirmed)
    # No new orders arrive, so the queues only shrink.
    certain = max(0, stored.waiting - before.most - lost_earlier)
    possible = max(0, stored.waiting - after.least - lost_earlier)
    return Account(
        confirmed=len(known),
        orders_lost=known - stored.members,
        items=stored.items,
        made=stored.made,
        queued=after.least,
        items_lost=certain,
        items_unaccounted=max(certain, possible),
        surplus=max(0, after.least - (stored.waiting - lost_earlier)),
    )


def settle(count: Callable[[], Account], more: Callable[[], bool]) -> Account:
    """Recounts lost orders until none are lost or ``more()`` is false; returns the lowest count.

    A message in transit between database and broker is briefly in neither, so the count with the
    fewest losses is the true one.
    """
    best = count()
    while not best.whole and more():
        best = min(
            count(), best, key=lambda account: (len(account.orders_lost), account.items_unaccounted)
        )
    return best
