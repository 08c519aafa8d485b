"""A client for public and private registries (OCI distribution API), which needs no Docker."""

import base64
import json
import re
import shutil
import ssl
import urllib.error
import urllib.request
from collections.abc import Callable, Iterator
from http import HTTPStatus
from http.client import HTTPException, HTTPMessage
from typing import TYPE_CHECKING, Any
from urllib.parse import urlencode, urlsplit

from components.base.errors import CloudletError
from components.base.retries import while_busy
from components.compose.image_references import registry_of
from components.project import offline
from components.project.program_terms import setting_name
from components.remote.reasons import logged_download_reason

from .media_types import ACCEPT

if TYPE_CHECKING:
    from _typeshed import SupportsWrite


TIMEOUT_SECONDS = 20.0
HUB = "https://registry-1.docker.io"
# Servers behind Cloudflare may refuse Python's default User-Agent.
_AGENT = "cloudlet"
# Some registries refuse a larger page of tags.
_TAGS_PER_PAGE = 1000
_MAX_PAGES = 500
# The registry and each server behind a redirect may ask for a token, and for a fresh one.
_MAX_CHALLENGES = 8
# ghcr.io and quay.io refuse single requests, and accept the next one.
_RETRY_PAUSES = (0.5, 1, 2, 4)
_BUSY = "answers 429, also after several retries, because it is busy; try again later"


class RefusedError(CloudletError):
    """The registry rejected a request, or is unreachable. The message gives the reason."""


class NoResponseError(RefusedError):
    """The registry is unreachable."""


class NotFoundError(RefusedError):
    """The registry responded with 404."""


class DeniedError(RefusedError):
    """The registry rejected the credentials. Most also do so for a deleted repository."""


def endpoints(name: str, mirror: str | None, hub: str = HUB) -> Iterator[tuple[str, str]]:
    """Yields the registry URLs to try for an image, each with its repository name, as Docker does.

    If the image names the ``mirror`` as its registry, the mirror's configured URL is used.
    """
    mirrors = [mirror.rstrip("/")] if mirror else []
    if host := registry_of(name):
        matching_mirrors = (url for url in mirrors if url.partition("://")[2] == host)
        yield next(matching_mirrors, f"https://{host}"), name.removeprefix(f"{host}/")
        return
    for base in (*mirrors, hub):
        yield base, name if "/" in name else f"library/{name}"


