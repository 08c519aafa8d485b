"""The chooser against histories of tags: modelled on real ones, with made-up dates."""

import random
from datetime import datetime

import pytest

from components.images.versions import tag_versions
from components.images.versions.version_choice import choose


class History:
    """Each line of the text is one image: its date, and its tags."""

    def __init__(self, text):
        lines = [line.split() for line in text.replace(";", "\n").strip().splitlines()]
        self.digests = {tag: f"sha256:{n}" for n, line in enumerate(lines) for tag in line[1:]}
        self.dates = {f"sha256:{n}": line[0] for n, line in enumerate(lines)}

    def tags(self):
        return [*self.digests]

    def digest(self, tag):
        return self.digests.get(tag, "")

    def created(self, digest):
        return datetime.fromisoformat(f"20{self.dates[digest]}") if digest in self.dates else None


HISTORIES = {
    "lscr.io/linuxserver/prowlarr": """
        22-03-01 1.8.1259; 23-03-13 1.3.1 version-1.3.1.2796 1.3.1.2796-ls9
        23-04-03 1.3.2 latest version-1.3.2.3006 1.3.2.3006-ls12
        23-04-05 1.4.0-develop develop develop-1.4.0.3200-ls99
        23-04-09 1.4.1-nightly nightly""",
    "n8nio/n8n": """
        25-11-14 1.120.3; 25-11-20 1.120.4 latest stable
        25-11-18 1.121.0; 25-11-19 1.121.1 next beta""",
    "linuxserver/qbittorrent": """
        21-10-31 14.3.9; 21-12-01 20.04.1; 25-04-01 5.0.4 5.0.4-r0-ls380 5.0.4-libtorrentv1
        25-07-01 5.1.2-r1-ls400; 25-08-01 5.1.2 latest 5.1.2-r2-ls410
        25-08-01 5.1.2-libtorrentv1 libtorrentv1""",
    "mysql": """
        23-12-13 5.7 5.7.44; 24-01-18 8.0.36; 23-10-01 8.1 8.1.0; 24-04-01 8.3 8.3.0
        25-10-23 8.0 8.0.44; 25-10-22 8.4 8.4.7 8 lts; 24-07-01 9.0 9.0.1
        25-10-22 9.5 9.5.0 9 latest""",
    "mariadb": """
        25-02-01 11.4.5; 25-11-10 10.11 10.11.15; 25-11-10 11.4 11.4.9; 24-11-01 11.6 11.6.2
        25-11-10 11.8 11.8.5 11 lts; 25-11-19 12.1 12.1.2 latest; 25-11-20 12.2-rc 12.2.1-rc""",
    "mongo": """
        26-05-01 7.0 7.0.34; 26-05-01 8.0 8.0.23; 26-05-01 8.3 8.3.2 latest""",
    "getmeili/meilisearch": """
        25-01-30 v1.12.8 v1.12; 25-01-20 v1.12.7; 25-03-05 v1.13.3 v1.13 latest
        25-03-20 v1.14.0-rc.0""",
    "ghcr.io/goauthentik/server": """
        25-04-08 2025.2.4 latest; 26-04-01 2026.2.2; 26-05-01 2026.2.3 2026.2
        26-05-20 2026.5.0; 26-07-01 2026.5.4; 26-08-01 2026.8.0-rc1; 26-09-01 2026.8.1""",
    "caddy": """
        25-04-20 2.10.0; 25-09-01 2.10 2.10.2 latest; 25-09-01 2.10-alpine 2.10.2-alpine alpine
        25-12-05 2.11 2.11.0-beta.1 2; 25-12-05 2.11-alpine""",
    "postgres": """
        22-02-01 9.6.24; 22-01-01 9.6.20; 24-02-10 16.2; 24-02-10 16.2-alpine3.19
        24-11-21 16.6-alpine3.19; 24-11-21 16.6-alpine3.20; 25-09-01 16.10-alpine3.22
        26-08-15 16.15-alpine3.23 16.15-alpine 16-alpine; 26-08-15 16.15-alpine3.24
        26-08-16 16.15 16; 26-08-15 17.11 17; 26-08-15 17.11-alpine3.23 17-alpine
        26-08-15 18.6 18 latest; 26-09-01 19beta3; 25-05-01 16.9-bullseye
        26-08-15 16.15-bookworm""",
    "redis": """
        24-01-01 7.2.4-alpine; 25-11-01 7.2 7.2.12; 25-11-01 7.4 7.4.7 7
        25-11-01 7.4.7-alpine 7-alpine; 25-11-20 8.4 8.4.0 8 latest
        25-11-20 8.4.0-alpine 8-alpine alpine; 26-01-01 8.6-rc1""",
    "minio/minio": """
        25-01-20 RELEASE.2025-01-20T14-49-07Z; 25-01-20 RELEASE.2025-01-20T14-49-07Z-cpuv1
        24-12-18 RELEASE.2024-12-18T13-15-44Z; 25-02-03 RELEASE.2025-02-03T21-03-04Z.fips
        25-09-07 RELEASE.2025-09-07T16-13-09Z latest
        25-09-07 RELEASE.2025-09-07T16-13-09Z-cpuv1 latest-cpuv1""",
    "ghcr.io/immich-app/immich-server": """
        25-06-01 v1.135.3; 25-09-30 v1.144.1; 25-10-01 v2.0.0; 25-12-19 v2.4.1 v2 release
        25-12-20 main commit-4f8e2a1b9c pr-24611; 25-12-21 v3.0.0-rc.0""",
    "ghcr.io/home-assistant/home-assistant": """
        25-11-07 2025.11.1; 25-11-21 2025.11.3 2025.11; 25-12-06 2025.12.1
        25-12-29 2025.12.5 2025.12 stable latest; 25-12-31 2026.1.0b2 beta rc
        26-01-01 2026.2.0.dev202601010240 dev; 25-12-01 2025.12.0b6""",
    "nextcloud": """
        24-12-06 30.0.4-apache; 25-10-01 30.0.17-apache 30-apache
        25-12-12 31.0.12 31.0.12-apache 31-apache stable stable-apache production
        25-11-20 32.0.2-apache; 25-12-12 32.0.3 32.0.3-apache 32-apache latest apache""",
    "jellyfin/jellyfin": """
        24-11-19 10.10.3 10.10.3.20241119-040000; 25-04-06 10.10.7
        25-12-15 10.11.5 10.11 10 latest 10.11.5.20251215-020000
        25-12-22 2025122205 unstable; 25-12-01 10.12.0-rc1; 20-05-01 20200501.3-unstable""",
    "linuxserver/jellyfin": """
        21-12-16 2021.12.16; 24-08-01 10.9.11ubu2204-ls29 10.9.11
        25-12-15 10.11.5ubu2404-ls12 10.11.5 latest""",
    "searxng/searxng": """
        26-06-03 2026.06.03-sha-0bca601; 26-06-20 2026.06.20-sha-1234567
        26-07-02 2026.07.02-sha-77aa01f latest""",
    "plexinc/pms-docker": """
        24-12-01 1.41.3.9314-a0bfb8370; 25-09-01 1.42.2.10156-f737b826c latest""",
    "bitnami/postgresql": """
        24-03-01 16.2.0-debian-12-r5; 24-04-01 16.2.0-debian-12-r18; 24-01-01 16.1.0-debian-11-r9
        24-05-01 16.3.0-debian-12-r2 16.3.0 latest""",
    "louislam/uptime-kuma": """
        24-12-20 1.23.16; 25-10-20 1.23.17 1 latest; 25-09-01 2.0.0-beta.4 beta
        25-10-20 2.0.0; 25-10-22 2.0.2 2""",
    "nginx": """
        24-06-01 1.27.0; 25-12-01 1.28.1 1.28 stable; 25-08-01 1.29.1
        25-12-10 1.29.4 1.29 1 latest mainline""",
    "gitea/gitea": """
        25-08-04 1.24.4; 25-08-04 1.24.4-rootless; 26-03-01 1.25.5 1.25 1 latest
        26-03-01 1.25.5-rootless latest-rootless; 26-04-01 1.26.0-rc0; 26-04-02 1.26-nightly""",
    "gitlab/gitlab-ce": """
        25-01-01 17.7.0-ce.0; 25-03-01 17.7.7-ce.0; 25-04-01 17.8.7-ce.0
        25-06-01 18.0.2-ce.0 latest""",
    "timescale/timescaledb": """
        24-02-01 2.14.2-pg13; 24-07-01 2.15.3-pg13 latest-pg13; 24-02-01 2.14.2-pg16
        25-12-01 2.24.0-pg16 latest-pg16""",
    "pgvector/pgvector": "25-09-01 pg16 0.8.1-pg16; 25-09-01 pg17 0.8.1-pg17",
    "wordpress": """
        25-12-01 php8.2-apache 6.9-php8.2-apache; 25-12-02 php8.4-apache 6.9-php8.4-apache
        25-12-02 6.9 6.9.0 latest""",
    "ghcr.io/usememos/memos": """
        25-03-01 0.24.1; 25-05-01 0.24.4 0.24; 25-11-25 0.25.3 0.25 stable latest""",
    "ubuntu": "25-10-01 22.04; 25-10-01 24.04 latest; 25-10-09 25.10 rolling",
    "dated": "25-01-01 20250101; 25-03-01 20250301 latest; 25-03-02 20250302",
    "photoprism/photoprism": "24-09-15 240915; 25-02-23 250223; 25-11-30 251130 latest",
    "linuxserver/heimdall": "24-01-01 V2.5.8-ls240; 25-11-01 v2.7.6-ls320 2.7.6 latest",
    "immich-app/postgres": "25-05-01 14-vectorchord0.3.0; 25-08-01 14-vectorchord0.4.3",
    "no-v": "25-01-01 v1.52.16; 25-02-01 1.52.18 latest",
    "beta": "25-01-01 v1.0.0-beta-3; 25-01-09 v1.0.0-beta-10; 25-02-01 v1.0.0; 25-03-01 v1.1.0-rc1",
    "only-beta": "25-01-01 v1.0.0-beta-3; 25-01-09 v1.0.0-beta-10; 25-01-05 v1.0.0-beta-4",
}
# The image, and then what it gets, and its next series.
CASES = """
lscr.io/linuxserver/prowlarr:1.3.1 1.3.2 -
lscr.io/linuxserver/prowlarr:1.3.1.2796-ls9 1.3.2.3006-ls12 -
lscr.io/linuxserver/prowlarr:version-1.3.1.2796 version-1.3.2.3006 -
lscr.io/linuxserver/prowlarr:1.3.2 - -
n8nio/n8n:1.120.3 1.120.4 -
n8nio/n8n:1.120.4 - -
n8nio/n8n:1.121.0 - -
linuxserver/qbittorrent:5.1.2 - -
linuxserver/qbittorrent:5.0.4 5.1.2 -
linuxserver/qbittorrent:5.1.2-r1-ls400 5.1.2-r2-ls410 -
linuxserver/qbittorrent:5.0.4-libtorrentv1 5.1.2-libtorrentv1 -
mysql:8.0 - 8.4
mysql:8.0.36 8.0.44 8.4.7
mysql:5.7 - 8.0
mysql:8.4 - 9.5
mysql:8 - 9
mariadb:11.4 - 11.8
mariadb:11.4.5 11.4.9 11.8.5
mariadb:10.11 - 11.8
mariadb:12.1 - -
mongo:8.0 - 8.3
mongo:7.0 - 8.0
getmeili/meilisearch:v1.12.8 - v1.13.3
getmeili/meilisearch:v1.12.7 v1.12.8 v1.13.3
ghcr.io/goauthentik/server:2026.2.2 2026.2.3 2026.5.4
caddy:2.10 - -
caddy:2.10-alpine - -
caddy:2.10.0 2.10.2 -
postgres:16 - 17
postgres:16-alpine - 17-alpine
postgres:16.2 16.15 17.11
postgres:16.2-alpine3.19 16.15-alpine3.24 17.11-alpine3.23
postgres:16.10-alpine3.22 16.15-alpine3.24 17.11-alpine3.23
postgres:16.15-alpine3.23 - 17.11-alpine3.23
postgres:16.9-bullseye - 16.15-bookworm
postgres:18 - -
postgres:9.6.20 9.6.24 -
postgres:9.6.24 ? -
redis:7.2 - 7.4
redis:7-alpine - 8-alpine
redis:7.2.4-alpine 7.4.7-alpine 8.4.0-alpine
redis:8.4 - -
minio/minio:RELEASE.2025-01-20T14-49-07Z RELEASE.2025-09-07T16-13-09Z -
minio/minio:RELEASE.2025-01-20T14-49-07Z-cpuv1 RELEASE.2025-09-07T16-13-09Z-cpuv1 -
minio/minio:RELEASE.2025-09-07T16-13-09Z - -
ghcr.io/immich-app/immich-server:v1.135.3 v1.144.1 v2.4.1
ghcr.io/immich-app/immich-server:v2.0.0 v2.4.1 -
ghcr.io/immich-app/immich-server:v2 - -
ghcr.io/immich-app/immich-server:release - -
ghcr.io/immich-app/immich-server:commit-4f8e2a1b9c ? -
ghcr.io/home-assistant/home-assistant:2025.11.1 2025.11.3 2025.12.5
ghcr.io/home-assistant/home-assistant:2025.12.1 2025.12.5 -
ghcr.io/home-assistant/home-assistant:2025.11 - 2025.12
ghcr.io/home-assistant/home-assistant:2025.12.0b6 2025.12.5 -
nextcloud:30.0.4-apache 30.0.17-apache 31.0.12-apache
nextcloud:31-apache - -
nextcloud:32.0.2-apache 32.0.3-apache -
jellyfin/jellyfin:10.10.3 10.11.5 -
jellyfin/jellyfin:10.11.5 - -
jellyfin/jellyfin:10 - -
linuxserver/jellyfin:10.9.11ubu2204-ls29 10.11.5ubu2404-ls12 -
linuxserver/jellyfin:10.11.5 - -
searxng/searxng:2026.06.03-sha-0bca601 2026.07.02-sha-77aa01f -
plexinc/pms-docker:1.41.3.9314-a0bfb8370 1.42.2.10156-f737b826c -
bitnami/postgresql:16.2.0-debian-12-r5 16.3.0-debian-12-r2 -
bitnami/postgresql:16.1.0-debian-11-r9 - 16.3.0-debian-12-r2
louislam/uptime-kuma:1.23.16 1.23.17 -
louislam/uptime-kuma:2.0.0 2.0.2 -
louislam/uptime-kuma:2.0.0-beta.4 2.0.2 -
nginx:1.27.0 1.28.1 -
nginx:1.29.1 1.29.4 -
gitea/gitea:1.24.4 1.25.5 -
gitea/gitea:1.24.4-rootless 1.25.5-rootless -
gitea/gitea:1.25 - -
gitlab/gitlab-ce:17.7.0-ce.0 17.7.7-ce.0 17.8.7-ce.0
timescale/timescaledb:2.14.2-pg16 2.24.0-pg16 -
timescale/timescaledb:2.14.2-pg13 2.15.3-pg13 -
pgvector/pgvector:pg16 - pg17
wordpress:php8.2-apache - php8.4-apache
ghcr.io/usememos/memos:0.24.1 0.24.4 0.25.3
ubuntu:22.04 - 24.04
dated:20250101 20250301 -
photoprism/photoprism:240915 251130 -
linuxserver/heimdall:V2.5.8-ls240 v2.7.6-ls320 -
immich-app/postgres:14-vectorchord0.3.0 - 14-vectorchord0.4.3
no-v:v1.52.16 1.52.18 -
beta:v1.0.0-beta-3 v1.0.0 -
only-beta:v1.0.0-beta-3 v1.0.0-beta-10 -
"""


