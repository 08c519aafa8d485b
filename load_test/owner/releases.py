"""Publishes a version of an image in a simulated lab's registry, without Docker."""

import hashlib
import http.client
import json
from collections.abc import Mapping, Sequence
from contextlib import closing
from datetime import datetime
from typing import Any

from cloudlet.simulator.errors import LabError
from cloudlet.simulator.topology import REGISTRY_PUSH_PORT, SimulatedLab
from components.images.media_types import ACCEPT


def publish(
    lab: SimulatedLab,
    base: str,
    image: str,
    environment: Mapping[str, object],
    entrypoint: Sequence[str],
    volumes: Sequence[str] = (),
    built: datetime | None = None,
) -> None:
    """Publishes ``image`` as a copy of ``base`` with more environment variables and a new
    entrypoint. Both images are in the lab's registry, with names such as ``library/busybox:1``."""
    (source, base_tag), (target, tag) = base.split(":"), image.split(":")
    manifest = json.loads(_ask(lab, "GET", f"/v2/{source}/manifests/{base_tag}")[1])
    blob = f"/v2/{source}/blobs/{manifest['config']['digest']}"
    whole: dict[str, Any] = json.loads(_ask(lab, "GET", blob)[1])
    variables = [*(whole["config"].get("Env") or ()), *(f"{k}={v}" for k, v in environment.items())]
    whole["config"] |= {"Env": variables, "Entrypoint": [*entrypoint], "Cmd": None}
    if volumes:
        whole["config"]["Volumes"] = {path: {} for path in volumes}
    if built:
        whole["created"] = built.strftime("%Y-%m-%dT%H:%M:%SZ")
    config = json.dumps(whole).encode()
    digest = f"sha256:{hashlib.sha256(config).hexdigest()}"
    uploads = f"/v2/{target}/blobs/uploads/"
    for layer in manifest["layers"]:
        _ask(lab, "POST", f"{uploads}?mount={layer['digest']}&from={source}")
    place = "/v2/" + _ask(lab, "POST", uploads)[0]["Location"].partition("/v2/")[2]
    _ask(lab, "PUT", f"{place}{'&' if '?' in place else '?'}digest={digest}", config)
    manifest["config"] |= {"digest": digest, "size": len(config)}
    text = json.dumps(manifest).encode()
    _ask(lab, "PUT", f"/v2/{target}/manifests/{tag}", text, manifest["mediaType"])


def _ask(
    lab: SimulatedLab, method: str, path: str, body: bytes = b"", kind: str = ""
) -> tuple[http.client.HTTPMessage, bytes]:
    headers = {"Accept": ACCEPT, "Content-Type": kind or "application/octet-stream"}
    with closing(http.client.HTTPConnection(lab.loopback, REGISTRY_PUSH_PORT, timeout=30)) as link:
        link.request(method, path, body or None, headers)
        answer = link.getresponse()
        text = answer.read()
    if answer.status >= http.client.BAD_REQUEST:
        raise LabError(f"the lab's registry answers {answer.status} to {method} {path}: {text!r}")
    return answer.headers, text
