"""Decides whether the user has accepted a risk to a stack's data. Does no I/O.

A consent is a phrase in the label ``cloudlet.accept`` that names one change. So a commit can carry
it, and it covers no later change. Only the consent to do without a volume's backup holds for good.
"""

from collections.abc import Collection, Iterable
from dataclasses import dataclass
from typing import Self

from components.compose import StackSpec
from components.compose.identifiers import ACCEPT_LABEL
from components.images.versions.release_order import tag_numbers
from components.storage.downgrades.image_history import contrast
from components.storage.downgrades.version_model import (
    Abandoned,
    Displaced,
    Downgrade,
    Risk,
    Unverified,
)

_DIGEST_LENGTH = len("sha256:") + 12


@dataclass(frozen=True, kw_only=True)
class Consent:
    """The ``phrases`` in a stack's files. If it ``is_forced``, this run accepts every finding."""

    phrases: Collection[str] = ()
    is_forced: bool = False

    @classmethod
    def of(cls, spec: StackSpec, forced: Collection[str] = ()) -> Self:
        """Reads the labels of the stack's services. ``forced`` names stacks."""
        labels = (service.labels.get(ACCEPT_LABEL, "") for service in spec.services.values())
        phrases = {" ".join(part.split()) for label in labels for part in label.split(",")}
        return cls(phrases=phrases, is_forced=spec.name in forced)

    def covers(self, risk: Risk) -> bool:
        is_tried = isinstance(risk, Downgrade) and risk.is_worth_a_trial
        return is_tried or self.is_forced or phrase(risk) in self.phrases


def phrase(risk: Risk) -> str:
    """Returns the words with which the user accepts this finding."""
    match risk:
        case Downgrade():
            return " to ".join(contrast(risk.later[-1].image, risk.image))
        case Abandoned(volume=""):
            return f"{risk.service} without {risk.target}"
        case Abandoned() if risk.mark:
            return f"{risk.service}:{risk.target} to folder {risk.mark}"
        case Abandoned():
            return f"{risk.old} to {risk.volume}"
        case Displaced():
            return f"{risk.old} to {risk.target}"
        case Unverified():
            return without_backup(risk.image)


def without_backup(image: str) -> str:
    """Returns the words with which the user lets an image start on data that has no backup. A
    tag such as ``latest`` names no version, so the words then have the start of the digest."""
    name, at, digest = image.partition("@")
    return f"{name}{'' if tag_numbers(image) else at + digest[:_DIGEST_LENGTH]} without backup"


def never_backed_up(name: str) -> str:
    """Returns the words with which the user leaves a volume or a bind mount out of every pre-update
    backup."""
    return f"{' '.join(name.split())} without backup"


def how_to_write(phrases: Iterable[str]) -> str:
    """Returns the advice to write these phrases into the stack's file."""
    text = ", ".join(dict.fromkeys(phrases))
    return f'write `{ACCEPT_LABEL}: "{text}"` under `deploy.labels` of one of its services'
