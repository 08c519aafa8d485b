"""A new lab of one phone, without the shop, gets no warning and no advice for several phones."""

import re

import pytest
import yaml

from tests.support.lab.harness import NAME, PLUGIN_ON_PATH, ROOT, cloudlet, own_configuration
from tests.support.lab.spare_phones import FIRST as PHONE

pytestmark = pytest.mark.slow

# Pulumi's summary also counts its warnings of plugins on the PATH.
COUNT = re.compile(r"\d+ warnings?\b")


def test_a_lab_of_one_phone_lives_without_a_warning(lab, spare):
    stack = f"{NAME}-alone"
    file = ROOT / f"Pulumi.{stack}.yaml"
    spare.environment |= {
        "STACK": stack,
        "CLOUDLET_PHONE_PASSWORD": "1234",
        "CLOUDLET_WIFI_PASSWORD": "my-secure-password",
        "PULUMI_CONFIG_PASSPHRASE": "one phone",
    }

    def run(*words):
        return spare._run(cloudlet(*words)).ok().output

    try:
        printed = [run("new-lab", stack, "--phones=1", "--shop=none", "--gateway=none")]
        written, own = yaml.safe_load(file.read_text()), own_configuration(5)
        own["cloudlet:phones"] = {PHONE: own["cloudlet:phones"][PHONE] | {"role": "manager"}}
        # That address leads to the shared lab's first phone.
        del own["cloudlet:entryAddress"]
        written["config"] |= own | {"cloudlet:routing": "host"}
        file.write_text(yaml.safe_dump(written))
        # Portainer's hostname needs the proxy's image.
        lab.lab("up", str(len(lab.phones) + 1), f"--images-for={file}").ok()
        backup = ("backup", "--file", str(spare.folder / "backup.age"), "--yes")
        life = (["preview"], ["up"], ["volumes"], backup, ["status", "--check"], ["down"])
        printed += [run(*words) for words in life]
    finally:
        for made in (file, ROOT / ".cloudlet" / "logs" / f"{stack}.log"):
            made.unlink(missing_ok=True)
    print(*printed, sep="\n=====\n")
    assert "no recent copy outside" in printed[2]
    text = COUNT.sub("", PLUGIN_ON_PATH.sub("", "\n".join(printed)))
    odd = r"(?i).*(warning|\b1 phones|other phone|each phone|majority|coffee).*"
    assert [found[0] for found in re.finditer(odd, text)] == []
