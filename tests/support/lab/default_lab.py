"""A lab as `new-lab` writes it for real phones, with a built image and a catalogue application."""

import shutil

import yaml

from tests.support.lab.harness import NAME, ROOT, cloudlet, own_configuration
from tests.support.lab.https import CATALOGUE
from tests.support.lab.shared_lab import change_settings

STACK = f"{NAME}-closed"
PASSWORD = "1234"
KEY = own_configuration(1)["cloudlet:ssh"]["privateKeyFile"]


def write(lab, *answers, stacks=(), **settings):
    """``answers`` are options of `new-lab`. ``settings`` are what only its phones need."""
    lab.stack, lab.config = STACK, lab.folder / f"Pulumi.{STACK}.yaml"
    del lab.environment["PULUMI_CONFIG_PASSPHRASE_FILE"]
    lab.environment |= {
        "PULUMI_CONFIG_PASSPHRASE": "known to the owner only",
        "CLOUDLET_PHONE_PASSWORD": PASSWORD,
        "CLOUDLET_WIFI_PASSWORD": "my-secure-password",
    }
    written = ROOT / lab.config.name
    try:
        lab._run(cloudlet("new-lab", STACK, "--shop=none", f"--key-file={KEY}", *answers)).ok()
        # `add` writes the folder apps beside the lab's file, and the checkout may have its own.
        shutil.move(written, lab.config)
    finally:
        written.unlink(missing_ok=True)
    own = yaml.safe_load(lab.config.read_text())["config"]["cloudlet:stacks"]
    own |= {"hello": {"file": "stacks/hello/stack.yml"}, **dict(stacks)}
    # Like most applications, this one has no password that cloudlet could set.
    catalogue = shutil.copytree(CATALOGUE, lab.folder / "catalogue")
    (catalogue / "blueprints/greeter/meta.json").write_text('{"name": "Greeter"}')
    change_settings(
        lab, stacks=own, registry={"phone": "phone-1"}, catalogue=str(catalogue), **settings
    )
    lab.operations("add", "greeter", "--yes").ok()
