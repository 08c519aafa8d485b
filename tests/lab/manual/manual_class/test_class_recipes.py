"""The guide "A class of thirty" works as it is written. The tests with phones build on each other.

They have a manager, a worker and two students, so each of the guide's loops ends at two.
"""

import re
import shutil
from dataclasses import replace

import pytest

from tests.support.lab import copies, recipes, small_swarm
from tests.support.lab.harness import NAME, ROOT, Lab, own_configuration, wait_for

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]

RECIPES = recipes.classroom()
NEW_LAB, SETTINGS = RECIPES["Create the lab"]
ADD_STUDENTS, UP = RECIPES["Give each student an application"]
MANAGER, WORKER = "phone-1", "phone-2"
STUDENTS = ("student-1", "student-2")
# The checkout's own apps/ may have a real class.
APPS = f"apps/{NAME}-class/"
START = "Hello, class\n"
HOMEWORK = "My homework\n"
# A simulated phone has only `reboot`.
POWEROFF = "#!/bin/sh\nexec openrc-shutdown --poweroff now\n"
TEACHERS_FILE = "/var/lib/docker/volumes/notes_data/_data/note"


@pytest.fixture(scope="class")
def starter():
    guide = (recipes.DOCS / "guides" / "class.md").read_text(encoding="utf-8")
    (compose,) = re.findall(r"^```yaml\n(.*?)^```$", guide, re.MULTILINE | re.DOTALL)
    folder = ROOT / APPS / "starter"
    shutil.rmtree(folder.parent, ignore_errors=True)
    (folder / "www").mkdir(parents=True)
    (folder / "compose.yaml").write_text(compose)
    (folder / "www" / "index.html").write_text(START)
    yield
    shutil.rmtree(folder.parent)


@pytest.fixture(scope="class")
def teacher(lab, starter):
    """Has a lab like that of `make new-lab`, with a stack of their own."""
    on_worker = {"placement": {"constraints": ["node.role == worker"]}}
    notes = copies.write_stack(lab, {"pad": copies.SERVICE | {"deploy": on_worker}})
    small_swarm.configure(
        lab,
        {MANAGER: "manager", WORKER: "worker"},
        stacks=notes,
        proxyNetwork="perStack",
        backup={"every": "6h", "keep": 14},
        backupPassword=lab.value("wifiPassword"),
        entryAddress=None,
    )
    with recipes.deployed(lab) as runner:
        lab.on(WORKER, f"echo mine >{TEACHERS_FILE}")
        yield runner


def follow(teacher, steps, size=2):
    printed = ""
    for step in steps:
        text = step.text.replace("apps/", APPS).replace("seq 30", f"seq {size}")
        printed += teacher.run(replace(step, text=text))
    print(printed)
    return printed


def served(lab, student, path=""):
    """What the proxy answers at the student's hostname, or else the error."""
    host = f"{student}-{NAME}.local"
    options = f"-sS --insecure --noproxy '*' --max-time 5 --resolve {host}:443:127.0.0.1"
    return lab.on(MANAGER, f"curl {options} https://{host}/{path} 2>&1 || true")


def serves(lab, pages):
    return wait_for(lambda: tuple(served(lab, student) for student in STUDENTS) == pages, 60)


def files_of_students(lab):
    folders = f"/var/lib/docker/volumes {copies.KEPT}"
    command = f"find {folders} -maxdepth 1 -name 'student-*' || true"
    return {path for phone in lab.phones for path in lab.on(phone, command).split()}


def expire_certificate(lab, phone):
    """Docker on a simulated phone uses this computer's clock, so the certificate moves instead."""
    node = "/var/lib/docker/swarm/certificates/swarm-node"
    # Swarm's key file has headers that openssl cannot read.
    lab.on(
        phone,
        f"grep -v -e : -e '^$' {node}.key | openssl req -x509 -key /dev/stdin -subj /CN=past "
        f"-not_before 20200101000000Z -not_after 20210101000000Z -out {node}.crt",
    )
    lab.lab("reboot", phone).ok()
    error = "docker info --format '{{.Swarm.Error}}' || true"
    assert wait_for(lambda: "not valid after" in lab.on(phone, error), 120)


