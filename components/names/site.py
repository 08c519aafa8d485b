"""Writes the proxy's configuration and the lab's front page. Pure.

The configuration has only host names, service names and numbers, which their checks limit to
letters, digits and ``. - _``. Free text, such as a title, is only on the page, and escaped there.
"""

from __future__ import annotations

from collections.abc import Mapping
from html import escape

from .proxy import Route

# /names is the folder of names.sh in the proxy's container.
_OPTIONS = """\
# Made by cloudlet.
{
	# For `caddy reload`. Only a process in this container reaches it.
	admin unix//config/admin.sock
	auto_https off
	servers {
		protocols h1 h2
	}
}

(certificate) {
	tls /names/proxy.pem /names/proxy.pem
}

(page) {
	root * /names/www
	header /root.crt Content-Type application/x-x509-ca-cert
	header Cache-Control no-cache
	file_server
}

http:// {
	import page
}
"""
_FRONT_PAGE = """
https://{host} {{
	import certificate
	import page
}}
"""
_APPLICATION = """
http://{host} {{
	redir https://{host}{{uri}} 307
}}

https://{host} {{
	import certificate
	reverse_proxy {service}:{port} {{
		# A request waits for a task that restarts.
		lb_try_duration 5s
	}}
}}
"""
_PAGE = """\
<!doctype html>
<html lang="en">
<meta charset="utf-8">
<meta name="viewport" content="width=device-width, initial-scale=1">
<title>{lab}</title>
<style>
:root {{ color-scheme: light dark; font: 1.1rem/1.5 system-ui, sans-serif }}
body {{ max-width: 40rem; margin: 2rem auto; padding: 0 1rem; overflow-wrap: anywhere }}
li {{ margin: .5rem 0 }}
</style>
<h1>{lab}</h1>
<ul>
{applications}
</ul>
{root}
</html>
"""
_ROOT = """\
<h2>First visit?</h2>
<p>Your browser warns of these pages until it trusts the lab.
<a href="/root.crt">Download the lab's root certificate</a>, and install it once.
It is limited to names that end with .{suffix}.</p>
<ul>
<li><b>Chrome:</b> open chrome://certificate-manager, and import it as a trusted certificate.
<li><b>Firefox:</b> Settings, Certificates, View Certificates, Authorities, Import.
<li><b>Android:</b> in Settings, search for “CA certificate”.
<li><b>iPhone, iPad:</b> open the file in Safari, and install the profile in Settings. Then
switch it on under General, About, Certificate Trust Settings.
</ul>
<p>Before you trust it, ask the lab's owner for its SHA-256 fingerprint, and compare that with the
one that your device shows.</p>"""


def caddyfile(front_page: str, routes: Mapping[str, Route]) -> str:
    """``routes`` are by host name. A request over HTTP for any other host gets the front page."""
    applications = (
        _APPLICATION.format(host=host, service=route.service, port=route.port)
        for host, route in routes.items()
    )
    return "".join([_OPTIONS, _FRONT_PAGE.format(host=front_page), *applications])


def page(lab: str, routes: Mapping[str, Route], *, root_for: str | None) -> str:
    """``root_for`` is the end of the names that the lab's root signs, if the page offers one."""
    applications = (
        f'<li><a href="https://{host}/">{escape(route.title)}</a> <small>{host}</small>'
        for host, route in routes.items()
    )
    return _PAGE.format(
        lab=escape(lab),
        applications="\n".join(applications),
        root=_ROOT.format(suffix=root_for) if root_for else "",
    )