def cells(image, history, digest=""):
    tag = image.rpartition(":")[2]
    digest = digest or history.digest(tag)
    choice = choose(f"{image}@{digest}", history)
    newer = choice.tag if choice.digest != digest else "?" if choice.doubt else "-"
    return newer, choice.next_series or "-"


@pytest.mark.parametrize(
    ("image", "newer", "series"), [*map(str.split, CASES.strip().splitlines())]
)
def test_an_update_chooses_as_a_careful_admin_would(image, newer, series):
    name = image.rpartition(":")[0]
    assert cells(image, History(HISTORIES[name])) == (newer, series)
    # Otherwise the next `up` would take the lock file's entry for a version that is held back.
    assert newer in "-?" or tag_versions.is_newer(f"{name}:{newer}", image)


@pytest.mark.parametrize(
    ("history", "newer"),
    [
        ("22-03-01 1.8.1259; 23-03-13 1.3.1; 23-04-03 1.3.2", "1.3.2"),
        ("22-03-01 1.8.1259 latest; 23-03-13 1.3.1; 23-04-03 1.3.2", "1.3.2"),
        ("23-03-13 1.3.1 latest; 23-03-20 1.4.0", "-"),
        ("23-03-13 1.3.1; 23-04-03 1.3.2; 23-04-03 latest; 23-04-10 1.4.0", "1.3.2"),
        ("23-03-13 1.3.1; 23-03-13 latest; 23-04-10 1.4.0", "?"),
        ("21-01-01 latest; 23-03-13 1.3.1; 23-04-10 1.4.0", "1.4.0"),
        ("23-03-13 1.3.1; 23-04-10 1.4.0-ubi latest", "?"),
    ],
)
def test_dates_decide_where_latest_is_missing_wrong_or_built_separately(history, newer):
    assert cells("app:1.3.1", History(history)) == (newer, "-")


