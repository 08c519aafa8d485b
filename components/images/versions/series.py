"""Groups an image's versions into release series, such as PostgreSQL 16. Does no I/O.

An update within a series is automatic, and one to a later series needs the user's consent.
"""

import re
from collections.abc import Sequence
from itertools import groupby

from components.compose.image_references import tag_of, untagged

from .tag_versions import Version, parse

# A new minor version of these programs changes their data format or drops options.
_MINOR_IS_SERIES = re.compile(
    r"mysql|mariadb|percona|mongo(db)?|meilisearch|gitlab-[ce]e|influxdb|cockroach"
    r"|rabbitmq|qdrant|python|php|ruby"
)
# These programs cannot skip a series, like authentik with its calendar versions.
_NO_SKIPPING = re.compile(r"mongo(db)?|gitlab-[ce]e|rabbitmq|qdrant")
# These enter version 8 through its first series. Later, only the last series of a major version has
# long-term support: 5.7, 8.0, 8.4, 9.7.
_FIRST_OF_8 = re.compile(r"mysql|percona")
_POSTGRES = re.compile(r"postgres(ql)?")


def length(repository: str, current: Version, others: Sequence[Version]) -> int:
    """Returns how many leading numbers of the version ``current`` identify its release series, such
    as 1 for PostgreSQL 16.2. ``others`` are the versions that the repository offers."""
    if current.is_date:
        return 0
    major, count = current.numbers[0], len(current.numbers)
    # PostgreSQL's 16.2 is an exact version, but 2.10 is not if there is a 2.9.1. In php8.2, the
    # number is not the application's.
    has_patches = any(len(other.numbers) > 2 and other.numbers[0] == major for other in others)
    is_open = count == 2 and (has_patches or current.prefix[-1:].isalpha())
    is_old_postgres = _matches(_POSTGRES, repository) and major < 10
    if is_open or is_old_postgres or major == 0 or current.begins_with_year:
        return min(count, 2)
    return min(count, 2) if _matches(_MINOR_IS_SERIES, repository) else 1


def differ_in_patch(image: str, other: str) -> bool:
    """Returns whether two tags of a program differ only in its patch number, as 1.24.3 and 1.24.4
    do. A version that begins with 0 or a year promises nothing about its data."""
    one, two = parse(tag_of(image)), parse(tag_of(other))
    if not (one and two) or one.form != two.form or one.is_prerelease or two.is_prerelease:
        return False
    major = one.numbers[0]
    if major == 0 or one.begins_with_year:
        return False
    size = 1 if _matches(_POSTGRES, untagged(image)) and major >= 10 else 2
    return one.numbers[:size] == two.numbers[:size] and one.numbers != two.numbers


def following(
    repository: str, current: Version, later: Sequence[Version], size: int
) -> list[Version]:
    """Returns the newest version of each release series after ``current``, in upgrade order.

    ``later`` lists newer versions, highest first. The first ``size`` numbers identify a series.
    """
    newest = [next(group) for _, group in groupby(later, lambda version: version.numbers[:size])]
    if current.begins_with_year or _matches(_NO_SKIPPING, repository):
        return newest[::-1]

    def upgrade_order(version: Version) -> tuple[int, tuple[int, ...]]:
        major, *rest = version.numbers
        rises = current.numbers[0] < major == 8 and _matches(_FIRST_OF_8, repository)
        return major, tuple(number if rises else -number for number in rest)

    return sorted(newest, key=upgrade_order)


def _matches(programs: re.Pattern[str], repository: str) -> bool:
    name = repository.rpartition("/")[2]
    return re.fullmatch(rf"(?:{programs.pattern})(?:-(?:\w+-)?server|-galera)?", name) is not None
