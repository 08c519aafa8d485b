"""The README's program has no word about backups, and keeps a dead phone's rows."""

import pytest
import yaml

from tests.support import library_example
from tests.support.lab import copies
from tests.support.lab.harness import wait_for
from tests.support.lab.installing import ODD_NAME
from tests.support.lab.own_project import SECRET, Project, inside, phones

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

MANAGER, WORKER = "phone-1", "phone-2"


def test_a_dead_phones_rows_return_with_plain_pulumi(lab, environment, tmp_path):
    def sql(phone, text):
        psql = f'PGPASSWORD=$POSTGRES_PASSWORD psql -h 127.0.0.1 -U postgres -Atc "{text}"'
        return inside(lab, phone, "shop_db", f"sh -c '{psql}'")

    project = Project(lab, environment, tmp_path / ODD_NAME)
    library_example.write(project.folder)
    compose, config = project.folder / "shop.yml", project.folder / "Pulumi.own.yaml"
    anywhere = compose.read_text()
    on_worker = yaml.safe_load(anywhere)
    on_worker["services"]["db"]["deploy"] = {"placement": {"constraints": ["node.role == worker"]}}
    compose.write_text(yaml.safe_dump(on_worker))
    project.create({"phones": phones(lab)}, dbPassword=SECRET)
    project.pulumi("up --yes")
    assert wait_for(lambda: sql(WORKER, "select 1") == "1", 60)
    sql(WORKER, "create table orders as select generate_series(1, 100)")
    copies.copy(lab, [(WORKER, "shop_data")])
    assert "shop_data" in project.run(f"STACK=own {environment}/bin/cloudlet backup-test")

    lab.lab("kill", WORKER).ok()
    written = yaml.safe_load(config.read_text())
    del written["config"]["own:phones"][WORKER]
    config.write_text(yaml.safe_dump(written))
    compose.write_text(anywhere)
    project.pulumi("up --yes")
    assert wait_for(lambda: sql(MANAGER, "select count(*) from orders") == "100", 90, pause=2)

    project.pulumi("stack export")
    assert lab.on(MANAGER, f"cat {copies.COPIES_DIR}/password").strip() not in project.output
