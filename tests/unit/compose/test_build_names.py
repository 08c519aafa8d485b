"""A build's tag has its commit, and messages show that."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from components.compose.build_names import BuildName, name_of
from components.compose.image_references import is_reference
from components.images.versions.tag_versions import has_version
from components.storage.downgrades.image_history import contrast

HEX = "0123456789abcdef"


def reference(tag, digest="0"):
    return f"10.0.0.1:5080/shop/web:{tag}@sha256:{digest * 64}"


@given(st.text(HEX, min_size=12, max_size=12), st.text(HEX, min_size=8, max_size=8), st.booleans())
def test_a_tag_gives_its_name_back_and_is_no_version(build_hash, commit, has_edits):
    name = BuildName(hash=build_hash, commit=commit, has_edits=has_edits)
    assert is_reference(reference(name.tag))
    assert name_of(reference(name.tag)) == name
    assert not has_version(name.tag)


@pytest.mark.parametrize("image", ["postgres:17", "me/app:0123456789ab", "10.0.0.1:5000/app"])
def test_another_image_is_no_build(image):
    assert name_of(image) is None


def test_an_error_names_builds_by_their_commits_and_tells_those_of_one_commit_apart():
    first = reference(f"commit_aaaaaaaa_{'1' * 12}")
    assert contrast(first, reference(f"build_{'2' * 12}")) == ["commit aaaaaaaa", "build 222222"]
    assert contrast(first, reference(f"commit_aaaaaaaa_{'2' * 12}", "f")) == [
        f"commit aaaaaaaa@sha256:{digit * 12}" for digit in "0f"
    ]
