"""The records of a swarm's resources, and of those that a whole lab has once. Does no I/O."""

from typing import Any

from components.project.dial_file import DIAL
from components.project.own_program import is_own_program

from .phones import DeployedPhone
from .raw import Always, Maybe, at, dynamic, has_encrypted
from .records import Props, Record, Saved


class DeployedSwarm(Record):
    """A swarm: its ``SwarmInit``, whose id is the swarm's."""

    TYPES = (dynamic("SwarmInit"),)

    leaders = Always[list[str]]("inputs.leaders")
    settings = Always[Props]("inputs.settings")


class SwarmComponent(Record):
    """A ``Swarm``."""

    TYPES = ("cloudlet:index:Swarm",)

    wants_backup = Maybe[bool]("outputs.backup")


class DeployedMember(Record):
    """A phone's ``Membership`` in a swarm. Only its name is readable if it ``is_encrypted``."""

    TYPES = (dynamic("Membership"),)

    login = Always[Props]("inputs.phone")
    address = Maybe[str]("inputs.address")
    swarm_id = Maybe[str]("inputs.swarm_id")
    role = Maybe[str]("inputs.role")
    labels = Maybe[dict[str, str]]("inputs.labels")
    availability = Maybe[str]("inputs.availability")

    @property
    def name(self) -> str:
        name = at(self.resource, "inputs.phone.name")
        return name or self.resource_name.removeprefix(f"{self.parent_name}-")

    @property
    def is_encrypted(self) -> bool:
        return has_encrypted(self.resource, "inputs.phone", "inputs.address", "inputs.role")


class DeployedManagers(Record):
    """The logins through which a run reaches a swarm: its ``KnownManagers``."""

    TYPES = (dynamic("KnownManagers"),)

    logins = Maybe[list[Props]]("outputs.hosts")

    def lists(self, mark: str) -> bool:
        """Returns whether the last `up` gave it a phone with this host key or endpoint."""
        return f"'{mark}'" in str(at(self.resource, "inputs"))


class DeployedRollCall(Record):
    """The ``RollCall`` of ``deploy()``. An own program may have none."""

    TYPES = (dynamic("RollCall"),)

    revision = Maybe[dict[str, Any] | str]("inputs.revision")
    lineage = Maybe[str]("inputs.revision.lineage")
    _logins = Maybe[Props]("inputs.phones")
    _keepers = Always[list[str]]("inputs.keepers")

    @property
    def keepers(self) -> list[Props]:
        """The readable logins of the phones that have the lab's lock file."""
        logins = self._logins or {}
        return [logins[name] for name in self._keepers if name in logins]


class DeployedRegistry(Record):
    """The lab's own registry."""

    TYPES = (dynamic("Registry"),)

    phone = Always[str]("inputs.name")
    port = Always[float]("inputs.port")
    cache_mb = Always[float]("inputs.cache_mb")


class DeployedSite(Record):
    """One manager's ``ProxySite``."""

    TYPES = (dynamic("ProxySite"),)

    routes = Maybe[dict[str, str]]("inputs.routes")


class DockerConnection(Record):
    """A provider of pulumi-docker: a swarm's, or the user's own."""

    TYPES = ("pulumi:providers:docker",)

    @property
    def follows_variables(self) -> bool:
        """Whether an older release made it, without the input ``context``. No migration can add
        that input, because Pulumi configures the provider from its own copy of the state."""
        is_cloudlets = DIAL in str(at(self.resource, "inputs.sshOpts"))
        return is_cloudlets and at(self.resource, "inputs.context") is None


class _Root(Record):
    TYPES = ("pulumi:pulumi:Stack",)

    exports = Maybe[dict[str, Any]]("outputs")


def exports(saved: Saved) -> dict[str, Any]:
    """Returns the outputs of ``deploy()``. An own program exports what it likes, so its phones and
    its swarm's id come from their resources."""
    exported = next((root.exports for root in _Root.all(saved) if root.exports), dict[str, Any]())
    swarms = DeployedSwarm.all(saved)
    lacks_deploy = swarms and not DeployedRollCall.all(saved)
    if not is_own_program() and ("phones" in exported or not lacks_deploy):
        return exported
    phones = {phone.parent_name: {"hostKey": phone.host_key} for phone in DeployedPhone.all(saved)}
    return {"swarmId": swarms[0].id, "phones": phones} if swarms else {}


def lineages(saved: Saved) -> set[str]:
    """Returns the random ids by which the phones know this state."""
    records = (*DeployedRollCall.all(saved), *DeployedPhone.all(saved))
    return {record.lineage for record in records if record.lineage}


def logins(saved: Saved) -> list[Props]:
    """Returns the login of each phone that a run may reach, unless it is encrypted."""
    found = [phone.readable_login for phone in DeployedPhone.all(saved)]
    # This list may still have a phone that has left the lab.
    found += [login for known in DeployedManagers.all(saved) for login in known.logins or ()]
    return [login for login in found if login and isinstance(login.get("host"), str)]