class Upstream:
    """A client for one repository of the registry at ``base``. It raises :class:`RefusedError`.

    ``login`` (user, password) goes only to this registry and its token server. ``seconds`` is the
    socket timeout.
    """

    def __init__(
        self,
        base: str,
        repository: str,
        login: tuple[str, str] | None = None,
        seconds: float = TIMEOUT_SECONDS,
    ) -> None:
        self._seconds = seconds
        self._base = base
        self._repository = repository
        self._login = login
        self._authorizations: dict[tuple[str, str], str] = {}
        self._manifests: dict[str, tuple[HTTPMessage, bytes]] = {}

    def get(self, what: str) -> tuple[HTTPMessage, bytes]:
        """Returns the response headers and body for ``manifests/…`` or ``blobs/…``."""
        reply = self._manifests.get(what)
        reply = reply or self._request(what, lambda response: (response.headers, response.read()))
        # It cannot change, and Docker Hub counts each request as a pull.
        if what.startswith("manifests/sha256:"):
            self._manifests[what] = reply
        return reply

    def digest(self, tag: str) -> str:
        """Returns the tag's current digest. Docker Hub does not count this request as a pull."""
        headers = self._request(f"manifests/{tag}", lambda response: response.headers, "HEAD")
        return headers.get("Docker-Content-Digest", "")

    def tags(self) -> list[str]:
        """Returns all tags of the repository. Docker Hub does not count this as a pull."""
        tags: list[str] = []
        query = f"n={_TAGS_PER_PAGE}"
        for _ in range(_MAX_PAGES):
            headers, body = self.get(f"tags/list?{query}")
            page: list[str] = parsed(body).get("tags") or []
            if page and tags[-1:] == page[-1:]:
                # The registry ignores `last`.
                return tags
            tags += page
            # Cloudflare's registry leaves out the angle brackets.
            link = re.match(r"\s*<?([^\s<>;]+)", headers.get("Link", ""))
            if link:
                query = urlsplit(link[1]).query
            elif len(page) == _TAGS_PER_PAGE:
                # The specification makes the link optional.
                query = urlencode({"n": _TAGS_PER_PAGE, "last": page[-1]})
            else:
                return tags
        raise RefusedError(f"lists more than {len(tags)} tags")

    def download(self, digest: str, file: SupportsWrite[bytes]) -> None:
        self._request(f"blobs/{digest}", lambda response: shutil.copyfileobj(response, file))

    def _request[T](self, what: str, read: Callable[[Any], T], method: str = "GET") -> T:
        url = f"{self._base}/v2/{self._repository}/{what}"
        try:
            return self._open_authorized(url, read, method)
        except urllib.error.HTTPError as error:
            kinds = {401: DeniedError, 403: DeniedError, 404: NotFoundError}
            raise kinds.get(error.code, RefusedError)(self._describe_error(error)) from None
        except offline.SwitchedOffError:
            raise NoResponseError(f"was not asked, because {offline.REASON}") from None
        except (OSError, HTTPException, ValueError) as error:
            reason = logged_download_reason(self._base, error)
            remedy = "" if self._base == HUB else _tls_remedy(error)
            raise NoResponseError(f"does not answer ({reason}){remedy}") from None

    def _open_authorized[T](self, url: str, read: Callable[[Any], T], method: str) -> T:
        """Answers a 401 with a token of the server that has sent it. After a redirect, that is not
        the registry, and does not get the registry's login."""
        renewed: set[str] = set()
        for _ in range(_MAX_CHALLENGES):
            try:
                return self._open(url, self._authorizations.get(_origin(url), ""), read, method)
            except urllib.error.HTTPError as error:
                if error.code != 401 or error.url in renewed:
                    raise
                is_redirected, url = error.url != url, error.url
                if not (is_redirected and _origin(url) in self._authorizations):
                    renewed.add(url)
                    login = self._login if _origin(url) == _origin(self._base) else None
                    challenge = error.headers.get("WWW-Authenticate", "")
                    self._authorizations[_origin(url)] = self._authorize(challenge, login)
        raise RefusedError("redirects too often")

    def _open[T](
        self, url: str, authorization: str, read: Callable[[Any], T], method: str = "GET"
    ) -> T:
        if not url.startswith(("https://", "http://")):
            raise RefusedError(f"{url} is not a registry's address")
        offline.check(url)
        request = urllib.request.Request(url, method=method)  # noqa: S310  only those schemes
        request.add_header("Accept", ACCEPT)
        request.add_header("User-Agent", _AGENT)
        if authorization:
            # The blob may be on another server, which would refuse a token that it does not know.
            request.add_unredirected_header("Authorization", authorization)
        proxies = urllib.request.ProxyHandler({} if offline.is_local(url) else None)
        opener = urllib.request.build_opener(proxies)
        with while_busy(
            lambda: opener.open(request, timeout=self._seconds),
            [HTTPStatus.TOO_MANY_REQUESTS],
            _RETRY_PAUSES,
        ) as response:
            return read(response)

    def _authorize(self, challenge: str, login: tuple[str, str] | None) -> str:
        basic = ""
        if login is not None:
            basic = f"Basic {base64.b64encode(':'.join(login).encode()).decode()}"
        kind = challenge.partition(" ")[0].lower()
        parameters = dict(re.findall(r'(\w+)="([^"]*)"', challenge))
        if kind == "basic" and basic:
            return basic
        if kind != "bearer" or "realm" not in parameters:
            raise DeniedError(f"needs a login; write it under {setting_name('cloudlet:logins')}")
        query = {"scope": parameters.get("scope") or f"repository:{self._repository}:pull"}
        if "service" in parameters:
            query["service"] = parameters["service"]
        address = f"{parameters['realm']}?{urlencode(query)}"
        response = parsed(self._open(address, basic, lambda reply: reply.read()))
        return f"Bearer {response.get('token') or response.get('access_token') or ''}"

    def _describe_error(self, error: urllib.error.HTTPError) -> str:
        if error.code == 429:
            # A registry in the lab's network is usually a mirror, which relays Docker Hub's 429.
            is_elsewhere = self._base != HUB and not offline.is_local(self._base)
            return _BUSY if is_elsewhere else rate_limit_advice()
        if error.code in (401, 403):
            if self._login is not None:
                return (
                    f"refuses the login from {setting_name('cloudlet:logins')}, or does not have "
                    "this image"
                )
            return (
                "needs a login for this image, or does not have the image; write a login under "
                f"{setting_name('cloudlet:logins')}"
            )
        return (
            "does not have this image"
            if error.code == 404
            else f"answers {error.code} {error.reason}"
        )


def _origin(url: str) -> tuple[str, str]:
    parts = urlsplit(url)
    return parts.scheme, parts.netloc.lower()


def _tls_remedy(error: BaseException) -> str:
    cause = error.reason if isinstance(error, urllib.error.URLError) else error
    if isinstance(cause, ssl.SSLCertVerificationError):
        return "; if it has its own authority, add that to the file that SSL_CERT_FILE names"
    if isinstance(cause, ssl.SSLError) and not isinstance(cause, ssl.SSLEOFError):
        mirror = setting_name("cloudlet:engine.registryMirror")
        return f"; if it has only plain HTTP, write its http:// address as {mirror}"
    return ""


def parsed(body: bytes) -> dict[str, Any]:
    """Parses a registry's JSON response. Raises RefusedError if it is not JSON."""
    try:
        return json.loads(body)
    except ValueError:
        raise RefusedError("gives an answer that is not JSON") from None


def rate_limit_advice() -> str:
    """Returns the words that follow the name of a registry that limits pulls."""
    return (
        "limits the pulls of your public address. Write a login for it under "
        f"{setting_name('cloudlet:logins')} (for Docker Hub: docker.io), use a mirror "
        f"({setting_name('cloudlet:engine.registryMirror')}), or wait some hours"
    )
