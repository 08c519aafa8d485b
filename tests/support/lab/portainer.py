"""Portainer's HTTP API. The real image answers these requests, and so does the stand-in."""

from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build, catalogue
from tests.support.lab.harness import NAME, LabNames, http

PORT = 9000
SECRET = "PORTAINER_ADMIN_PASSWORD"
RESET_HELPER = catalogue.GoImage(
    reference="docker.io/portainer/helper-reset-password:latest",
    folder=catalogue.HERE / "portainer",
    entrypoint=("/portainer", "reset-password"),
)


def provide_reset_helper():
    """The real image, if this computer can pull it."""
    docker = LocalDaemon(log=print).ensure()
    registry.put(docker, LabNames(name=NAME), build(print, docker, [RESET_HELPER]), print)


def log_in(password):
    """The session's headers. Raises HTTPError for a wrong password."""
    token = http(PORT, "/api/auth", {"Username": "admin", "Password": password})[1]["jwt"]
    return {"Authorization": f"Bearer {token}"}


class Portainer:
    """The admin's session with the Portainer of the lab's entry phone."""

    def __init__(self, lab):
        self.password = lab.operations("secret", "get", SECRET).ok().output.strip()
        self._headers = log_in(self.password)
        (environment,) = http(PORT, "/api/endpoints", headers=self._headers)[1]
        self._docker = f"/api/endpoints/{environment['Id']}/docker"

    def docker(self, path, body=None):
        """A request to Docker's API through Portainer, as its page sends them."""
        return http(PORT, self._docker + path, body, self._headers)[1]

    def change_password(self, new):
        change = {"Password": self.password, "NewPassword": new}
        http(PORT, "/api/users/1/passwd", change, self._headers, "PUT")

    def change(self, service, edit):
        """Sends the service's spec again, after ``edit`` has changed it."""
        (found,) = (it for it in self.docker("/services") if it["Spec"]["Name"] == service)
        edit(found["Spec"])
        version = found["Version"]["Index"]
        self.docker(f"/services/{found['ID']}/update?version={version}", found["Spec"])
