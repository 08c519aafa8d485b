"""The first `up` hands passwords to phones and services, and reveals none of them."""

import pytest

from tests.support.lab.admins import environment

pytestmark = pytest.mark.slow

WIFI, VARIABLE, DOCKER_SECRET = "my-secure-password", "postgres-for-coffee", "coffee-for-everyone"


@pytest.mark.promise("secrets")
class TestSecrets:
    @pytest.fixture(scope="class")
    @classmethod
    def secrets(cls, lab):
        outputs = lab.outputs(secrets=True)
        tokens = outputs["workerJoinToken"], outputs["managerJoinToken"]
        assert all(token.startswith("SWMTKN-") for token in tokens)
        return WIFI, VARIABLE, DOCKER_SECRET, *tokens

    def test_phones_and_services_have_their_secrets(self, lab):
        assert WIFI in lab.on("phone-3", "nmcli --show-secrets connection show cloudlet")
        assert environment(lab, "shop_web")["PASSWORD"] == VARIABLE
        read = (
            "for id in $(docker ps -q -f name=shop_web); do "
            "cat /proc/$(docker inspect -f '{{.State.Pid}}' $id)/root/run/secrets/token; done"
        )
        assert "".join(lab.on(phone, read) for phone in lab.phones) == DOCKER_SECRET * 2

    def test_no_secret_is_in_the_labs_file_or_in_any_file_of_the_state(self, lab, secrets):
        state = [file for file in (lab.folder / "state").rglob("*") if file.is_file()]
        stored = b"\n".join(file.read_bytes() for file in (lab.config, *state))
        assert b"shop_web" in stored
        assert [secret for secret in secrets if secret.encode() in stored] == []

    def test_no_secret_is_in_pulumis_output(self, lab, secrets):
        printed = (lab.folder / "first-output.txt").read_text() + lab.export()
        printed += lab.pulumi("stack", "output").ok().output
        assert "shop-web" in printed
        assert [secret for secret in secrets if secret in printed] == []

    def test_no_secret_was_in_a_command_line_here_or_on_a_phone(self, lab, secrets):
        seen = (lab.folder / "first-command-lines.txt").read_text()
        assert "dial-stdio" in seen
        assert [secret for secret in secrets if secret in seen] == []
