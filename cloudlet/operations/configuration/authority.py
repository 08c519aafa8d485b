"""Creates a lab's certificate authority, and stores it in the lab's configuration file."""

from datetime import UTC, datetime

from cloudlet.operations import passphrase
from cloudlet.operations.labs import configured
from cloudlet.operations.pulumi_cli import ROOT, PulumiStack
from cloudlet.terminal.printing import say
from components.base import atomic_file
from components.config import local_authority
from components.names import certificates
from components.project import ignored_folders
from components.project.selection import is_simulated

from . import public_lab


def ensure(stack: PulumiStack) -> None:
    """Creates the certificate authority of a lab with HTTPS hostnames, if it has none.

    The authority belongs in the lab's configuration file, because Pulumi's state may get lost, and
    every visitor would then have to install a new root certificate. A Pulumi program cannot write
    that file, so this runs before `pulumi up`. The simulated lab's file is public, so its
    authority stays on this computer.

    Raises OperationError if the file is invalid, or if a real lab has the public passphrase.
    """
    with stack.changing():
        lab = configured(stack)
        if (names := lab.names) is None or names.authority or names.certificate or lab.acme:
            return
        is_local = is_simulated(stack.name) and public_lab.is_exposed(stack)
        if not is_local:
            public_lab.refuse_real_secret(stack, "authority")
        made = certificates.new_authority(stack.name, names.suffix, datetime.now(UTC))
        if is_local:
            file = local_authority.file_of(ROOT, stack.name, names.suffix)
            ignored_folders.make_generated(file.parent)
            atomic_file.write(file, made, mode=0o600)
            return
        stack.set_secret("cloudlet:authority", made)
    advice = (
        "Do not share or commit this change: the lab's passphrase is public, so the file reveals "
        "the certificate authority's key"
        if passphrase.is_public(stack)
        else "Commit this file: with a different authority, every visitor must install a new root "
        "certificate"
    )
    say(f"wrote cloudlet:authority into {stack.file.name}. {advice}")
