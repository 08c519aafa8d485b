"""The far end of an SSH tunnel: a server that is set up as the manual says."""

import re
import subprocess

import yaml

from cloudlet.simulator import registry
from cloudlet.simulator.engine import LocalDaemon
from cloudlet.simulator.images import build
from cloudlet.simulator.images.catalogue import DebianImage
from cloudlet.simulator.topology import LABEL
from tests.support.lab.harness import LAB_TESTS, NAME, ROOT, wait_for
from tests.support.lab.https import ADDRESS, NAMES

FILES = LAB_TESTS / "names" / "shared_names"
TUNNEL = ROOT / "stacks" / "tunnel_ssh.yml"
IMAGE = yaml.safe_load(TUNNEL.read_text())["services"]["ssh"]["image"]
CLIENT = DebianImage(reference=IMAGE, folder=FILES / "client")
RENTED = DebianImage(reference="docker.io/library/rented-server:1", folder=FILES / "server")
SERVER = ADDRESS.removesuffix("200") + "203"
CONTAINER = f"cloudlet-{NAME}-server"


def start(public_key):
    """Also gives the lab's registry the tunnel's image. The server is removed with the lab."""
    docker = LocalDaemon(log=print).ensure()
    tags = build(print, docker, [CLIENT]) | build(print, docker, [RENTED], public=False)
    registry.put(docker, NAMES, {IMAGE: tags[IMAGE]}, print)
    place = [f"--network={NAMES.network}", f"--ip={SERVER}", f"--name={CONTAINER}"]
    options = ["--detach", "--init", f"--label={LABEL}={NAME}", *place]
    docker.run("run", *options, tags[RENTED.reference])
    run("cat >tunnel_key.pub", public_key)
    page = (ROOT / "docs" / "guides" / "public-access.md").read_text()
    (recipe,) = re.findall(r"```sh\n(apt-get .*?)```", page, re.DOTALL)
    without_systemd = "apt-get() { :; }; systemctl() { kill -HUP $(cat /run/sshd.pid); }\n"
    assert wait_for(lambda: ":22 " in run("ss -ltn"), 30)
    run("cat >/host_key", run(without_systemd + recipe))
    # No public authority answers here. And this server passes every host on, so that only the lab
    # can refuse the private ones.
    run(
        "sed -i -e '1i {\\nlocal_certs\\nskip_install_trust\\n}' "
        "-e 's/^wiki.example.org/&, *.example.org/' /etc/caddy/Caddyfile\n"
        "caddy start --config /etc/caddy/Caddyfile >/caddy.log 2>&1"
    )


def run(command, given=""):
    words = ["docker", "exec", "-i", CONTAINER, "bash", "-ec", command]
    return subprocess.run(
        words, input=given, stdout=subprocess.PIPE, text=True, timeout=60, check=True
    ).stdout


def host_key():
    """What the manual's script has printed."""
    return run("cat /host_key").strip()


def root_certificate():
    return run("cat ~/.local/share/caddy/pki/authorities/local/root.crt")


def log():
    done = subprocess.run(["docker", "logs", CONTAINER], capture_output=True, check=True)
    return done.stderr.decode()


def ask(options, port=8081):
    """Sends a request into a tunnel, as root on the server can. Returns the body and the status."""
    return run(f"curl -s -m 3 --noproxy '*' -w '%{{http_code}}' {options} 127.0.0.1:{port} || true")


def has_both_tunnels():
    as_caddy = "-H 'Host: wiki.example.org' -H 'X-Forwarded-For: 192.0.2.1'"
    return all("<form" in ask(as_caddy, port) for port in (8081, 8082))
