"""`up APP` deploys one application, and the other edits wait."""

import json
from contextlib import contextmanager

import pytest
import yaml

from tests.support.lab import pulumi_lab
from tests.support.lab.admins import listed, tasks
from tests.support.lab.pulumi_lab import WORKER, write_stack
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

SERVER = {
    "image": "busybox:1",
    "command": "sh -c 'echo $$TEXT >/www/index.html && exec httpd -f -p 80 -h /www'",
    "init": True,
    "volumes": ["www:/www"],
    "deploy": {"update_config": {"monitor": "1s"}},
}
IDLE = {"image": "busybox:1", "command": "sleep 1d", "init": True}


def write(lab, name, text, *, uses="front", services=None, networks=None, volumes=None):
    """Writes a stack with a volume and a hostname, on a network of a different stack."""
    web = SERVER | {"environment": {"TEXT": text}, "networks": ["default", uses]}
    file = {
        "services": {"web": web, **(services or {})},
        "volumes": {"www": {}, **(volumes or {})},
        "networks": {uses: {"external": True}, **(networks or {})},
    }
    change_settings(
        lab,
        stacks=lab.value("stacks") | {name: write_stack(lab, name, yaml.safe_dump(file))},
        names=lab.value("names") | {name: f"{name}_web:80"},
    )


@contextmanager
def mistake_in(lab, name):
    file = lab.folder / f"{name}.yml"
    valid = file.read_text()
    file.write_text("services: {web: {imag: busybox}}")
    yield
    file.write_text(valid)


def run(lab, *words):
    done = lab.operations(*words)
    print(f"$ {' '.join(words)}: {done.status}, {done.seconds:.0f} s\n{done.output}")
    return done


def words(done):
    return " ".join(done.output.split())


def page(lab, name):
    host = f"{name}.example.test"
    return lab.on("phone-1", f"curl -sk --resolve {host}:443:127.0.0.1 https://{host}/ || true")


class TestOneApplication:
    def test_new_applications_get_their_volumes_and_hostnames_while_a_third_waits(self, lab):
        write(lab, "wiki", "wiki 1", services={"old": IDLE})
        write(lab, "notes", "notes 1")
        write(lab, "later", "later 1")
        assert "The edits of later wait" in words(run(lab, "up", "wiki", "notes").ok())
        assert [page(lab, name) for name in ("wiki", "notes")] == ["wiki 1\n", "notes 1\n"]
        made = listed(lab, "service") | listed(lab, "network") | listed(lab, "volume")
        assert not [name for name in made if "later" in name]
        assert "later" not in lab.on("phone-1", "cat /var/lib/cloudlet/names/Caddyfile")

    def test_with_edits_in_two_applications_and_a_phone_only_the_named_one_changes(self, lab):
        write(lab, "wiki", "wiki 2")
        extra = {"extra": IDLE | {"networks": ["back"], "volumes": ["www:/www"]}}
        write(lab, "notes", "notes 2", services=extra, networks={"back": {"name": "back"}})
        phones = lab.value("phones")
        phones[WORKER]["labels"]["shelf"] = "top"
        names = lab.value("names") | {"jotter": "notes_web:80"}
        change_settings(lab, phones=phones, backup={"every": "6h"}, names=names)
        note = f"The edits of backup, later, notes, {WORKER} wait"
        before = tasks(lab) - tasks(lab, "wiki_web wiki_old")

        plan = json.loads(run(lab, "preview", "wiki", "--json").ok().output)
        assert [item["name"] for item in plan["items"]] == ["wiki", "old", "web"]
        assert note in plan["notes"][-1]
        printed = words(run(lab, "up", "wiki").ok())
        assert note in printed
        assert "jotter" not in printed + lab.on("phone-1", "cat /var/lib/cloudlet/names/Caddyfile")
        assert [page(lab, name) for name in ("wiki", "notes")] == ["wiki 2\n", "notes 1\n"]
        assert tasks(lab) - tasks(lab, "wiki_web") == before
        assert not listed(lab, "service") & {"wiki_old", "notes_extra"}
        assert "shelf" not in lab.on("phone-1", "docker node inspect $(docker node ls -q)")
        del phones[WORKER]["labels"]["shelf"]
        change_settings(lab, phones=phones, backup={"every": "12h"})

    def test_an_application_that_needs_a_pending_network_is_refused_with_the_remedy(self, lab):
        write(lab, "wiki", "wiki 3", uses="back")
        refused = run(lab, "up", "wiki")
        assert refused.status
        assert "the network back of notes is not deployed yet" in words(refused)
        assert "up APP=wiki,notes" in words(refused)

    def test_a_volume_is_not_taken_from_an_application_that_waits(self, lab):
        taker = {"taker": IDLE | {"volumes": ["theirs:/www"]}}
        write(lab, "wiki", "wiki 3", services=taker, volumes={"theirs": {"name": "notes_www"}})
        with mistake_in(lab, "notes"):
            refused = run(lab, "up", "wiki")
        assert refused.status
        assert "a network or a name that notes still uses" in words(refused)

    def test_a_new_volume_and_job_leave_an_application_with_a_mistake_running(self, lab):
        job = IDLE | {"command": "true", "x-cloudlet-schedule": {"cron": "0 3 * * *"}}
        services = {"store": IDLE | {"volumes": ["more:/more"]}, "job": job}
        write(lab, "wiki", "wiki 3", services=services, volumes={"more": {}})
        before = tasks(lab) - tasks(lab, "wiki_web")
        with mistake_in(lab, "notes"):
            done = run(lab, "up", "wiki")
        assert "stacks.notes has a mistake" in words(done.ok())
        assert "phone-1-scheduler created" in done.output
        assert [page(lab, name) for name in ("wiki", "notes")] == ["wiki 3\n", "notes 1\n"]
        assert tasks(lab) - tasks(lab, "wiki_web wiki_store wiki_job") == before

    def test_a_plain_up_deploys_the_rest_and_does_not_restart_the_application(self, lab):
        before = tasks(lab, "wiki_web")
        run(lab, "up").ok()
        assert [page(lab, name) for name in ("notes", "later")] == ["notes 2\n", "later 1\n"]
        assert tasks(lab, "wiki_web") == before
        pulumi_lab.assert_healthy(lab)

    def test_an_application_that_has_left_the_labs_file_is_removed_alone(self, lab):
        file = lab.folder / "wiki.yml"
        file.write_text(file.read_text().replace("wiki 3", "wiki 4"))
        rest = {key: lab.value(key) for key in ("stacks", "names")}
        for setting in rest.values():
            del setting["later"]
        change_settings(lab, **rest)
        assert "The edits of wiki wait" in words(run(lab, "up", "later").ok())
        assert not [name for name in listed(lab, "service") if "later" in name]
        assert page(lab, "wiki") == "wiki 3\n"
        file.write_text(file.read_text().replace("wiki 4", "wiki 3"))
        pulumi_lab.assert_healthy(lab)
