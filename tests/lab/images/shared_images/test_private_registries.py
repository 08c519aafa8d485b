"""Images behind a login: looked up and pulled with the lab's own, which nobody else reads."""

from concurrent.futures import ThreadPoolExecutor

import bcrypt
import pytest

from tests.support.lab import deployments
from tests.support.lab.deployments import tasks_of
from tests.support.lab.harness import command_lines
from tests.support.lab.shared_lab import change_settings

pytestmark = pytest.mark.slow

# The dev lab's file has it as the secret `wifiPassword`.
PASSWORD = "my-secure-password"
PLACE = "127.0.0.1:5005"
STACK = f"""
services:
  web:
    image: {PLACE}/shop/web:1
    deploy: {{mode: global}}
"""
# On each phone, because Docker accepts a registry without a certificate only on loopback.
REGISTRY = f"""
set -e
mkdir -p /tmp/private
cat > /tmp/private/htpasswd
docker run -d --name private -p {PLACE}:5000 -v /tmp/private:/auth -e REGISTRY_AUTH=htpasswd \
  -e REGISTRY_AUTH_HTPASSWD_REALM=lab -e REGISTRY_AUTH_HTPASSWD_PATH=/auth/htpasswd registry:3
docker pull -q shop/private:1
docker tag shop/private:1 {PLACE}/shop/web:1
curl -s --retry 20 --retry-all-errors --retry-delay 1 http://{PLACE}/v2/
echo {PASSWORD} | docker login -u me --password-stdin {PLACE}
docker push -q {PLACE}/shop/web:1
docker logout {PLACE}
docker rmi shop/private:1 {PLACE}/shop/web:1
"""


@pytest.fixture
def private_registries(lab):
    deployments.tiny_images().push("shop/private:1", {"VERSION": "private"})
    users = f"me:{bcrypt.hashpw(PASSWORD.encode(), bcrypt.gensalt(5)).decode()}"
    script = REGISTRY.replace("cat >", f"echo '{users}' >")
    with ThreadPoolExecutor() as pool:
        list(pool.map(lambda phone: lab.on(phone, script), lab.phones))
    yield
    for phone in lab.phones:
        lab.on(phone, "docker rm -fv private; rm -r /tmp/private")


def test_a_private_image_runs_with_the_labs_login_which_no_command_and_no_state_shows(
    lab, own_stack, private_registries
):
    own_stack.write(STACK)
    refused = lab.up()
    assert refused.status != 0
    assert "write a login under cloudlet:logins" in refused.output
    change_settings(lab, logins={PLACE: {"username": "me", "password": lab.value("wifiPassword")}})
    with command_lines(lab) as seen:
        lab.up().ok()
    assert len(tasks_of(lab, f"{own_stack.name}_web")) == len(lab.phones)
    assert [line for line in seen if PASSWORD in line] == []
    assert PASSWORD not in lab.output + lab.export()
