"""An application on port 80 with a login, a WebSocket and an upload. It knows of no proxy.

With a certificate in /tls.pem, it speaks only HTTPS.
"""

import base64
import hashlib
import json
import os
import secrets
import ssl
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path

TITLE = os.environ["TITLE"]
COOKIE = f"session={secrets.token_hex()}"
LOGIN = '<form method="post" action="/login"><input name="password"><button>Log in</button></form>'


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"

    def do_GET(self):
        if self.path.endswith("/headers"):
            self.answer(
                200, json.dumps([["title", TITLE], ["path", self.path], *self.headers.items()])
            )
        elif self.headers["Cookie"] != COOKIE:
            self.answer(200, f"<title>{TITLE}</title>{LOGIN}")
        elif self.headers["Upgrade"] == "websocket":
            self.echo()
        else:
            self.answer(200, f"<title>Welcome to {TITLE}</title>")

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        # As frameworks do, against requests from other sites.
        own = f"{self.headers['X-Forwarded-Proto']}://{self.headers['Host']}"
        if self.headers["Origin"] != own:
            self.answer(403, "wrong origin")
        elif self.path == "/login" and body == b"password=right":
            self.answer(303, "", {"Location": f"{own}/", "Set-Cookie": f"{COOKIE}; Secure"})
        elif self.path == "/upload" and self.headers["Cookie"] == COOKIE:
            self.answer(200, hashlib.sha256(body).hexdigest())
        else:
            self.answer(403, "not logged in")

    def answer(self, status, text, headers=None):
        self.send_response(status)
        usual = {"Content-Type": "text/html", "Content-Length": len(text)}
        for name, value in (usual | (headers or {})).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(text.encode())

    def echo(self):
        """Answers one short message (RFC 6455)."""
        key = self.headers["Sec-WebSocket-Key"] + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11"
        accept = base64.b64encode(hashlib.sha1(key.encode()).digest()).decode()
        upgrade = {"Upgrade": "websocket", "Connection": "Upgrade", "Sec-WebSocket-Accept": accept}
        self.answer(101, "", upgrade)
        length, mask = self.rfile.read(2)[1] & 127, self.rfile.read(4)
        message = bytes(byte ^ mask[at % 4] for at, byte in enumerate(self.rfile.read(length)))
        reply = f"{TITLE} heard ".encode() + message
        self.wfile.write(bytes([0x81, len(reply)]) + reply)
        self.close_connection = True


server = ThreadingHTTPServer(("", 80), Handler)
if Path("/tls.pem").exists():
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain("/tls.pem")
    server.socket = context.wrap_socket(
        server.socket, server_side=True, do_handshake_on_connect=False
    )
server.serve_forever()