@pytest.mark.parametrize(
    ("other", "is_named"),
    [("26-03-04 latest", True), ("26-03-04", False), ("26-03-02 latest", False)],
)
def test_a_later_commit_of_the_running_version_is_named_if_it_is_stable(other, is_named):
    history = History(f"26-03-03 2026.3.3-b5c1c28; {other} 2026.3.3-0a1b2c3")
    choice = choose("app:2026.3.3-b5c1c28", history)
    assert (choice.tag, "2026.3.3-0a1b2c3" in choice.doubt) == ("2026.3.3-b5c1c28", is_named)


@pytest.mark.parametrize("tag", ["latest", "8.0", "16"])
@pytest.mark.parametrize(("date", "follows"), [("25-02-01", True), ("24-12-01", False)])
def test_a_moved_tag_is_followed_only_to_a_newer_image(tag, date, follows):
    history = History(f"25-01-01 gone; {date} {tag} 8.0.2")
    assert cells(f"db:{tag}", history, history.digest("gone"))[0] == (tag if follows else "-")


@pytest.mark.parametrize("too_new", [0, 1, 2, 3, 60, 199, 200])
def test_the_search_for_an_old_enough_release_reads_few_dates(too_new):
    dates = ["25-01-01"] * (201 - too_new) + ["25-06-01"] * too_new
    history = History(";".join(f"{date} 1.0.{number}" for number, date in enumerate(dates)))
    asked, created = set(), history.created
    history.created = lambda digest: asked.add(digest) or created(digest)
    choice = choose("app:1.0.0", history, datetime.fromisoformat("2025-03-01"))
    assert choice.tag == f"1.0.{200 - too_new}"
    assert len(asked) <= (16 if too_new else 2)


