"""The answer that only this plugin gives: how its provider's settings differ."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from pulumi.runtime.proto import provider_pb2

from .plan import Values


def config_difference(olds: Values, news: Values, ignored: Sequence[str]) -> Any:
    """A provider is always updated in place: its resources stay what they are."""
    kinds = provider_pb2.PropertyDiff
    detail: dict[str, Any] = {}
    for key in sorted({*olds, *news} - {*ignored}):
        if olds.get(key) != news.get(key):
            kind = "ADD" if key not in olds else "DELETE" if key not in news else "UPDATE"
            detail[key] = kinds(kind=kinds.Kind.Value(kind), inputDiff=True)
    response = provider_pb2.DiffResponse
    changes = response.DIFF_SOME if detail else response.DIFF_UNKNOWN
    return response(changes=changes, diffs=sorted(detail), detailedDiff=detail)
