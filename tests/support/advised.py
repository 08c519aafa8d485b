"""Takes commands out of messages, so that a test types what a user would type."""

import re
import shlex

from cloudlet.make import checks, targets


def advised(text, sentence, **answers):
    """Returns the commands for which `` stands in the pattern ``sentence``.

    ``answers`` fill placeholders such as <phone>; ``dots`` fills …
    """
    assert "``" in sentence, "the sentence names no command"
    found = re.search(sentence.replace("``", "`([^`]+)`"), text)
    assert found, f"no {sentence!r} in:\n{text}"
    return [
        re.sub(r"<(\w+)>|…", lambda it: shlex.quote(str(answers[it[1] or "dots"])), line)
        for line in found.groups()
    ]


def arguments(line, stack="dev"):
    """Returns the arguments that ``cloudlet`` gets from a line for it, or for make."""
    program, *words = shlex.split(line)
    if program == "cloudlet":
        return words
    assert program == "make", line
    given = dict(word.split("=", 1) for word in words if "=" in word)
    goals = [word for word in words if "=" not in word]
    facts = {
        "STACK": given.get("STACK", stack),
        "GOALS": " ".join(goals),
        "VARIABLES": " ".join(given),
        "CMD": given.get("CMD", ""),
    }
    call = targets.MakeCall(given | {f"FROM_MAKE_{key}": it for key, it in facts.items()})
    checks.check(goals[-1], call)
    return targets.command(goals[-1], call)
