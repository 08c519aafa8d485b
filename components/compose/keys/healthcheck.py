"""Reads a service's ``healthcheck``."""

from components.compose.model import Healthcheck
from components.compose.node import YamlNode
from components.compose.units import MILLISECOND

from .deploy import duration


def healthcheck(node: YamlNode) -> Healthcheck:
    """Parses a service's ``healthcheck``. Missing durations are left to Docker's defaults."""
    fields = node.fields(
        {"disable", "interval", "retries", "start_interval", "start_period", "test", "timeout"}
    )
    if "disable" in fields and fields["disable"].boolean():
        if "test" in fields:
            fields["disable"].problem("does not go together with a test; remove one of them")
        return Healthcheck(test=("NONE",))
    all_times = ("interval", "timeout", "start_period", "start_interval")
    times = {key: duration(fields[key]) for key in all_times if key in fields}
    for key, time in times.items():
        if 0 < time < MILLISECOND:
            fields[key].problem(f"{fields[key].shown} is too short for Docker; write at least 1ms")
    test, retries = fields.read("test", _test, ()), fields.read("retries", YamlNode.integer, None)
    return Healthcheck(test=test, retries=retries, **times)


def _test(node: YamlNode) -> tuple[str, ...]:
    if node.is_text:
        if node.text().startswith(("CMD ", "CMD-SHELL ")):
            node.warn(
                "the shell would look for a program named CMD or CMD-SHELL, which only a list "
                "begins with; remove the first word"
            )
        return ("CMD-SHELL", node.text())
    words = node.texts()
    if words and words[0] not in ("NONE", "CMD", "CMD-SHELL"):
        node.warn(
            "Docker does not run this check, because the list must begin with CMD, CMD-SHELL or "
            "NONE; write CMD first"
        )
    elif len(words) == 2 and words[0] == "CMD" and " " in words[1]:
        node.warn(
            "Docker takes the whole text after CMD for a program's name; "
            "if it has arguments, write CMD-SHELL instead of CMD"
        )
    elif len(words) > 2 and words[0] == "CMD-SHELL" and "$" not in words[1]:
        # The shell gets further items as $0, $1 and so on.
        node.warn(
            "the shell runs only the first item after CMD-SHELL; "
            "write the whole command as one item"
        )
    return words
