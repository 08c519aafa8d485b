"""States of older labs name this provider; the next `up` removes its resources."""

from components.dynamic import Provider


class DeliveredImageProvider(Provider):
    """Reading or deleting its resource changes nothing on the phones."""
