"""Services that share a file through its folder, and one that restarts with its dependency."""

import pytest
import yaml

from tests.support.file_trees import write
from tests.support.lab import released
from tests.support.lab.https import container

pytestmark = pytest.mark.slow

PHONE = "phone-1"
IDLE = {"image": "busybox:1", "command": "sleep 1d", "init": True, "restart": "always"}


class Mail:
    """``front`` restarts with ``web``. ``mail`` mounts a file of the folder of ``renew``."""

    def __init__(self, lab, name):
        self.lab, self.name, self.folder = lab, name, lab.folder / name
        self.services = {
            "renew": IDLE | {"volumes": ["./certs:/certs"]},
            "mail": IDLE | {"volumes": ["./certs/site.pem:/cert.pem:ro", "./certs/sent:/sent:rw"]},
            "web": {**IDLE},
            "front": IDLE | {"depends_on": {"web": {"restart": True}}},
            "later": IDLE | {"depends_on": {"web": {"restart": False}}},
        }
        write(self.folder, {"certs/site.pem": b"first", "certs/sent": b"none"})
        self.save()
        lab.configure(stacks={name: {"compose": str(self.folder)}}, secrets=None)

    def save(self):
        write(self.folder, {"compose.yaml": yaml.safe_dump({"services": self.services}).encode()})

    def run(self, service, line):
        task = container(f"{self.name}_{service}")
        return self.lab.on(PHONE, f"docker exec {task} sh -c '{line}'").strip()

    def containers(self):
        return {service: self.run(service, "hostname") for service in self.services}

    def restarted_by_up(self):
        before = self.containers()
        self.save()
        self.lab.up().ok()
        return {service for service, own in self.containers().items() if own != before[service]}


@pytest.fixture(scope="class")
def app(lab, own_stack):
    return Mail(lab, own_stack.name)


class TestAfterAnUpgrade:
    @pytest.mark.skipif(bool(released.missing()), reason=released.missing())
    def test_no_service_restarts_and_a_files_data_stays(self, lab, app, tmp_path):
        with released.at_work(released.unpack(tmp_path / "code", released.NINTH)):
            lab.up().ok()
        app.run("mail", "echo many >/sent")
        assert app.restarted_by_up() == set()
        assert app.run("mail", "cat /sent") == "many"

    def test_a_change_of_the_dependency_is_planned_and_restarts_the_dependent(self, lab, app):
        app.services["web"]["environment"] = {"VERSION": "2"}
        app.services["later"]["depends_on"]["web"]["restart"] = True
        app.save()
        plan = " ".join(lab.operations("preview").ok().output.split())
        assert f"restarts after the change of {app.name}_web" in plan
        assert app.restarted_by_up() == {"web", "front", "later"}

    def test_a_newly_mounted_file_is_the_one_in_its_folder(self, lab, app):
        app.services["mail"]["volumes"].append("./certs/key.pem:/key.pem")
        write(app.folder, {"certs/key.pem": b"first"})
        assert app.restarted_by_up() == {"renew", "mail"}
        app.run("renew", "echo renewed >/certs/key.pem")
        assert app.run("mail", "cat /key.pem; echo used >/key.pem") == "renewed"
        assert app.run("renew", "cat /certs/key.pem") == "used"
        assert app.run("mail", "cat /sent") == "many"
        lab.pulumi("preview", "--refresh", "--expect-no-changes").ok()

    def test_a_files_own_volume_is_not_left_behind_when_the_stack_returns(self, lab, app):
        lab.configure(stacks={}, secrets=None)
        lab.up().ok()
        lab.configure(stacks={app.name: {"compose": str(app.folder)}}, secrets=None)
        refused = lab.up()
        assert refused.status
        advice = " ".join(refused.output.split()).partition("has its own volume")[2]
        mount = yaml.safe_load(advice[advice.index("{") : advice.index("}") + 1])
        app.services["mail"]["volumes"][1] = mount
        app.save()
        lab.up().ok()
        assert app.run("mail", "cat /sent") == "many"
        app.run("renew", "echo renewed >/certs/site.pem")
        assert app.run("mail", "cat /cert.pem") == "renewed"
