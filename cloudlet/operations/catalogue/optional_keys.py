"""Lists the credentials that templates leave unset on purpose. Does no I/O.

Each belongs to an outside service or a file that the application can do without, so an empty value
opens nothing. The loader refuses any other unset credential.
"""

import re
from collections.abc import Mapping

_BY_TEMPLATE = {
    "documenso": r"NEXT_PRIVATE_SIGNING_LOCAL_FILE_PASSPHRASE",
    "drawio": r"DRAWIO_(GOOGLE|MSGRAPH|GITLAB|CLOUD_CONVERT)_\w*(SECRET|APIKEY)",
    "moltbot": r"CLAUDE_(AI|WEB)_SESSION_KEY",
    "open-fiesta": r"\w+_API_KEY",
    "openclaw": r"\w+_API_KEY|(COPILOT|AWS|TELEGRAM|DISCORD|SLACK)_\w+_(TOKEN|KEY)",
    "teable": r"BACKEND_MAIL_AUTH_PASS",
}


def left_empty(template: str, compose: str, environment: Mapping[str, str]) -> dict[str, str]:
    """Returns an empty value for each optional credential that the template's env lacks."""
    if template not in _BY_TEMPLATE:
        return {}
    used = re.findall(r"\$\{?(\w+)", "\n".join([compose, *environment.values()]))
    return {
        name: ""
        for name in used
        if re.fullmatch(_BY_TEMPLATE[template], name)
        and environment.get(name, f"${{{name}}}") == f"${{{name}}}"
    }
