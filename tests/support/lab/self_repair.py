"""A stack with tasks on each phone, and what tests need to see whether a phone repairs itself."""

import json
import time
from collections.abc import Mapping
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import yaml

from tests.support.lab.harness import PHONES, Lab, wait_for
from tests.support.lab.power import FAULTS

_SERVE = "echo here >/tmp/index.html; httpd -p 80 -h /tmp; trap exit TERM; sleep 9999999 & wait"
_IDLE = "trap exit TERM; sleep 9999999 & wait"
# A phone finds and repairs a fault within this time.
SECONDS = 180
# One service on each phone.
NAMES = {f"on{phone[-1]}": phone for phone in PHONES}


def service(phone: str, script: str = _SERVE, **more: object) -> dict[str, object]:
    return {
        "image": "busybox:1",
        "command": ["sh", "-c", script],
        "deploy": {"placement": {"constraints": [f"node.labels.cloudlet.phone == {phone}"]}},
        **more,
    }


def configure(lab: Lab, **settings: object) -> None:
    services = {name: service(phone) for name, phone in NAMES.items()}
    services["spare"] = service("phone-2")
    # It listens on no port, and ignores pings, as a VPN's container does.
    services["mute"] = service("phone-4", _IDLE, sysctls={"net.ipv4.icmp_echo_ignore_all": 1})
    file = lab.folder / "web.yml"
    file.write_text(yaml.safe_dump({"services": services}))
    lab.configure(stacks={"web": {"file": str(file)}}, **settings)


def deploy_on(kinds: Mapping[str, str], folder: Path) -> Lab:
    """Deploys the stack on blank phones of these kinds, and waits until their probes work."""
    lab = Lab(folder)
    lab.kinds = kinds
    configure(lab)
    lab.lab_up("--blank")
    lab.up().ok()
    wait_for(lambda: not lacking_probes(lab), SECONDS, pause=3)
    assert lacking_probes(lab) == {}
    return lab


def unreached(lab: Lab) -> dict[str, list[str]]:
    """By phone, the services from which its task gets no page by name."""

    def ask(own: str) -> list[str]:
        script = f"""
            task=$(timeout 10 docker ps -q -f name=web_{own} | head -n 1)
            timeout 10 docker exec "$task" sh -c 'for name in {" ".join(NAMES)}; do
                wget -q -T 3 -O - "http://$name/" 2>&1 | grep -q here && echo "$name" &
            done; wait' || true"""
        return sorted(NAMES.keys() - lab.on(NAMES[own], script).split())

    with ThreadPoolExecutor() as pool:
        found = zip(NAMES.values(), pool.map(ask, NAMES), strict=True)
    return {phone: names for phone, names in found if names}


def daemons(lab: Lab) -> dict[str, str]:
    """The process of each phone's Docker."""
    return {phone: lab.on(phone, "pidof dockerd || true") for phone in lab.phones}


def restarted(lab: Lab, before: Mapping[str, str]) -> list[str]:
    return [phone for phone, process in daemons(lab).items() if process != before[phone]]


def heals(lab: Lab, since: float, seconds: float = SECONDS) -> None:
    while missed := unreached(lab):
        assert time.monotonic() - since < seconds, missed
        time.sleep(2)
    print(f"all services answer after {time.monotonic() - since:.0f} s")


def await_calm(lab: Lab) -> None:
    """Waits until all services answer, and no phone has the lock for a restart."""
    has_lock = "ip address show dev lo | grep -o 198.51.100.1 || true"
    assert wait_for(lambda: not unreached(lab), SECONDS)
    assert wait_for(lambda: not any(lab.on(it, has_lock) for it in PHONES), SECONDS)


def repairs(lab: Lab) -> list[tuple[int, str, str]]:
    """Time, phone and reason of each repair that `status` shows."""
    found = json.loads(lab.operations("status", "--json").ok().output)["repairs"]
    return [(it["at"], it["phone"], it["reason"]) for it in found]


def lacking_probes(lab: Lab) -> dict[str, set[str]]:
    """By phone, the probes that the stack needs and that have not succeeded yet."""
    needed = {
        "announcements",
        "firewall",
        "members",
        "names",
        "networks",
        "peers",
        "pings",
        "table",
    }
    proofs = "cat /var/lib/cloudlet/probes 2>/dev/null || true"
    lacking = {phone: needed - {*lab.on(phone, proofs).split()} for phone in PHONES}
    return {phone: probes for phone, probes in lacking.items() if probes}


def order(lab: Lab, phone: str, words: str) -> str:
    """The answer of Docker's diagnostic port, which opens at a signal."""
    return lab.on(
        phone,
        f"""ask() {{ busybox wget -q -O - "http://127.0.0.1:7945/$1"; }}
        ask ready >/dev/null 2>&1 || {{ kill -HUP $(pidof dockerd); sleep 2; }}
        ask "{words}" """,
    )


def address(lab: Lab, phone: str) -> str:
    return lab.value("phones")[phone]["address"]


def in_overlay(lab: Lab, phone: str, command: str) -> str:
    """Runs a command in the namespace of the stack's network, which has its VXLAN link."""
    network = lab.on(phone, "docker network inspect -f '{{.Id}}' web_default")
    namespace = f"$(find /run/docker/netns -name '[0-9]-{network[:10]}*')"
    return lab.on(phone, f"nsenter -n{namespace} {command}")


def lose_own_identity(lab: Lab, phone: str, frozen: str) -> float:
    """Kills one Docker while a different phone is frozen, which then announces the old identity.
    Returns when the faults ended, by `time.monotonic`.

    By chance, the frozen phone may first hear from a third one that this identity is dead. Here it
    hears nobody else until it has spoken.
    """
    rule = f"INPUT ! -s {address(lab, phone)} -i wlan0 -p {{}} -m multiport --ports 7946 -j DROP"
    rules = [rule.format(protocol) for protocol in ("tcp", "udp")]
    lab.on(frozen, "; ".join(f"iptables -I {it}" for it in rules))
    with ThreadPoolExecutor() as pool:
        with FAULTS.frozen(frozen):
            until = time.monotonic() + 40
            lab.on(phone, "kill -9 $(pidof dockerd)")
            time.sleep(10)
            assert wait_for(lambda: lab.on(phone, "docker ps -q -f name=web_ || true"), 120)
            time.sleep(max(0, until - time.monotonic()))
            joined = pool.submit(order, lab, phone, f"join?members={address(lab, frozen)}")
            time.sleep(3)
        ended = time.monotonic()
        joined.result()
    lab.on(frozen, "; ".join(f"iptables -D {it}" for it in rules))
    peers = "docker network inspect -f '{{.Peers}}' web_default"
    own = f"{address(lab, phone)}}}"
    assert wait_for(lambda: own not in lab.on(phone, peers), 40), "the phone has not dropped itself"
    missed = unreached(lab)
    print(f"with the old identity, these services do not answer: {missed}")
    assert missed
    return ended
