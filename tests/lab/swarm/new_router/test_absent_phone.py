"""The router is replaced while the phone with an application's data is off."""

import json

import pytest

from tests.support.lab import admins, new_router, own_name
from tests.support.lab import versioned_app as app
from tests.support.lab.daily_stack import problems
from tests.support.lab.harness import NAME, cloudlet

pytestmark = [pytest.mark.slow, pytest.mark.phones(2)]


def images(lab):
    listed = lab.on("phone-1", "docker service ls -q").split()
    form = "{{.Spec.Name}} {{.Spec.TaskTemplate.ContainerSpec.Image}}"
    printed = lab.on("phone-1", f"docker service inspect -f '{form}' {' '.join(listed)}")
    return dict(map(str.split, printed.splitlines()))


def stack(lab, name, **web):
    file = lab.folder / f"{name}.yml"
    file.write_text(json.dumps({"services": {"web": web}, "volumes": {"data": {}}}))
    return {"file": str(file)}


@pytest.mark.promise("take-over-keeps-data")
def test_the_application_waits_for_its_phone_and_all_keep_their_versions(lab):
    own_name.give(lab, "home")
    image, only_second = app.new_repository(), ["node.labels.cloudlet.phone==phone-2"]
    idle = {"image": f"{image}:latest", "entrypoint": ["sleep", "1d"], "init": True}
    notes = idle | {"volumes": ["data:/data"]}
    phones = {
        phone: {"address": new_router.NAMES.phone_named(phone).address, "role": "manager"}
        for phone in ("phone-1", "phone-2")
    }
    stacks = {
        "notes": stack(lab, "notes", **notes, deploy={"placement": {"constraints": only_second}}),
        "other": stack(lab, "other", **idle),
    }
    lab.configure(phones=phones, stacks=stacks, entryAddress=None, lock=str(app.lock_file(lab)))
    lab.lab_up()
    app.release(image, "latest", 1)
    lab.operations("up").ok()
    lab.on("phone-2", f"seq 100 >{app.VOLUMES}/notes_data/_data/rows; sync")
    before = images(lab)
    stack(lab, "notes", **notes)
    app.release(image, "latest", 2)

    new_router.replace_router(lab)
    lab.lab("stop", "phone-2").ok()
    assert "run `make take-over" in new_router.adopt(lab, "phone-1")
    lab.pulumi("config", "rm", "--path", 'cloudlet:phones["phone-2"]').ok()
    held = lab.operations("take-over", "--yes")
    admins.remove_old_state(held.output)
    assert "notes_data is on phone-2, which is not in the lab's file" in held.output
    assert (held.status, images(lab)) == (1, {"other_web": before["other_web"]})
    assert "notes_data" not in lab.on("phone-1", "docker volume ls -q")
    assert ("data-in-doubt", "notes_data") in problems(lab)

    lab.lab("start", "phone-2").ok()
    new_router.adopt(lab, "phone-2")
    lab._run(cloudlet("lab", "--name", NAME, "usb", "run", *lab.command("up"))).ok()
    assert images(lab) == before
    count = "docker exec $(docker ps -q -f name=notes_web) wc -l /data/rows"
    assert lab.on("phone-2", count) == "100 /data/rows\n"
    assert not lab.on("phone-1", "find /var/lib/docker/cloudlet-image-records -name awaited")
