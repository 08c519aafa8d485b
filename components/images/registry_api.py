"""A client for the lab's registry (OCI distribution API), over SSH.

It has only what Docker has no command for: listing, copying and deleting images, and uploading an
archive.
"""

import hashlib
import http.client
import json
import tarfile
from collections.abc import Iterable
from pathlib import Path
from typing import IO, Any, cast
from urllib.parse import urlencode

from components.remote.reasons import reason
from components.remote.ssh import PhoneError, Session

from .media_types import ACCEPT, INDEX

REQUEST_TIMEOUT_SECONDS = 120.0
_DIGEST = "Docker-Content-Digest"


class _RegistryConnection(http.client.HTTPConnection):
    def __init__(self, session: Session, port: int) -> None:
        super().__init__("registry", timeout=REQUEST_TIMEOUT_SECONDS)
        self._session = session
        self._port = port

    def connect(self) -> None:
        channel = self._session.open_port(self._port)
        channel.settimeout(REQUEST_TIMEOUT_SECONDS)
        self.sock = cast(Any, channel)


class RegistryApi:
    """A client for the registry at a loopback port of the phone."""

    def __init__(self, session: Session, port: int) -> None:
        self._phone = session.host.name
        self._http = _RegistryConnection(session, port)

    def ping(self) -> None:
        self._request("GET", "/v2/", (200,))

    def digest(self, repository: str, reference: str) -> str | None:
        """Returns the digest of a tag, or ``None`` if the tag is missing."""
        status, headers, _ = self._request("HEAD", _manifest(repository, reference), (200, 404))
        return headers[_DIGEST] if status == 200 else None

    def manifest(self, repository: str, reference: str) -> dict[str, Any]:
        return json.loads(self._request("GET", _manifest(repository, reference), (200,))[2])

    def image_ids(self, repository: str, index: str) -> set[str]:
        """Returns the id of each platform's image, which does not depend on compression."""
        builds = self.manifest(repository, index)["manifests"]
        return {self.manifest(repository, build["digest"])["config"]["digest"] for build in builds}

    def tags(self, repository: str) -> list[str]:
        status, _, body = self._request("GET", f"/v2/{repository}/tags/list", (200, 404))
        return (json.loads(body).get("tags") or []) if status == 200 else []

    def keep(self, repository: str, tags: Iterable[str]) -> bool:
        """Deletes the repository's tags other than ``tags``, and their manifests. Returns whether
        it deleted any. Their blobs stay until the next garbage collection."""
        kept = set(tags)
        used: set[str] = set()
        unused: set[str] = set()
        for tag in self.tags(repository):
            digest = self.digest(repository, tag)
            if digest is not None:
                builds = self.manifest(repository, tag).get("manifests", [])
                digests = {digest, *(build["digest"] for build in builds)}
                (used if tag in kept else unused).update(digests)
        for digest in sorted(unused - used):
            self._request("DELETE", _manifest(repository, digest), (202, 404))
        return bool(unused - used)

    def put_blob(self, repository: str, digest: str, size: int, data: IO[bytes]) -> None:
        _, headers, _ = self._request("POST", f"/v2/{repository}/blobs/uploads/", (202,))
        place = headers["Location"].partition("/v2/")[2]
        joint = "&" if "?" in place else "?"
        length = {"Content-Length": str(size), "Content-Type": "application/octet-stream"}
        self._request("PUT", f"/v2/{place}{joint}digest={digest}", (201,), data, length)

    def put_manifest(self, repository: str, reference: str, body: bytes, kind: str) -> None:
        """Uploads a manifest under a tag or its digest. Its blobs must be uploaded first."""
        self._request("PUT", _manifest(repository, reference), (201,), body, {"Content-Type": kind})

    def copy(self, source: str, digest: str, repository: str, tag: str) -> None:
        """Gives a repository the image of the repository ``source``. Both share its blobs."""
        _, headers, body = self._request("GET", _manifest(source, digest), (200,))
        document = json.loads(body)
        for build in document.get("manifests", []):
            self.copy(source, build["digest"], repository, build["digest"])
        for blob in [document["config"], *document["layers"]] if "config" in document else []:
            query = urlencode({"mount": blob["digest"], "from": source})
            self._request("POST", f"/v2/{repository}/blobs/uploads/?{query}", (201,))
        self.put_manifest(repository, tag, body, headers["Content-Type"])

    def upload(self, archive: Path, repository: str, tag: str) -> str:
        """Uploads the image in an OCI archive under a tag, and returns the digest of its index."""
        with tarfile.open(archive) as tar:
            (top,) = json.loads(_member(tar, "index.json").read())["manifests"]
            if top["mediaType"] == INDEX:
                return self._put(tar, repository, top, tag)
            # BuildKit creates no index for a single platform. The annotations have a timestamp,
            # which would change the digest.
            top.pop("annotations", None)
            self._put(tar, repository, top, top["digest"])
        listed = {"schemaVersion": 2, "mediaType": INDEX, "manifests": [top]}
        body = json.dumps(listed, sort_keys=True).encode()
        self.put_manifest(repository, tag, body, INDEX)
        return f"sha256:{hashlib.sha256(body).hexdigest()}"

    def _put(self, tar: tarfile.TarFile, repository: str, what: dict[str, Any], tag: str) -> str:
        body = _blob(tar, what["digest"]).read()
        document = json.loads(body)
        for build in document.get("manifests", []):
            self._put(tar, repository, build, build["digest"])
        if "config" in document:
            for blob in (document["config"], *document["layers"]):
                path = f"/v2/{repository}/blobs/{blob['digest']}"
                if self._request("HEAD", path, (200, 404))[0] == 404:
                    with _blob(tar, blob["digest"]) as data:
                        self.put_blob(repository, blob["digest"], blob["size"], data)
        self.put_manifest(repository, tag, body, what["mediaType"])
        return what["digest"]

    def _request(
        self,
        method: str,
        path: str,
        expected: tuple[int, ...],
        body: bytes | IO[bytes] | None = None,
        headers: dict[str, str] | None = None,
    ) -> tuple[int, http.client.HTTPMessage, bytes]:
        all_headers = {"Accept": ACCEPT, **(headers or {})}
        try:
            self._http.request(method, path, body, all_headers)
            response = self._http.getresponse()
            payload = response.read()
        except (OSError, http.client.HTTPException) as error:
            self._http.close()
            raise self._connection_error(error) from None
        if response.status not in expected:
            message = payload.decode(errors="replace").strip() or response.reason
            raise PhoneError(f"{self._phone}: the lab's registry says: {message}")
        return response.status, response.headers, payload

    def _connection_error(self, error: Exception) -> PhoneError:
        return PhoneError(f"{self._phone}: the lab's registry does not answer ({reason(error)})")

    def close(self) -> None:
        self._http.close()


def _manifest(repository: str, reference: str) -> str:
    return f"/v2/{repository}/manifests/{reference}"


def _blob(tar: tarfile.TarFile, digest: str) -> IO[bytes]:
    return _member(tar, f"blobs/{digest.replace(':', '/')}")


def _member(tar: tarfile.TarFile, name: str) -> IO[bytes]:
    file = tar.extractfile(name)
    assert file is not None, name
    return file
