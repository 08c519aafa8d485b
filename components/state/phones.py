"""The records of a phone's resources. Does no I/O."""

from .raw import Always, Maybe, dynamic, has_encrypted
from .records import Props, Record


def endpoint(login: Props) -> str:
    """Returns the SSH host and port among a phone's properties; empty if the host is hidden."""
    return f"{login['host']}:{login['port']:.0f}" if isinstance(login.get("host"), str) else ""


class DeployedPhone(Record):
    """A phone that `up` has reached: its ``Contact``. Its id is the name that it had first."""

    TYPES = (dynamic("Contact"),)

    login = Always[Props]("inputs.phone")
    # A secret address encrypts the login, or a part of it.
    readable_login = Maybe[Props]("inputs.phone")
    key_file = Maybe[str]("inputs.phone.key_file")
    password = Maybe[str]("inputs.password")
    host_key = Always[str]("outputs.host_key")
    cleanup = Always[list[str]]("outputs.cleanup")
    lineage = Maybe[str]("outputs.lineage")

    @property
    def name(self) -> str:
        return self.resource_name.removesuffix("-contact")

    @property
    def endpoint(self) -> str:
        return endpoint(self.readable_login or {})

    @property
    def is_encrypted(self) -> bool:
        return has_encrypted(self.resource, "inputs.phone")


class PhoneComponent(Record):
    """A ``Phone``. It has outputs once its setup has succeeded."""

    TYPES = ("cloudlet:index:Phone",)

    routing = Maybe[str]("outputs.routing")


class DeployedCondition(Record):
    """The system settings that a phone must have."""

    TYPES = (dynamic("Condition"),)

    address = Maybe[str]("inputs.address")
    programs = Maybe[Props]("inputs.programs")


class DeployedCommand(Record):
    """A command on a phone, such as a step of its setup."""

    TYPES = ("command:remote:Command",)

    update_line = Maybe[str]("inputs.update")