@pytest.mark.usefixtures("starter")
class TestWithoutPhones:
    def test_the_plan_has_thirty_phones_and_thirty_students(self, tmp_path):
        stack = f"{NAME}-school"
        answers = {
            "CLOUDLET_PHONE_PASSWORD": "1234",
            "CLOUDLET_WIFI_PASSWORD": "my-secure-password",
            "PULUMI_CONFIG_PASSPHRASE": "…",
            "KEY_FILE": own_configuration(1)["cloudlet:ssh"]["privateKeyFile"],
        }
        file = ROOT / f"Pulumi.{stack}.yaml"
        teacher = recipes.Runner(lab=Lab(tmp_path), stack=stack, file=file, environment=answers)
        try:
            plan = follow(teacher, [NEW_LAB, ADD_STUDENTS], size=30)
        finally:
            file.unlink(missing_ok=True)
        assert re.search(r"phone-1 and 2 more +manager\n.*phone-4 and 26 more +worker", plan)
        assert len(re.findall(r"^  \+ student-\d+$", plan, re.MULTILINE)) == 30


class TestASchoolYear:
    def test_each_student_gets_a_page_on_a_worker_with_limits(self, lab, teacher):
        follow(teacher, [SETTINGS, ADD_STUDENTS])
        lab.lab("up", "2", f"--images-for={teacher.file}").ok()
        follow(teacher, [UP])
        assert serves(lab, (START, START))
        limits = "{{.HostConfig.Memory}} {{.HostConfig.NanoCpus}} {{.HostConfig.PidsLimit}}"
        shown = lab.on(
            WORKER, f"docker inspect -f '{limits}' $(docker ps -q -f name=student-1_web)"
        )
        assert shown.split() == [str(256 * 2**20), "500000000", "200"]

    def test_a_students_change_reaches_only_their_page(self, lab, teacher):
        (ROOT / APPS / "student-1/www/index.html").write_text(HOMEWORK)
        follow(teacher, [UP])
        assert serves(lab, (HOMEWORK, START))

    def test_the_pages_are_back_after_the_holidays(self, lab, teacher):
        def boots():
            return {lab.on(phone, "cut -d ' ' -f 22 /proc/1/stat") for phone in lab.phones}

        def have_restarted():
            try:
                return not before & boots()
            except AssertionError:
                return False

        for phone in lab.phones:
            lab.on(phone, f"printf '{POWEROFF}' >/sbin/poweroff && chmod +x /sbin/poweroff")
        before = boots()
        follow(teacher, RECIPES["Switch off for the holidays"])
        # A simulated phone that shuts itself down starts again.
        assert wait_for(have_restarted, 120)
        for action, phones in (("stop", (MANAGER, WORKER)), ("start", (WORKER, MANAGER))):
            for phone in phones:
                lab.lab(action, phone).ok()
        lab.lab("clock", WORKER, "-7200").ok()
        assert wait_for(lambda: served(lab, "student-1") == HOMEWORK, 180)
        assert "healthy" in follow(teacher, RECIPES["Switch on again"])
        assert serves(lab, (HOMEWORK, START))

    def test_a_phone_whose_certificate_has_expired_joins_again(self, lab, teacher):
        expire_certificate(lab, WORKER)
        assert "healthy" in follow(teacher, RECIPES["Switch on again"])
        assert serves(lab, (HOMEWORK, START))

    def test_a_reset_deletes_the_students_data_and_keeps_the_teachers(self, lab, teacher):
        volume = "student-1_dir-www"
        lab.on(WORKER, f"echo upload >/var/lib/docker/volumes/{volume}/_data/upload")
        copies.copy(lab, ((WORKER, volume), (WORKER, copies.VOLUME)))
        assert f"{copies.KEPT}/{volume}" in files_of_students(lab)
        remove, delete, add = RECIPES["Reset between terms"]

        follow(teacher, [remove, delete])
        assert files_of_students(lab) == set()
        assert lab.on(WORKER, f"cat {TEACHERS_FILE}") == "mine\n"
        assert copies.VOLUME in lab.on(MANAGER, f"ls {copies.KEPT}")

        assert "sandbox" in follow(teacher, [add])
        assert serves(lab, (START, START))
        assert "404" in served(lab, "student-1", "upload")
        follow(teacher, [recipes.Step(kind="sh", text="make status CHECK=1", quick=False)])
