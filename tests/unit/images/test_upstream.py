"""A registry of somebody's: who asks, with which login, and what is said of a refusal."""

from __future__ import annotations

import base64
import json
import ssl
import threading
from collections.abc import Iterator
from contextlib import contextmanager
from datetime import UTC, datetime, timedelta
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from ipaddress import ip_address
from pathlib import Path
from typing import Any
from urllib.parse import parse_qs, urlsplit

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat

from components.images.upstream import RefusedError, Upstream

BASIC = f"Basic {base64.b64encode(b'ada:a pass').decode()}"


class Server:
    """Answers as `answer` says; `asked` has each path with its headers."""

    def __init__(self, answer: Any) -> None:
        self.answer = answer
        self.asked: list[tuple[str, dict[str, str]]] = []
        self.base = ""

    def sent(self, name: str) -> list[str]:
        return [headers.get(name, "") for _, headers in self.asked]


@contextmanager
def serving(answer: Any, tls: ssl.SSLContext | None = None) -> Iterator[Server]:
    """`answer(path, headers)` gives a status, headers and a body."""
    server = Server(answer)

    class Handler(BaseHTTPRequestHandler):
        def log_message(self, format: str, *args: Any) -> None: ...  # noqa: A002  (its name there)

        def do_GET(self) -> None:
            headers = dict(self.headers.items())
            server.asked.append((self.path, headers))
            status, more, body = server.answer(self.path, headers)
            self.send_response(status)
            for name, value in more.items():
                self.send_header(name, value)
            self.end_headers()
            self.wfile.write(body)

    listener = ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    if tls:
        listener.socket = tls.wrap_socket(listener.socket, server_side=True)
    server.base = f"{'https' if tls else 'http'}://127.0.0.1:{listener.server_address[1]}"
    threading.Thread(target=listener.serve_forever, args=(0.01,), daemon=True).start()
    try:
        yield server
    finally:
        listener.shutdown()
        listener.server_close()


def self_signed(certificate_file: Path) -> ssl.SSLContext:
    """Writes a new certificate for 127.0.0.1, and returns a server's context with it."""
    key, now = ec.generate_private_key(ec.SECP256R1()), datetime.now(UTC)
    name = x509.Name.from_rfc4514_string("CN=registry")
    certificate = (
        x509.CertificateBuilder(name, name, key.public_key(), 1, now, now + timedelta(days=1))
        .add_extension(
            x509.SubjectAlternativeName([x509.IPAddress(ip_address("127.0.0.1"))]), critical=False
        )
        .sign(key, hashes.SHA256())
    )
    certificate_file.write_bytes(certificate.public_bytes(Encoding.PEM))
    key_file = certificate_file.with_suffix(".key")
    key_file.write_bytes(key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption()))
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(certificate_file, key_file)
    return context


def wants(kind: str, authorization: str) -> Any:
    """A registry that answers to `authorization` alone, and gives `ada` the token `t`."""

    def answer(path: str, headers: dict[str, str]) -> Any:
        sent = headers.get("Authorization", "")
        if path.startswith("/token"):
            return (200, {}, b'{"token": "t"}') if sent in ("", BASIC) else (401, {}, b"")
        if sent == authorization:
            return 200, {}, b"{}"
        return 401, {"WWW-Authenticate": kind}, b""

    return answer


def test_requests_to_a_registry_have_our_user_agent() -> None:
    with serving(lambda *_: (200, {}, b"{}")) as server:
        Upstream(server.base, "library/a").get("manifests/1")
    assert server.sent("User-Agent") == ["cloudlet"]


def test_a_login_is_sent_to_a_registry_that_wants_it_with_each_request() -> None:
    with serving(wants('Basic realm="r"', BASIC)) as server:
        Upstream(server.base, "a", ("ada", "a pass")).get("manifests/1")
    assert server.sent("Authorization") == ["", BASIC]


