"""Only for the launchers of older releases, until a command of cloudlet renews them."""


def without_sdk() -> None:
    """Does nothing. An older launcher calls this before it starts its stand-in."""
