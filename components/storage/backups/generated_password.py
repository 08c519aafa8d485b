"""The password of scheduled backups for a lab that writes none.

It is a secret in Pulumi's state, and each phone has it, so that it outlives the state and any
one phone. `cloudlet up` moves it into the lab's file. A new state makes a new one, and
:mod:`.password_changes` carries the backups over, as after any change of the password.
"""

import secrets
from typing import TypedDict

import pulumi
from pulumi.dynamic import CreateResult, Resource

from components.dynamic import Provider

_BYTES = 24


class _Props(TypedDict, total=False):
    password: str | None


class GeneratedPasswordProvider(Provider):
    """Makes a random password once."""

    changes_lab = False

    def create(self, props: _Props) -> CreateResult:
        return CreateResult("generated", {**props, "password": secrets.token_hex(_BYTES)})


class GeneratedPassword(Resource, module="cloudlet", name="GeneratedPassword"):
    """A random ``password``, which is secret."""

    password: pulumi.Output[str]

    def __init__(self, name: str, opts: pulumi.ResourceOptions | None = None) -> None:
        secret = pulumi.ResourceOptions(additional_secret_outputs=["password"])
        super().__init__(GeneratedPasswordProvider(), name, {"password": None}, secret.merge(opts))
