"""Classifies the sources of bind mounts as system paths or application data."""

import re

_SYSTEM = re.compile(
    r"/(etc|home|media|mnt|tmp|usr|var|var/lib|var/log)?"
    r"|/(bin|boot|dev|lib|lib64|proc|run|sbin|sys|tmp/\.X11-unix)(/.*)?"
    r"|/usr/(bin|lib|local/bin|sbin|share/(ca-certificates|fonts|zoneinfo))(/.*)?|/usr/src"
    r"|/var/(run|lib/(cloudlet|containerd|dbus|docker)|log/(journal|messages|syslog))(/.*)?"
    r"|/etc/(ca-certificates|docker|group|hostname|hosts|localtime|machine-id|os-release|passwd"
    r"|pki|resolv\.conf|shadow|ssl|timezone)(/.*)?"
    r"|/.*\.sock(et)?"
)
# The system makes these folders, but keeps nothing of its own there.
_FOR_USERS = re.compile(r"/(home|media|mnt)|/run/media(/.*)?")
# An entry of /run that is no socket or pid file, and that no common system service creates.
_MADE_AT_RUN_TIME = re.compile(
    r"(/var)?/run/(?!(NetworkManager|avahi-daemon|containerd|cups|dbus|docker|lock|log|netns|openrc"
    r"|libvirt|pcscd|podman|pulse|systemd|tailscale|udev|user|utmp)(/|$))"
    r"(?!.*\.(sock(et)?|pid|lock)$).+"
)
_FILE = re.compile(
    r".*([^/]\.(cfg|cnf|conf|crt|db|ini|js|json|key|log|pem|php|properties|py|sh|sql|sqlite3?|toml"
    r"|txt|xml|ya?ml)|\.env|Caddyfile|Corefile)"
)


def is_system(path: str) -> bool:
    """Whether ``path`` is a file, folder or socket of the phone's operating system."""
    return bool(_SYSTEM.fullmatch(path.rstrip("/") or "/"))


def may_have_data(path: str) -> bool:
    """Whether an application may keep its own files at ``path``."""
    return not is_system(path) or bool(_FOR_USERS.fullmatch(path.rstrip("/")))


def is_missing_below_run(path: str) -> bool:
    """Guesses whether ``path`` is a folder in ``/run`` that a phone's system does not create."""
    return bool(_MADE_AT_RUN_TIME.fullmatch(path))


def looks_like_file(source: str, target: str) -> bool:
    """Guesses from the file extensions whether a mount is a file rather than a folder."""
    return bool(_FILE.fullmatch(source) and _FILE.fullmatch(target))
