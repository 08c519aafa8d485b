"""probe.py ADDRESS HOST AUTHORIZATION: prints the status of many kinds of request, as JSON."""

import http.client
import json
import ssl
import sys

address, host, authorization = sys.argv[1:]
METHODS = ("GET", "HEAD", "POST", "PUT", "PATCH", "DELETE", "OPTIONS", "TRACE", "PROPFIND")
PATHS = ("/", "/api", "/API/a", "//api", "/a/../api", "/%61pi", "/.well-known/a", "/root.crt")
SOCKET = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Key": "a" * 22 + "=="}
ANYONE = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
ANYONE.check_hostname, ANYONE.verify_mode = False, ssl.CERT_NONE


def status(method, path, more=()):
    link = http.client.HTTPConnection(address, 443, timeout=30)
    link.connect()
    link.sock = ANYONE.wrap_socket(link.sock, server_hostname=host)
    headers = {"Host": host, **dict(more)}
    if authorization:
        headers["Authorization"] = authorization
    link.request(method, path, headers=headers)
    return link.getresponse().status


found = {f"{method} {path}": status(method, path) for method in METHODS for path in PATHS}
found |= {f"websocket {path}": status("GET", path, SOCKET) for path in PATHS}
print(json.dumps(found))
