"""Knows which paths of a server belong to its system, and which hold an application's data."""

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
# An entry of /run that is no socket or process id, and that no usual part of a system makes.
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
    """Whether the service wants the phone's own file, folder or socket."""
    return bool(_SYSTEM.fullmatch(path.rstrip("/") or "/"))


def is_missing_below_run(path: str) -> bool:
    """A guess whether the path is a folder below ``/run`` that only Compose would make."""
    return bool(_MADE_AT_RUN_TIME.fullmatch(path))


def looks_like_file(source: str, target: str) -> bool:
    """A guess by both names, for a mount whose source cloudlet cannot see."""
    return bool(_FILE.fullmatch(source) and _FILE.fullmatch(target))
