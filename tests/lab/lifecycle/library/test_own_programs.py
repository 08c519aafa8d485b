"""Users' own Pulumi programs run from the installed wheel, with plain `pulumi`."""

import json
import re
from datetime import UTC, datetime

import pytest

from components.names import certificates
from tests.support import library_example
from tests.support.lab.harness import wait_for
from tests.support.lab.own_project import SECRET, inside, login, phones
from tests.support.lab.released import lend_pulumi

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]


def transformed(output):
    return {*re.findall(r"a transform changes (.*?) of the docker.Service ([\w-]+),", output)}


@pytest.mark.promise("plain-pulumi")
def test_the_readmes_program_passes_its_secret_and_keeps_its_data_over_a_reboot(lab, project):
    library_example.write(project.folder)
    project.create({"phones": phones(lab)}, dbPassword=SECRET)
    project.pulumi("up --yes --diff")
    (home,) = [it for it in lab.phones if lab.on(it, "docker ps -q -f name=shop_db")]
    assert inside(lab, home, "shop_db", "printenv POSTGRES_PASSWORD") == SECRET
    assert '"max-size": "5m"' in lab.on(home, "docker inspect $(docker ps -q -f name=shop_db)")
    assert "cloudlet.volume.shop_data" in lab.on("phone-1", "docker service inspect shop_db")

    def sql(text):
        return inside(
            lab,
            home,
            "shop_db",
            f"sh -c 'PGPASSWORD=$POSTGRES_PASSWORD psql -h 127.0.0.1 -U postgres -Atc \"{text}\"'",
        )

    assert wait_for(lambda: sql("select 1") == "1", 60), sql("select 1")
    sql("create table orders as select generate_series(1, 100)")
    lab.lab("reboot", home).ok()
    assert wait_for(lambda: sql("select count(*) from orders") == "100", 180, pause=2)
    project.pulumi("preview --expect-no-changes")
    project.pulumi("stack export")
    assert "Zq81" not in project.output


def test_two_swarms_run_one_stack_with_outputs_that_the_preview_does_not_know(lab, project):
    project.use("two_swarms.py")
    project.create({"phones": phones(lab), "round": "1"}, word=SECRET)
    assert transformed(project.pulumi("up --yes")) == {("labels", "app-on-phone-1-web")}
    project.pulumi("preview --expect-no-changes")
    nodes = [lab.on(it, "docker node ls -q") for it in lab.phones]
    assert len({*nodes}) == 2

    project.pulumi("config set round 2")
    project.set_secrets(word=f"new {SECRET}")
    output = project.pulumi("up --yes --diff")
    assert transformed(output) == {("labels", "app-on-phone-2-web")}
    assert nodes == [lab.on(it, "docker node ls -q") for it in lab.phones]
    for phone in lab.phones:
        for command in ("sh -c 'echo $WORD'", "cat /run/secrets/word"):
            assert inside(lab, phone, "app_web", command) == f"new {SECRET}"
        assert len(lab.on(phone, "docker secret ls -q").split()) == 1
        assert lab.on(phone, "docker service ls -q -f label=team=blue")
    project.pulumi("stack export")
    assert "Zq81" not in project.output


def test_deploy_runs_inline_again_and_again_in_one_process(lab, project):
    config = {
        "phones": {"phone-1": lab.value("phones")["phone-1"]},
        "ssh": lab.value("ssh") | {"privateKeyFile": login(lab)["key_file"]},
        "engine": lab.value("engine"),
        "routing": "host",
        "stacks": {"hello": {"file": "hello.yml"}},
    }
    project.create(config, name="cloudlet")
    assert "Traceback" not in project.run(f". {project.environment}/bin/activate; python inline.py")
    results = json.loads((project.folder / "results.json").read_text())
    assert results["first"].keys() == {"create"}
    assert "imgae" in results["mistake"]
    assert "Traceback" not in results["mistake"]
    assert not results["second"].keys() & {"replace", "delete"}
    assert inside(lab, "phone-1", "hello_second", "echo runs") == "runs"


def test_a_stack_beside_deploy_gets_a_hostname_and_scheduled_backups(lab, project):
    config = {
        "phones": lab.value("phones"),
        "ssh": lab.value("ssh") | {"privateKeyFile": login(lab)["key_file"]},
        "engine": lab.value("engine"),
        "routing": "host",
        "names": {"hello": "hello_web"},
        "proxyNetwork": "perStack",
        "backup": {"every": "1m"},
    }
    lab.configure(names=config["names"])
    lab.lab_up()
    library_example.write(project.folder)
    project.use("beside.py")
    lend_pulumi(project.folder)
    authority = certificates.new_authority("own", "local", datetime.now(UTC))
    project.create(config, name="cloudlet", authority=authority, backupPassword="of-the-backups")
    project.pulumi("up --yes")
    url = json.loads(project.pulumi("stack output --json pages"))["hello"]
    curl = (
        f"curl -fsSk --max-time 10 --connect-to ::{config['phones']['phone-1']['address']}: {url}"
    )
    assert wait_for(lambda: lab.on("phone-2", f"{curl} || true") == "hello\n", 30), url
    project.pulumi("preview --expect-no-changes")
    command = f"STACK=own {project.environment}/bin/cloudlet"
    assert "shop_data" in project.run(f"{command} volumes")
    restore = f"{command} restore --volumes shop_data --yes && echo is-restored || true"
    assert wait_for(lambda: "is-restored" in project.run(restore), 180, pause=15), project.output[
        -2000:
    ]


@pytest.mark.promise("released-names")
def test_the_released_example_runs_unchanged(lab, project):
    phone, mirror = lab.value("phones")["phone-1"], lab.value("engine")["registryMirror"]
    daemon = {"registry-mirrors": [mirror], "insecure-registries": [mirror.removeprefix("http://")]}
    project.use("released.py")
    project.create(
        {"address": phone["address"], "ssh": phone["ssh"] | login(lab), "daemon": daemon}
    )
    project.pulumi("up --yes --skip-preview")
    url = f"http://{phone['address']}:8000"
    assert lab.on("phone-2", f"curl -fsS --max-time 10 {url}") == "hello\n"
    service_id = lab.on("phone-1", "docker service inspect -f '{{.ID}}' hello_web").strip()
    assert json.loads(project.pulumi("stack output --json")) == {
        "url": url,
        "services": {"web": service_id},
    }

    # Older releases gave the swarm's provider no parent.
    text = project.pulumi("stack export").replace(
        "cloudlet:index:Swarm$pulumi:providers", "pulumi:providers"
    )
    state = json.loads(text)
    by_type = {it["type"]: it for it in state["deployment"]["resources"]}
    by_type["pulumi:providers:docker"]["parent"] = by_type["pulumi:pulumi:Stack"]["urn"]
    (project.folder / "older.json").write_text(json.dumps(state))
    project.pulumi("stack import --file older.json")
    project.pulumi("up --yes --skip-preview --expect-no-changes")
