"""The settings of the lab's image registry, and the logins for other registries."""

from pydantic import Field

from components.config import addresses, fields

from .base import Written


class WrittenRegistry(Written):
    """The setting ``registry``: a phone's registry for built images and as a Docker Hub cache."""

    phone: fields.PhoneName = Field(
        description="the phone that runs the registry, for example phone-1"
    )
    port: addresses.RegistryPort = Field(
        default=5080,
        description="the first port of the registry. The registry also uses the next two ports",
    )
    cache_size: fields.CacheSize = Field(
        default="4g",
        description="the largest size of the registry's cache, for example 4g",
    )


class WrittenLogin(Written):
    """One entry of the setting ``logins``: the credentials for an image registry."""

    username: fields.LoginName = Field(description="the user's name at the registry")
    password: fields.Secret = Field(
        description="the user's password or access token at the registry (secret)"
    )
