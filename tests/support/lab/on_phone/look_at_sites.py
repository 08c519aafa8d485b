"""Runs on a simulated manager. Prints, as JSON, what the swarm has and what its pages show.

The arguments are the phone's address, and then the ports and hostnames to ask there.
"""

import http.client
import json
import socket
import ssl
import subprocess
import sys

LISTS = ("services", "networks", "secrets", "configs", "tasks", "nodes", "containers/json")


def get(connected, host, path):
    connection = http.client.HTTPConnection(host)
    connection.sock = connected
    connection.request("GET", path)
    answer = connection.getresponse()
    return answer.status, answer.read().decode()


def ask_docker(path):
    with socket.socket(socket.AF_UNIX) as engine:
        engine.connect("/var/run/docker.sock")
        status, text = get(engine, "docker", f"/{path}")
    assert status == 200, text
    return json.loads(text)


def page(address, place):
    """Returns the text at a port or hostname, or None if nothing answers."""
    port = int(place) if place.isdigit() else 443
    try:
        connected = socket.create_connection((address, port), 5)
        if port == 443:
            context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            connected = context.wrap_socket(connected, server_hostname=place)
        with connected:
            status, text = get(connected, place, "/")
    except (OSError, http.client.HTTPException):
        return None
    return (text or None) if status == 200 else f"status {status}"


address, *places = sys.argv[1:]
found = {path.partition("/")[0]: ask_docker(path) for path in LISTS}
found["pages"] = {place: page(address, place) for place in places}
rules = ["nft", "list", "chain", "inet", "filter", "input"]
found["firewall"] = subprocess.check_output(rules, text=True)
print(json.dumps(found))