def test_a_login_fetches_the_token_that_a_registry_wants() -> None:
    with serving(lambda *_: None) as server:
        server.answer = wants(f'Bearer realm="{server.base}/token",service="s"', "Bearer t")
        upstream = Upstream(server.base, "a", ("ada", "a pass"))
        upstream.get("manifests/1")
        upstream.get("blobs/2")
    assert server.sent("Authorization") == ["", BASIC, "Bearer t", "Bearer t"]


def test_a_login_never_goes_on_to_another_host() -> None:
    with serving(lambda *_: (200, {}, b"blob")) as store, serving(lambda *_: None) as server:

        def answer(_path: str, headers: dict[str, str]) -> Any:
            if headers.get("Authorization") == BASIC:
                return 307, {"Location": f"{store.base}/blob"}, b""
            return 401, {"WWW-Authenticate": "Basic"}, b""

        server.answer = answer
        assert Upstream(server.base, "a", ("ada", "a pass")).get("blobs/1")[1] == b"blob"
    assert store.sent("Authorization") == [""]


@pytest.mark.parametrize(
    ("kind", "login", "reason"),
    [
        ('Basic realm="r"', None, "needs a login; write it under cloudlet:logins"),
        ('Basic realm="r"', ("ada", "wrong"), "refuses the login from cloudlet:logins"),
        ('Bearer realm="{base}/token"', ("ada", "wrong"), "refuses the login from cloudlet:logins"),
        ('Bearer realm="{base}/token"', None, "needs a login for this image"),
    ],
)
def test_a_refused_login_is_reported_with_what_to_write(
    kind: str, login: tuple[str, str] | None, reason: str
) -> None:
    with serving(lambda *_: None) as server:
        server.answer = wants(kind.replace("{base}", server.base), "nothing")
        with pytest.raises(RefusedError, match=reason) as raised:
            Upstream(server.base, "a", login).get("manifests/1")
    assert "wrong" not in str(raised.value)


def test_a_registry_that_limits_pulls_is_named_with_the_remedies() -> None:
    limited = pytest.raises(RefusedError, match=r"limits the pulls .*cloudlet:logins.*mirror")
    with serving(lambda *_: (429, {"Retry-After": "0"}, b"")) as server, limited:
        Upstream(server.base, "a").get("manifests/1")
    assert len(server.asked) == 5


def test_a_refusal_for_hours_is_not_awaited() -> None:
    refusal = (429, {"Retry-After": "21600"}, b"")
    with serving(lambda *_: refusal) as server, pytest.raises(RefusedError):
        Upstream(server.base, "a").tags()
    assert len(server.asked) == 1


@pytest.mark.parametrize("link", ['<{}>; rel="next"', "{}; rel=next", "https://r.example{}"])
def test_the_list_of_tags_survives_a_short_refusal_and_each_form_of_link(link: str) -> None:
    def page(tag: str, *, last: bool = False) -> Any:
        more = {} if last else {"Link": link.format(f"/v2/a/tags/list?n=1&last={tag}")}
        return 200, more, f'{{"tags": ["{tag}"]}}'.encode()

    busy = (429, {"Retry-After": "0"}, b"")
    answers = [page("1"), page("2"), busy, busy, page("3", last=True)]
    with serving(lambda *_: answers.pop(0)) as server:
        assert Upstream(server.base, "a").tags() == ["1", "2", "3"]
    assert server.asked[-1][0] == "/v2/a/tags/list?n=1&last=2"


@pytest.mark.parametrize(
    ("count", "obeys", "requests"),
    [(999, True, 1), (1000, True, 2), (2500, True, 3), (1000, False, 2), (2500, False, 1)],
)
def test_the_list_of_tags_is_complete_without_a_link(
    count: int, obeys: bool, requests: int
) -> None:
    tags = [f"{number:04}" for number in range(count)]

    def answer(path: str, _headers: dict[str, str]) -> Any:
        query = parse_qs(urlsplit(path).query)
        later = [tag for tag in tags if tag > query.get("last", [""])[0]]
        return (
            200,
            {},
            json.dumps({"tags": later[: int(query["n"][0])] if obeys else tags}).encode(),
        )

    with serving(answer) as server:
        assert Upstream(server.base, "a").tags() == tags
    assert len(server.asked) == requests


