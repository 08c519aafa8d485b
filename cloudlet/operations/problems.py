"""What a check of the lab finds."""

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Problem:
    """``message`` is clear by itself, and has the next step.

    Scripts rely on ``kind``, such as ``service-missing``, and on ``subject``: the name of the
    phone, service, page or volume, or nothing for the whole lab.
    """

    kind: str
    subject: str
    message: str
