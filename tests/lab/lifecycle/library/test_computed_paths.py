"""Commands know an own program and its files, whatever its folder's Python looks like."""

import shlex
import shutil

import pytest

from tests.support.lab.harness import cloudlet
from tests.support.lab.installing import ODD_NAME
from tests.support.lab.own_project import Project, inside, phones
from tests.support.lab.released import lend_pulumi

pytestmark = [pytest.mark.slow, pytest.mark.phones(1)]

FILES = {
    "old_main.py": "from cloudlet.program import deploy\n\ndeploy()\n",
    "apps/site/compose.yaml": """
services:
  web:
    image: busybox:1
    command: sleep 100000
    restart: always
    stop_grace_period: 1s
    env_file: ${STAGE}.env
    volumes: ["./conf/${STAGE}:/conf:ro", "data:/data"]
volumes: {data: {}}
""",
    "apps/site/prod.env": "WORD=from-the-env-file\n",
    "apps/site/conf/prod/site.conf": "from-the-folder\n",
}


class LocalProject(Project):
    """It has Pulumi's usual name for a stack, and its state is where `clean` looks for one."""

    stack = "dev"

    def pulumi(self, words):
        setup = f"""
            eval "$({shlex.join(cloudlet("env"))})"
            export PULUMI_BACKEND_URL={(self.folder / ".cloudlet/state").as_uri()}
            {self.finds_wheel}
        """
        return self.run(f"pulumi {words}", setup)

    def cloudlet(self, words):
        return self.run(f"{self.environment}/bin/cloudlet {words}", "unset PULUMI_BACKEND_URL")

    def run(self, line, setup=""):
        script = f"""
            {setup}
            unset STACK PULUMI_CONFIG_PASSPHRASE_FILE
            export PULUMI_CONFIG_PASSPHRASE=of-the-owner CLOUDLET_BACKUP_PASSPHRASE=of-the-backup
            export PULUMI_CREDENTIALS_PATH={self.folder.parent}
            cd {shlex.quote(str(self.folder))}
            {line}
        """
        done = self.lab._run(["sh", "-ec", script])
        print(f"$ {line} ({done.seconds:.0f} s)\n{done.output}", flush=True)
        return done.ok().output

    def empty_folder(self):
        shutil.rmtree(self.folder)
        lend_pulumi(self.folder)
        (self.folder / ".cloudlet/state").mkdir()


@pytest.fixture(scope="module")
def project(lab, environment, tmp_path_factory):
    made = LocalProject(lab, environment, tmp_path_factory.mktemp("owner") / ODD_NAME)
    made.empty_folder()
    made.use("computed.py")
    for name, text in FILES.items():
        (made.folder / name).parent.mkdir(parents=True, exist_ok=True)
        (made.folder / name).write_text(text)
    made.create({"phones": phones(lab), "sites": ["site"], "stage": "prod"})
    made.pulumi("up --yes --skip-preview")
    return made


def in_service(lab, line):
    return inside(lab, "phone-1", "site_web", f"sh -c {shlex.quote(line)}")


@pytest.mark.promise("plain-pulumi")
class TestComputedPaths:
    def test_status_finds_the_lab(self, project):
        assert "phone-1" in project.cloudlet("status --check")

    def test_clean_refuses_with_and_without_the_programs_record(self, lab, project):
        assert "dev.json" in project.cloudlet("clean && exit 1 || true")
        (project.folder / ".cloudlet/form").unlink()
        assert "dev.json" in project.cloudlet("clean && exit 1 || true")
        assert in_service(lab, "echo runs") == "runs"

    def test_a_backup_restores_every_file_into_an_empty_folder(self, lab, project):
        in_service(lab, "echo from-the-volume >/data/row")
        assert "apps/site" not in project.cloudlet("backup --file ../saved.age")
        lab.lab("replace", "phone-1").ok()
        project.empty_folder()

        project.cloudlet("restore ../saved.age --yes")
        assert {name: (project.folder / name).read_text() for name in FILES} == FILES
        project.cloudlet("up --yes")
        found = in_service(lab, "echo $WORD; cat /conf/site.conf /data/row")
        assert found.split() == ["from-the-env-file", "from-the-folder", "from-the-volume"]

    def test_a_saved_plan_changes_nothing(self, project):
        project.pulumi("preview --stack dev --save-plan ../plan.json --expect-no-changes")
        project.pulumi("up --stack dev --yes --plan ../plan.json --skip-preview")
