"""Each component of a running lab gets a new name and a new parent, with and without aliases."""

import json
import re

import pytest

from tests.support import library_example
from tests.support.lab.harness import wait_for
from tests.support.lab.own_project import inside, phones

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]
UP = "up --yes --skip-preview"


def running(lab):
    """What a restart, a new membership or an uninstallation would change."""
    owner = "cut -d' ' -f1 /var/lib/cloudlet/owner"
    line = f"docker ps -q; docker info -f '{{{{.Swarm.NodeID}}}}'; {owner}; cat /etc/docker/*.json"
    return [lab.on(it, line) for it in lab.phones]


@pytest.mark.promise("plain-pulumi")
def test_a_refactoring_is_refused_or_restarts_nothing(lab, project):
    shape = {}

    def pulumi(words):
        (project.folder / "shape.json").write_text(json.dumps(shape))
        print(shape, output := project.pulumi(words))
        return output

    def refused(words):
        return re.search(r"write aliases=\[(.*?)\]", pulumi(f"{words} && exit 1 || true"))[1]

    def sql(text):
        psql = f'PGPASSWORD=$POSTGRES_PASSWORD psql -h 127.0.0.1 -U postgres -Atc "{text}"'
        return inside(lab, home, "shop_db", f"sh -c '{psql}'")

    library_example.write(project.folder)
    project.use("refactored.py")
    project.create({"phones": phones(lab)}, dbPassword="plum-jam")
    pulumi(UP)
    (home,) = [it for it in lab.phones if lab.on(it, "docker ps -q -f name=shop_db")]
    assert wait_for(lambda: sql("select 1") == "1", 60)
    sql("create table orders as select generate_series(1, 100)")
    before = running(lab)

    # The preview refuses each, and the alias that it advises leaves nothing to change.
    for first, name in {"phone-1": "phone-1", "swarm": "main", "shop": "webshop"}.items():
        shape[first] = {"name": name, "parent": True}
        shape[first]["aliases"] = [refused("preview")]
    pulumi(f"{UP} --expect-no-changes")
    assert running(lab) == before

    # Without a preview, each refused run leaves a part of the new component in the state.
    for first in [*shape]:
        shape[first] = {}
        shape[first]["aliases"] = [refused(UP)]
        assert running(lab) == before
    pulumi(UP)
    assert running(lab) == before

    shape = {
        it: {"name": f"new-{it}", "aliases": [f'pulumi.Alias(name="{it}")']} for it in lab.phones
    }
    assert not re.findall("lose the data|to (?:create|delete|replace)", pulumi("up --yes"))
    assert running(lab) == before

    # A phone's new name needs no alias.
    shape = {it: {"name": f"last-{it}", "parent": True} for it in lab.phones}
    pulumi(UP)
    pulumi("preview --refresh --expect-no-changes")
    assert (running(lab), sql("select count(*) from orders")) == (before, "100")
