"""Images behind a login: looked up and pulled with the lab's own, which nobody else reads."""

from __future__ import annotations

from pathlib import Path

import bcrypt
import pytest

from tests.lab.support import deployments
from tests.lab.support.deployments import tasks_of
from tests.lab.support.harness import PHONES, Lab, command_lines

# As a secret it stands in the dev lab's file already.
PASSWORD = "my-secure-password"
PLACE = "127.0.0.1:5005"
STACK = f"""
services:
  web:
    image: {PLACE}/shop/web:1
    deploy: {{mode: global}}
"""
# On each phone, as Docker takes none but its own without a certificate.
REGISTRY = f"""
mkdir -p /tmp/private
cat > /tmp/private/htpasswd
docker rm -fv private >/dev/null 2>&1
docker run -d --name private -p {PLACE}:5000 -v /tmp/private:/auth -e REGISTRY_AUTH=htpasswd \
  -e REGISTRY_AUTH_HTPASSWD_REALM=lab -e REGISTRY_AUTH_HTPASSWD_PATH=/auth/htpasswd registry:2
sleep 2
docker pull -q shop/private:1
docker tag shop/private:1 {PLACE}/shop/web:1
echo {PASSWORD} | docker login -u me --password-stdin {PLACE}
docker push -q {PLACE}/shop/web:1
docker logout {PLACE}
docker rmi shop/private:1 {PLACE}/shop/web:1
"""


@pytest.fixture(scope="module")
def private(lab: Lab) -> Lab:
    """A swarm, on each phone of which a registry asks for a login."""
    deployments.tiny_images().push("shop/private:1", {"VERSION": "private"})
    lab.configure(stacks={})
    lab.up().ok()
    users = f"me:{bcrypt.hashpw(PASSWORD.encode(), bcrypt.gensalt(5)).decode()}"
    for phone in PHONES:
        lab.on(phone, REGISTRY.replace("cat >", f"echo '{users}' >"))
    return lab


@pytest.mark.slow
def test_a_private_image_runs_with_the_labs_login_which_no_command_and_no_state_shows(
    private: Lab, tmp_path: Path
) -> None:
    (tmp_path / "stack.yml").write_text(STACK)
    stacks = {"private": {"file": str(tmp_path / "stack.yml")}}
    private.configure(stacks=stacks)
    told = private.up()
    assert told.status != 0
    assert "write a login under cloudlet:logins" in told.output
    login = {"username": "me", "password": private.value("wifiPassword")}
    with command_lines(private) as seen:
        private.configure(stacks=stacks, logins={PLACE: login})
        private.up().ok()
    assert len(tasks_of(private, "private_web")) == len(PHONES)
    assert [line for line in seen if PASSWORD in line] == []
    assert PASSWORD not in private.output + private.export()
