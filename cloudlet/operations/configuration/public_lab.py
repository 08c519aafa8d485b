"""Keeps real credentials out of a lab's file that has the simulated lab's public passphrase."""

import re
from typing import Final

from cloudlet.operations import passphrase
from cloudlet.operations.errors import OperationError
from cloudlet.operations.pulumi_cli import PulumiStack
from components.project.hints import hint
from components.project.public_passphrase import MADE_UP, has_made_up_secrets
from components.project.selection import is_simulated

# The passwords that one invents for a lab. Any other secret, such as a token, a key, a URL or the
# wifi's password, may open something outside of it.
_INVENTED: Final = re.compile(
    r"(previousSecrets\.)?backupPassword|namePasswords\..+"
    r"|(?!logins\.)(.+[._])?(PASSWORD|PASS|SECRET|SECRET_KEY|SALT)"
)
_OF_ACCOUNT: Final = re.compile(
    r"SMTP|IMAP|MAIL|LDAP|OAUTH|OIDC|CLIENT|API|AWS|S3|DNS|VPN|REGISTRY|GITHUB|STRIPE|WEBHOOK"
)


def is_exposed(stack: PulumiStack) -> bool:
    """Returns whether anyone could decrypt a new secret, and the user has not accepted that."""
    return not has_made_up_secrets() and passphrase.is_public(stack)


def refuse_real_secret(stack: PulumiStack, name: str) -> None:
    """Raises OperationError if anyone could decrypt the secret ``name``, unless it is one that
    protects only simulated phones."""
    if not is_exposed(stack):
        return
    start = f"{stack.file.name} has a public passphrase, so anyone with the file could read"
    if not is_simulated(stack.name):
        raise OperationError(
            f"{start} a new secret; first run `{hint('passphrase', change=True, stack=stack.name)}`"
        )
    if not _INVENTED.fullmatch(name) or _OF_ACCOUNT.search(name.rpartition(".")[2]):
        raise OperationError(
            f"{start} {name}; store it in a lab of your own, as in "
            f"`{hint('secret', set=name, stack='<lab>')}`. If the value is made up, set {MADE_UP}=1"
        )