MYSQL_9 = "26-08-01 8.4 8.4.11; 24-07-01 9.0; 24-10-01 9.1; 25-01-01 9.2; 25-04-01 9.3"


def test_mysql_goes_from_one_long_term_series_to_the_next():
    history = History(f"{MYSQL_9}; 26-08-01 9.7 9.7.2 lts; 26-08-01 26.7 26.7.0 latest")
    assert cells("mysql:8.4", history) == ("-", "9.7")


def test_a_failed_search_for_the_next_series_leaves_no_doubt_about_the_running_one():
    choice = choose("mysql:8.4", History(MYSQL_9))
    assert (choice.doubt, choice.next_series) == ("", "")
    assert "next series" in choice.remark


def test_the_tag_of_a_major_version_is_not_followed_to_a_beta():
    history = History(HISTORIES["caddy"])
    assert cells("caddy:2", history, history.digest("2.10.0")) == ("-", "-")


def test_an_image_without_a_digest_starts_from_what_its_tag_means():
    assert choose("gitea/gitea:1.24.4", History(HISTORIES["gitea/gitea"])).tag == "1.25.5"


@pytest.mark.parametrize(
    ("tag", "other", "is_lower"),
    [
        ("16-alpine", "17.2", True),
        ("17", "17.2", False),
        ("v1.2.0", "1.3.0", True),
        ("1.0.0-rc1", "1.0.0", True),
        ("RELEASE.2024-12-18T13-15-44Z", "RELEASE.2025-01-20T14-49-07Z", True),
        ("sha-1234567", "sha-7654321", False),
        ("1234abc", "7654def", False),
        ("latest", "2", False),
    ],
)
def test_a_tag_is_lower_only_if_its_version_says_so(tag, other, is_lower):
    assert tag_versions.is_lower(f"a:{tag}", f"a:{other}") is is_lower
    assert not tag_versions.is_lower(f"a:{other}", f"a:{tag}")


def test_no_history_yields_an_older_image_or_an_error():
    chance = random.Random(1)
    tags = [tag for text in HISTORIES.values() for tag in History(text).tags()]
    pieces = ["v", "0", "1", "20250101", ".", "-", "_", "rc", "b", "ls", "r", "alpine", "abcdef1"]
    for _ in range(300):
        odd = ["1" + "".join(chance.choices(pieces, k=chance.randint(0, 6))) for _ in range(20)]
        some = [*chance.sample(tags, 30), *odd]
        history = History(";".join(f"25-{chance.randint(1, 12):02}-01 {tag}" for tag in some))
        runs = history.digest(tag := chance.choice(some))
        choice = choose(f"app:{tag}@{runs}", history)
        assert history.created(choice.digest) >= history.created(runs)
        assert choice.tag == tag or tag_versions.is_newer(f"app:{choice.tag}", f"app:{tag}")
