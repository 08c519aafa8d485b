"""Only for states of the first release, which have these resources; the next `up` removes them."""

from components.dynamic import Provider


class ScaleProvider(Provider):
    """Reaches no phone, whatever it is asked."""
