"""internet.py ADDRESS SECONDS...: what a lab with `acme` needs of the internet.

Port 53 is a name server, in which all names lead to ADDRESS. Port 8080 is its API for lego's
provider httpreq; the file /token has the password. From port 14000 on, there is one Pebble for each
lifetime of certificates. While the file /down exists, these ports close each connection.

If the file /delay exists, a new record appears only after that many seconds. Port 5353 is a
school's resolver in front of the name server: Unbound, which caches "no such record" for 300 s.
"""

import base64
import json
import os
import select
import socket
import socketserver
import subprocess
import sys
import threading
import urllib.request
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from pathlib import Path


def publish(action, record):
    data = json.dumps({"host": record["fqdn"], "value": record["value"]}).encode()
    direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    direct.open(f"http://127.0.0.1:8055/{action}", data).close()


class Provider(BaseHTTPRequestHandler):
    def do_POST(self):
        record = json.loads(self.rfile.read(int(self.headers["Content-Length"])))
        login = base64.b64decode(self.headers.get("Authorization", "").removeprefix("Basic "))
        token = login.decode().partition(":")[2]
        if token != Path("/token").read_text():
            # DuckDNS's errors have the token, too.
            return self.answer(401, f"the token {token} is not valid")
        action = {"/present": "set-txt", "/cleanup": "clear-txt"}[self.path]
        if action == "set-txt" and Path("/delay").exists():
            threading.Timer(float(Path("/delay").read_text()), publish, (action, record)).start()
        else:
            publish(action, record)
        return self.answer(200, "")

    def answer(self, status, text):
        self.send_response(status)
        self.end_headers()
        self.wfile.write(text.encode())


class Line(socketserver.BaseRequestHandler):
    def handle(self):
        port = self.server.server_address[1] + 100
        with socket.create_connection(("127.0.0.1", port)) as pebble:
            other = {pebble: self.request, self.request: pebble}
            while True:
                ready = select.select([*other], [], [])[0][0]
                data = ready.recv(65536)
                if not data or Path("/down").exists():
                    return
                other[ready].sendall(data)


def start_pebble(number, seconds):
    settings = {
        "listenAddress": f"127.0.0.1:{14100 + number}",
        "managementListenAddress": f"0.0.0.0:{15000 + number}",
        "certificate": "/server.pem",
        "privateKey": "/server.pem",
        "retryAfter": {"authz": 1, "order": 1},
        "keyAlgorithm": "ecdsa",
        "profiles": {"default": {"description": "", "validityPeriod": seconds}},
    }
    Path(f"/{number}.json").write_text(json.dumps({"pebble": settings}))
    subprocess.Popen(
        ["/pebble", f"-config=/{number}.json", "-dnsserver=127.0.0.1:53"],
        # Each order needs the DNS provider again.
        env={"PEBBLE_VA_NOSLEEP": "1", "PEBBLE_AUTHZREUSE": "0"},
        stdout=Path(f"/{number}.log").open("w"),  # noqa: SIM115
    )
    line = socketserver.ThreadingTCPServer(("", 14000 + number), Line)
    threading.Thread(target=line.serve_forever).start()


Path("/server.pem").write_text(os.environ["SERVER_PEM"])
unused = [f"-{name}=" for name in ("http01", "https01", "doh", "tlsalpn01", "defaultIPv6")]
subprocess.Popen(["/pebble-challtestsrv", "-dnsserver=:53", f"-defaultIPv4={sys.argv[1]}", *unused])
subprocess.Popen(["unbound", "-d", "-c", "/unbound.conf"])
for each in enumerate(map(int, sys.argv[2:])):
    start_pebble(*each)
ThreadingHTTPServer(("", 8080), Provider).serve_forever()
