"""The manual's way from `make new-lab` to a running lab."""

from pathlib import Path

import pytest
import yaml

from tests.support.lab import recipes
from tests.support.lab.harness import NAME, PHONES, ROOT, Lab, own_configuration


@pytest.mark.slow
def test_the_manuals_steps_turn_blank_phones_into_a_lab(lab: Lab) -> None:
    """One phone has its first contact over its cable, the others in `make up`."""
    stack = f"{NAME}-school"
    answers = {
        "PHONES": str(len(PHONES)),
        "CLOUDLET_PHONE_PASSWORD": "1234",
        "CLOUDLET_WIFI_PASSWORD": "my-secure-password",
        "PULUMI_CONFIG_PASSPHRASE": "…",
    }
    file = ROOT / f"Pulumi.{stack}.yaml"
    school = recipes.Runner(lab=lab, stack=stack, file=file, environment=answers)
    new_lab, cable, up = recipes.first_contact()
    try:
        school.run(new_lab)
        simulated(file)
        # Portainer's hostname needs the proxy's image.
        lab.lab("up", str(len(PHONES)), f"--images-for={file}").ok()
        school.follow(recipes.FIRST_CONTACT, [cable, up])
        school.run(recipes.Step(kind="sh", text="make down\n", quick=False))
    finally:
        file.unlink(missing_ok=True)


def simulated(file: Path) -> None:
    """The new lab's phones are made the simulated ones, which have no wifi of 192.168.8."""
    written = yaml.safe_load(file.read_text())
    for key, value in own_configuration(len(PHONES)).items():
        if key != "cloudlet:phones":
            written["config"][key] = value
            continue
        for phone, place in value.items():
            written["config"][key][phone] |= {name: place[name] for name in ("address", "ssh")}
    written["config"]["cloudlet:routing"] = "host"
    file.write_text(yaml.safe_dump(written, sort_keys=False))
