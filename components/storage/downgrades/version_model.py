"""The inputs and findings of the check for downgrades and abandoned volumes."""

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from components.images.versions import series
from components.images.versions.release_order import NO_FACTS, ImageFacts, is_same_application

from . import sidecars
from .data_paths import DataPath
from .image_history import History, ImageOrigin, ImageRecord, ImageRun


@dataclass(frozen=True, kw_only=True)
class PlannedService:
    """A service as the compose files describe it. ``mounts`` maps writable volumes to their paths.

    ``image`` is empty if the service is not about to start. If an update installs the image,
    ``update`` is the time of its backups, and ``replaces`` may have the previous image. ``imports``
    has the local folder that each volume would get if it is empty.
    """

    service: str
    image: str
    mounts: Mapping[str, str] = frozendict()
    origin: ImageOrigin = ImageOrigin.FILES
    update: int = 0
    replaces: str = ""
    is_built: bool = False
    imports: Mapping[str, str] = frozendict()
    facts: ImageFacts = NO_FACTS
    paths: tuple[DataPath, ...] = ()
    """All its mounts."""
    declared: Sequence[str] = ()
    """The ``VOLUME`` paths of its image, if this run has looked them up."""

    @property
    def is_sidecar(self) -> bool:
        """Whether no version of it can change the format of any data."""
        has_data = any(self.mounts.values()) or any(path.is_data for path in self.paths)
        return not (has_data or self.is_built) and sidecars.is_proxy_or_cache(self.image)


@dataclass(frozen=True, kw_only=True)
class DeployedService:
    """A service as deployed in Swarm. While an update keeps the service stopped, its data may have
    been replaced, so ``image`` is left empty. ``is_as_written`` is true if the deployed tag is the
    one that the compose file named."""

    service: str
    stack: str
    image: str
    mounts: Mapping[str, str] = frozendict()
    is_running: bool = True
    is_as_written: bool = False
    paths: tuple[DataPath, ...] = ()
    """All its mounts."""
    phone: str = ""
    """The phone to which cloudlet has pinned it, if any."""
    is_stopped: bool = False
    """Whether `up` has deployed it without tasks, because its stack has ``stopped``."""


@dataclass(frozen=True, kw_only=True)
class VolumeState:
    """A volume's image history, and whether the volume is empty and its phone reachable. It
    ``is_retired`` if an earlier `up` has removed its last service from this swarm."""

    record: ImageRecord = field(default_factory=dict[str, History])
    is_empty: bool = False
    is_reachable: bool = True
    is_retired: bool = False


@dataclass(frozen=True, kw_only=True)
class Downgrade:
    """A finding: ``image`` would start on data that newer images have used. ``later`` lists those
    images, oldest first. ``peer`` is the service that ran them, if it is a different one.
    ``has_later_update`` says that the stack has had a further update since theirs."""

    service: str
    volume: str
    image: str
    later: Sequence[ImageRun]
    peer: str = ""
    has_later_update: bool = False

    @property
    def is_unexpected(self) -> bool:
        """Whether a newer image was installed by `update` or by hand rather than from the compose
        files, so that the user may not know of that image."""
        return any(run.origin is not ImageOrigin.FILES for run in self.later)

    @property
    def is_worth_a_trial(self) -> bool:
        """Whether the user's edit only goes back to an earlier patch, which reads the same data."""
        return not self.is_unexpected and all(
            is_same_application(self.image, run.image)
            and series.differ_in_patch(self.image, run.image)
            for run in self.later
        )


@dataclass(frozen=True, kw_only=True)
class Unordered:
    """A finding: nothing shows whether ``image`` is older than ``last``, which used the data."""

    service: str
    volume: str
    image: str
    last: str


@dataclass(frozen=True, kw_only=True)
class Overtaken:
    """A finding: ``service`` runs ``image`` on a volume where ``peer`` starts a ``newer`` one."""

    service: str
    volume: str
    image: str
    peer: str
    newer: str


@dataclass(frozen=True, kw_only=True)
class Abandoned:
    """A finding: at ``target``, a service would get ``volume`` or nothing, while its data stays in
    ``old``. Both are places of a :class:`DataPath`. The volume may be empty, and then get the local
    ``folder``. It ``is_stale`` if the service has left it before. If the service would get a folder
    of a phone, ``mark`` stands for that folder's path, which may have a secret."""

    service: str
    volume: str
    target: str
    old: str
    folder: str = ""
    is_stale: bool = False
    is_empty: bool = False
    mark: str = ""


@dataclass(frozen=True, kw_only=True)
class RetiredTwin:
    """A finding: a new service would mount the empty ``volume``, and ``old`` has data of the same
    application, whose stack the user has removed earlier. That may be the second step of a rename,
    or an unrelated stack. ``folder`` is as in :class:`Abandoned`."""

    service: str
    volume: str
    target: str
    old: str
    folder: str = ""


@dataclass(frozen=True, kw_only=True)
class Displaced:
    """A finding: a service would get ``volume``, which has its data, at ``target`` instead of at
    the path ``old``. After a typo, the application would find nothing there. If it ``is_by_image``,
    the mount stays, but a new image expects its data at ``target``."""

    service: str
    volume: str
    old: str
    target: str
    is_by_image: bool = False


@dataclass(frozen=True, kw_only=True)
class Unverified:
    """A finding: ``image`` would start on a volume whose image history cannot be read. Swarm would
    start it unchecked as soon as the volume's phone is back."""

    service: str
    volume: str
    image: str


@dataclass(frozen=True, kw_only=True)
class NewImage:
    """``image`` would be the next on the data, and may migrate it."""

    service: str
    volume: str
    image: str


# The findings that hold a stack back, unless the user accepts them.
Risk = Downgrade | Abandoned | Displaced | Unverified
Finding = Risk | Unordered | Overtaken | RetiredTwin


@dataclass(frozen=True, kw_only=True)
class VersionVerdict:
    """The downgrade findings, and two versions of each volume's image history. Store ``admitted``,
    which includes the planned images, before they start, or ``observed`` if they are refused."""

    findings: Sequence[Finding]
    observed: Mapping[str, ImageRecord]
    admitted: Mapping[str, ImageRecord]
    new_images: Sequence[NewImage] = ()
