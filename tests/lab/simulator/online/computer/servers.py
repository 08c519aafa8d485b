"""The mirror at port 5100, and the public servers at port 443, with the faults that a test sets.

The folder www has a folder for each host. faults.json lists pairs of a text and a fault. A fault
happens once, at the next address with that text; only `missing` stays.
"""

import json
import ssl
import time
from contextlib import closing
from http.client import HTTPConnection
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path
from threading import Lock, Thread

FAULTS = Path("faults.json")
SLOW_SECONDS = 7
BUSY_SECONDS = 1.5
LIMIT = b'{"errors": [{"code": "TOOMANYREQUESTS", "message": "You have reached your limit."}]}'
mutex = Lock()
# Docker repeats a request at once, and then asks Docker Hub, so a rate limit must last a moment.
busy_until = {}


def fault_for(address):
    with mutex:
        if any(text in address and time.monotonic() < end for text, end in busy_until.items()):
            return "busy"
        faults = json.loads(FAULTS.read_text())
        text, fault = next((each for each in faults if each[0] in address), ("", ""))
        if fault and fault != "missing":
            faults.remove([text, fault])
            FAULTS.write_text(json.dumps(faults))
        if fault == "busy":
            busy_until[text] = time.monotonic() + BUSY_SECONDS
        return fault


class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        address = self.headers["Host"] + self.path
        fault = fault_for(address)
        if fault == "slow":
            time.sleep(SLOW_SECONDS)
        status, headers, body = self.answer(address, fault)
        self.send_response(status)
        for name, value in (headers | {"Content-Length": len(body)}).items():
            self.send_header(name, str(value))
        self.end_headers()
        if self.command == "GET":
            self.wfile.write(body[: len(body) // 2] if fault == "broken" else body)

    def do_HEAD(self):
        self.do_GET()

    def answer(self, address, fault):
        if fault == "busy":
            return 429, {"Retry-After": 2, "Content-Type": "application/json"}, LIMIT
        if fault != "missing" and (self.server.server_port == 5100 or self.path == "/v2/"):
            return self.from_registry()
        if (file := Path("www", address)).is_file():
            return 200, {}, file.read_bytes()
        return 404, {}, b""

    def from_registry(self):
        headers = {name: ", ".join(self.headers.get_all(name)) for name in self.headers}
        with closing(HTTPConnection("127.0.0.1", 5101, timeout=60)) as registry:
            registry.request("GET", self.path, headers=headers)
            response = registry.getresponse()
            return response.status, dict(response.headers), response.read()


FAULTS.write_text("[]")
context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
context.load_cert_chain("public.crt", "key.pem")
public = ThreadingHTTPServer(("127.0.0.1", 443), Handler)
public.socket = context.wrap_socket(public.socket, server_side=True, do_handshake_on_connect=False)
Thread(target=public.serve_forever).start()
ThreadingHTTPServer(("127.0.0.1", 5100), Handler).serve_forever()
