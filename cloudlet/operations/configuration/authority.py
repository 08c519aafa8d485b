"""Creates a lab's certificate authority, and stores it in the lab's configuration file."""

from datetime import UTC, datetime

from cloudlet.operations.labs import configured
from cloudlet.operations.pulumi_cli import PulumiStack
from cloudlet.terminal.printing import say
from components.names import certificates
from components.project.hints import DEFAULT_STACK


def ensure(stack: PulumiStack) -> None:
    """Creates the certificate authority of a lab with HTTPS hostnames, if it has none.

    The authority belongs in the lab's configuration file, because Pulumi's state may get lost, and
    every visitor would then have to install a new root certificate. A Pulumi program cannot write
    that file, so this runs before `pulumi up`. Raises OperationError if the file is invalid.
    """
    with stack.changing():
        lab = configured(stack)
        if (names := lab.names) is None or names.authority or names.certificate or lab.acme:
            return
        made = certificates.new_authority(stack.name, names.suffix, datetime.now(UTC))
        stack.set_secret("cloudlet:authority", made)
    advice = (
        "Do not share or commit this change: the lab's passphrase is public, so the file reveals "
        "the certificate authority's key"
        if stack.name == DEFAULT_STACK
        else "Commit this file: with a different authority, every visitor must install a new root "
        "certificate"
    )
    say(f"wrote cloudlet:authority into {stack.file.name}. {advice}")
