"""States of older labs name this provider. ``volume_homes.py`` takes over its resource."""

from components.dynamic import Provider


class LostVolumesProvider(Provider):
    """Reading or deleting its resource changes nothing on the phones."""
