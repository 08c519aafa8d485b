"""Plain `pulumi up` starts no service without its data, and no two tasks on a database."""

import re

import pytest
import yaml

from tests.support.lab import volume_data
from tests.support.lab.https import container

pytestmark = pytest.mark.slow

PHONE = "phone-1"
OF_IMAGE = "/var/lib/postgresql/data"


def service(*mounts, image="busybox:1", **deploy):
    keys = {"image": image, "command": ["sleep", "1d"], "init": True, "volumes": [*mounts]}
    return keys | {"deploy": volume_data.pinned(PHONE) | deploy}


def up(lab, stack, **services):
    stack.write(yaml.safe_dump({"services": services, "volumes": {"data": {}, "logs": {}}}))
    done = lab.up()
    print(f"$ pulumi up: {done.status}, {done.seconds:.0f} s\n{done.output}")
    assert "Traceback" not in done.output
    return done


def refusal(lab, stack, **services):
    done = up(lab, stack, **services)
    assert (bool(done.status), "you must decide about data" in done.output) == (True, True)
    return " ".join(done.output.split())


def inside(lab, stack, key, line):
    return lab.on(PHONE, f"docker exec {container(f'{stack.name}_{key}')} sh -c '{line}'").strip()


class TestARunningStack:
    @pytest.fixture(scope="class")
    @classmethod
    def services(cls, lab, own_stack):
        made = {"web": service("data:/data"), "db": service(image="postgres:14-alpine")}
        up(lab, own_stack, **made).ok()
        inside(lab, own_stack, "web", "mkdir /data/uploads; echo ada >/data/uploads/photo")
        inside(lab, own_stack, "db", f"echo ada >{OF_IMAGE}/rows")
        return made

    def test_it_keeps_its_tasks_when_its_last_mounts_vanish(self, lab, own_stack, services):
        tasks = lab.tasks()
        said = refusal(lab, own_stack, web=service(), db=service())
        assert f"leaves its data in {own_stack.name}_data, and starts without a volume" in said
        assert f"starts without a volume at {OF_IMAGE}" in said
        assert lab.tasks() == tasks

    def test_a_tmpfs_may_hide_no_files(self, lab, own_stack, services):
        hiding = ({"type": "tmpfs", "target": it} for it in ("/data/uploads", "/data/tmp"))
        said = refusal(lab, own_stack, **services | {"web": service("data:/data", *hiding)})
        assert ("at /data/uploads" in said, "at /data/tmp" in said) == (True, False)

    def test_replicas_share_uploads_but_no_database(self, lab, own_stack, services):
        logger = service("logs:/logs", update_config={"order": "start-first"})
        edited = services | {"web": service("data:/data", replicas=2), "logger": logger}
        up(lab, own_stack, **edited).ok()
        assert inside(lab, own_stack, "web", "cat /data/uploads/photo") == "ada"
        order = "docker service inspect -f {{.Spec.UpdateConfig.Order}}"
        assert lab.on("phone-1", f"{order} {own_stack.name}_logger").strip() == "stop-first"

        inside(lab, own_stack, "web", "echo SQLite format 3 >/data/a; truncate -s 4096 /data/a")
        assert "has a database (a)" in refusal(lab, own_stack, **edited)


def test_after_down_a_service_starts_only_with_its_data_or_a_label(lab, own_stack):
    up(lab, own_stack, web=service("data:/data")).ok()
    inside(lab, own_stack, "web", "echo ada >/data/rows")
    lab.destroy().ok()

    said = refusal(lab, own_stack, web=service())
    assert lab.on(PHONE, f"docker ps -aq -f name={own_stack.name}") == ""
    assert "finds that data at /data" in refusal(lab, own_stack, app=service("data:/date"))
    up(lab, own_stack, web=service("data:/data")).ok()
    assert inside(lab, own_stack, "web", "cat /data/rows") == "ada"

    (phrase,) = {*re.findall(r'cloudlet\.accept: "(.*?)"', said)}
    up(lab, own_stack, web=service(labels={"cloudlet.accept": phrase})).ok()
    assert volume_data.holders(lab, f"{own_stack.name}_data", [PHONE]) == [PHONE]
