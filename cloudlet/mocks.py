"""The library's mocks for ``pulumi.runtime.set_mocks``."""

from components.mocks import MockedResource, Mocks

__all__ = ["MockedResource", "Mocks"]
