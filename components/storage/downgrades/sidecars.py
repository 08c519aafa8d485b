"""Recognizes the programs that cannot migrate another service's data. Does no I/O.

Any other program may be the client of a database, whose volume it does not mount.
"""

import re

from components.compose.image_references import last_name

_PROXIES_AND_CACHES = re.compile(
    r"nginx(-unprivileged)?|caddy|traefik|haproxy|varnish|envoy|cloudflared|oauth2-proxy"
    r"|redis|valkey|keydb|memcached"
)


def is_proxy_or_cache(image: str) -> bool:
    """Returns whether the image has the name of a well-known proxy or cache."""
    return bool(_PROXIES_AND_CACHES.fullmatch(last_name(image)))
