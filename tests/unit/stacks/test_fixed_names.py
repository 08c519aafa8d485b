"""New content under a name that the file fixes is told in the preview."""

from __future__ import annotations

import pytest

from components.base.errors import CloudletError
from components.compose import Content, StackSpec
from components.stacks.fixed_names import FixedNamesProvider, fixed_contents


def stack(name: str, data: bytes, *, pinned: bool = True) -> dict[str, object]:
    content = Content(name=name, data=data, pinned_name=pinned)
    spec = StackSpec(name="shop", services={}, configs={"page": content})
    return {"stack": "shop", "contents": fixed_contents(spec)}


def test_new_content_under_the_old_name_is_refused_with_what_to_write() -> None:
    with pytest.raises(CloudletError) as caught:
        FixedNamesProvider().check(stack("app-conf", b"1"), stack("app-conf", b"2"))
    assert str(caught.value) == (
        "stacks.shop: configs.page: has new content, but Swarm cannot change what is named "
        "app-conf; write a different name:, or remove name:"
    )


def test_the_same_content_another_name_or_no_fixed_one_is_taken() -> None:
    before = stack("app-conf", b"1")
    for after in (before, stack("app-conf-2", b"2"), stack("app-conf", b"2", pinned=False)):
        FixedNamesProvider().check(before, after)
    FixedNamesProvider().check({}, before)


def test_no_content_stands_in_the_state() -> None:
    assert "secret" not in str(stack("app-conf", b"secret"))
