"""Writes the proxy's configuration and the lab's front page. Pure.

The configuration has only host names, service names and numbers, which their checks limit to
letters, digits and ``. - _``. Free text, such as a title, is only on the page, and escaped there.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path

from components.project.html_page import render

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
_TEMPLATE = Path(__file__).with_name("front_page.html.jinja")


def caddyfile(front_page: str, routes: Mapping[str, Route]) -> str:
    """``routes`` are by host name. A request over HTTP for any other host gets the front page."""
    applications = (
        _APPLICATION.format(host=host, service=route.service, port=route.port)
        for host, route in routes.items()
    )
    return "".join([_OPTIONS, _FRONT_PAGE.format(host=front_page), *applications])


def page(lab: str, routes: Mapping[str, Route], *, root_for: str | None) -> str:
    """``root_for`` is the end of the names that the lab's root signs, if the page offers one."""
    return render(_TEMPLATE, lab=lab, routes=routes, root_for=root_for)
