"""`tasks.sh unnamed` finds the anonymous volumes that have files."""

import pytest

from tests.support.fake_phone import SHELLS, FakePhone

VOLUME = "a" * 64
# Each container has the name of its service, and the same volume.
DOCKER = f"""
case $* in
ps*service.name=*) echo "${{4##*=}}" ;;
ps*) echo shop_db shop_web ;;
inspect*) shift 3; for name; do echo "$name image {VOLUME} /data"; done ;;
esac
"""


@pytest.mark.parametrize("shell", SHELLS)
@pytest.mark.parametrize(
    ("asked", "found"), [((), ["shop_db", "shop_web"]), (("shop_db",), ["shop_db"])]
)
def test_it_lists_only_the_containers_of_a_named_service(tmp_path, shell, asked, found):
    phone = FakePhone(tmp_path, shell)
    phone.program("docker", DOCKER)
    data = phone.root / f"var/lib/docker/volumes/{VOLUME}/_data"
    data.mkdir(parents=True)
    (data / "rows").touch()
    lines = phone.run("tasks.sh", "unnamed", *asked).stdout.splitlines()
    assert lines == [f"unnamed {name} image {VOLUME} /data" for name in found]
