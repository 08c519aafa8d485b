"""Keeps a provider of older Pulumi states importable, until `up` deletes its resources."""

from components.dynamic import Provider


class KeptNetworkProvider(Provider):
    """An obsolete Pulumi provider. It changes nothing on phones."""