def test_a_registry_that_hangs_up_without_a_word_is_named_by_what_happened(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def late(*_: object, **__: object) -> None:
        raise TimeoutError

    monkeypatch.setattr("urllib.request.OpenerDirector.open", late)
    with pytest.raises(RefusedError, match=r"does not answer \(no answer in time\)"):
        Upstream("http://127.0.0.1:1", "a").get("manifests/1")


def test_a_registry_on_this_computer_is_asked_without_the_proxy(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    with serving(lambda *_: (200, {}, b"{}")) as server, serving(server.answer) as proxy:
        monkeypatch.setenv("http_proxy", proxy.base)
        Upstream(server.base, "a").get("manifests/1")
    assert (len(server.asked), proxy.asked) == (1, [])


def test_the_target_of_a_redirect_gets_its_own_token_and_never_the_login() -> None:
    with serving(lambda *_: None) as target, serving(lambda *_: None) as server:
        target.answer = wants(f'Bearer realm="{target.base}/token"', "Bearer t")
        server.answer = lambda path, _: (307, {"Location": target.base + path}, b"")
        upstream = Upstream(server.base, "a", ("ada", "a pass"))
        assert [upstream.get(f"manifests/{tag}")[1] for tag in "12"] == [b"{}", b"{}"]
    assert target.sent("Authorization") == ["", "", "Bearer t", "", "Bearer t"]
    assert server.sent("Authorization") == ["", ""]


def test_a_repository_that_has_moved_within_its_registry_gets_the_login() -> None:
    with serving(lambda *_: None) as server:
        guarded = wants('Basic realm="r"', BASIC)

        def answer(path: str, headers: dict[str, str]) -> Any:
            moved = 301, {"Location": path.replace("/old/", "/new/")}, b""
            return moved if "/old/" in path else guarded(path, headers)

        server.answer = answer
        assert Upstream(server.base, "old", ("ada", "a pass")).get("manifests/1")[1] == b"{}"


def test_a_registry_with_plain_http_is_named_with_the_remedy() -> None:
    refused = pytest.raises(RefusedError, match=r"plain HTTP.*registryMirror")
    with serving(lambda *_: None) as server, refused:
        Upstream(server.base.replace("http", "https"), "a").tags()


def test_a_registry_with_its_own_certificate_works_after_the_named_remedy(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "registry.pem"
    with serving(wants("Basic", BASIC), self_signed(file)) as server:
        with pytest.raises(RefusedError, match=r"does not trust its certificate.*SSL_CERT_FILE"):
            Upstream(server.base, "a", ("ada", "a pass")).get("manifests/1")
        assert server.asked == []
        monkeypatch.setenv("SSL_CERT_FILE", str(file))
        assert Upstream(server.base, "a", ("ada", "a pass")).get("manifests/1")[1] == b"{}"


def test_a_public_registry_is_asked_through_the_proxy(monkeypatch: pytest.MonkeyPatch) -> None:
    with serving(lambda *_: (200, {}, b"{}")) as proxy:
        monkeypatch.setenv("http_proxy", proxy.base)
        Upstream("http://registry.example", "a").get("manifests/1")
    assert [path for path, _ in proxy.asked] == ["http://registry.example/v2/a/manifests/1"]


def test_no_login_is_taken_from_netrc(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / ".netrc").write_text("default login eve password other\n")
    (tmp_path / ".netrc").chmod(0o600)
    monkeypatch.setenv("HOME", str(tmp_path))
    with serving(lambda *_: (200, {}, b"blob")) as store:
        with serving(lambda *_: (307, {"Location": f"{store.base}/blob"}, b"")) as server:
            Upstream(server.base, "a").get("blobs/1")
    assert server.sent("Authorization") == store.sent("Authorization") == [""]
