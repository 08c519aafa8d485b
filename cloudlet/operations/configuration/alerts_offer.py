"""Gets the destination of a new lab's alerts, for `new-lab`."""

import os
import re
import secrets
import sys
from functools import partial
from typing import Final

from cloudlet.operations import prompts
from cloudlet.operations.errors import OperationError
from components.project.hints import hint

from .lab_file import NTFY

# Not an option, because the destination is a secret.
VARIABLE: Final = "CLOUDLET_ALERTS_TO"
SECRET: Final = "ALERTS_TO"
_NTFY_SERVER: Final = "https://ntfy.sh/"
# What stacks/monitoring/alertmanager.sh accepts.
_DESTINATION: Final = re.compile(r"https?://\S+|smtp://\S+@\S+:.+@\S+:[0-9]+")
_FORMS: Final = "https://example.org/PATH, or smtp://me@example.org:PASSWORD@smtp.example.org:587"


def destination(kind: str) -> str:
    """Invents a topic for ntfy, or asks for a destination. Raises OperationError."""
    if kind == NTFY:
        # The topic is the only key to the alerts.
        return f"{_NTFY_SERVER}cloudlet-{secrets.token_hex(10)}?template=alertmanager"
    ask = partial(prompts.secret, VARIABLE, f"the destination of alerts ({_FORMS})")
    # The variable would give the same answer again.
    if os.environ.get(VARIABLE):
        return _checked(ask(), VARIABLE)
    return prompts.ask_until_valid(ask, _checked)


def next_steps(kind: str, address: str, lab: str) -> str:
    """Returns how to receive the alerts. A script's log does not get the topic."""
    test = f"When the lab is up, `{hint('alert-test', stack=lab)}` sends a test alert."
    if kind != NTFY:
        return test
    topic = address.removeprefix(_NTFY_SERVER).partition("?")[0]
    if not sys.stdout.isatty():
        topic = f"in the address that `{hint('secret', get=SECRET, stack=lab)}` prints"
    return (
        f"For the alerts, install the app ntfy, and subscribe to the topic {topic}. Whoever knows "
        f"the topic can read them. {test}"
    )


def _checked(address: str, source: str = "that") -> str:
    if not _DESTINATION.fullmatch(address.strip()):
        raise OperationError(f"{source} is no destination for alerts; write one like {_FORMS}")
    return address.strip()
