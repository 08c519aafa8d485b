"""Makes each named image of the registry a list of two platforms, as public images are."""

import hashlib
import json
import sys
from urllib.request import Request, urlopen

LISTS = {
    "application/vnd.docker.distribution.manifest.v2+json": (
        "application/vnd.docker.distribution.manifest.list.v2+json"
    ),
    "application/vnd.oci.image.manifest.v1+json": "application/vnd.oci.image.index.v1+json",
}


def ask(method, address, data=None, kind="application/octet-stream"):
    headers = {"Accept": ", ".join([*LISTS, *LISTS.values()]), "Content-Type": kind}
    return urlopen(Request(address, data, headers, method=method), timeout=30)


def put(address, document, kind="application/octet-stream"):
    """Returns the descriptor. In `address`, DIGEST stands for the document's digest."""
    data = json.dumps(document).encode()
    digest = f"sha256:{hashlib.sha256(data).hexdigest()}"
    ask("PUT", address.replace("DIGEST", digest), data, kind)
    return {"digest": digest, "size": len(data)}


def add_platform(repository, tag):
    base = f"http://127.0.0.1:5101/v2/{repository}"
    manifest = json.load(ask("GET", f"{base}/manifests/{tag}"))
    kind = manifest["mediaType"]
    if kind not in LISTS:
        return
    config = json.load(ask("GET", f"{base}/blobs/{manifest['config']['digest']}"))
    entries = []
    for architecture in ("s390x", config["architecture"]):
        platform = {"os": "linux", "architecture": architecture}
        upload = ask("POST", f"{base}/blobs/uploads/").headers["Location"]
        manifest["config"] |= put(f"{upload}&digest=DIGEST", config | platform)
        entry = put(f"{base}/manifests/DIGEST", manifest, kind)
        entries.append(entry | {"mediaType": kind, "platform": platform})
    listed = {"schemaVersion": 2, "mediaType": LISTS[kind], "manifests": entries}
    put(f"{base}/manifests/{tag}", listed, LISTS[kind])


for name in sys.argv[1:]:
    add_platform(*name.split(":"))
