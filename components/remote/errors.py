"""The errors of a connection to a phone. Each message names the phone."""

from components.base.errors import CloudletError


class PhoneError(CloudletError):
    """A problem with a phone that the user can fix. The message is shown without a traceback."""


class UnreachableError(PhoneError):
    """The phone does not respond to SSH: it is off, on another network, or runs no sshd."""


class PortClosedError(UnreachableError):
    """The phone is on, but refuses the connection."""


class NoAnswerError(PhoneError):
    """A timeout, or a connection that broke. The phone may have done what it was asked."""


class AuthenticationError(PhoneError):
    """The phone refused the SSH key, and also the password if one was given."""


class PrivateKeyError(PhoneError):
    """This computer cannot use its SSH key, so no phone was contacted."""


class HostKeyError(PhoneError):
    """The phone's host key differs from ``Host.host_key``. ``shown`` is the new key."""

    def __init__(self, message: str, shown: str) -> None:
        super().__init__(message)
        self.shown = shown


class OtherLabError(PhoneError):
    """The phone belongs to a different lab, whose name is ``owner``."""

    def __init__(self, message: str, owner: str) -> None:
        super().__init__(message)
        self.owner = owner
