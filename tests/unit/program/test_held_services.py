"""A wrong name under `hold` is reported by every command that checks the stacks."""

import pytest

from tests.support.catalogue_samples import FileLab


def warnings(folder, hold):
    (folder / "wiki").mkdir()
    (folder / "wiki" / "compose.yaml").write_text("services: {web: {image: a}, db: {image: b}}")
    return FileLab.at(folder, stacks={"wiki": {"compose": "wiki", "hold": hold}}).stacks().warnings


@pytest.mark.parametrize("name", ["db", "wiki_db"])
def test_both_names_of_a_service_are_accepted(tmp_path, name):
    assert warnings(tmp_path, [name]) == []


def test_each_wrong_name_gets_a_warning_with_the_right_ones(tmp_path):
    assert warnings(tmp_path, ["bd", "web", "shop_db"]) == [
        "stacks.wiki.hold: the stack has no service bd; write one of web, db. Likewise: shop_db"
    ]
