"""Python imports this first in each process that Pulumi starts: the folder is on PYTHONPATH.

It only saves time, so a lab works without it, as with a plain `pulumi up`.
"""

import atexit
import gc
import os
import sys

# Pulumi's official language host asks for this list in each command. pip needs a third of a second
# to start.
_PIP_LIST = ["-m", "pip", "list", "--format", "json"]
_PIP_VERSION = ["-m", "pip", "--version"]


def _answer_for_pip(words: list[str]) -> None:
    import json
    from pathlib import Path

    # The name of each folder has all that Pulumi needs: pulumi_docker-5.1.0.dist-info.
    found = [each for folder in reversed(sys.path) for each in Path(folder).glob("*-info")]
    if any(each.suffix != ".dist-info" or "-" not in each.stem for each in found):
        return
    versions = dict(each.stem.rsplit("-", 1) for each in found)
    if words == _PIP_LIST:
        answer = json.dumps([{"name": name, "version": it} for name, it in versions.items()])
    elif "pip" in versions:
        answer = f"pip {versions['pip']} from {sys.prefix}"
    else:
        return
    print(answer, flush=True)
    # Python reports a SystemExit during its own start as a fatal error.
    os._exit(0)


def _import_the_hidden_one() -> None:
    """The computer may have a module of this name, too, such as for a company's certificates."""
    ours = sys.modules.pop(__name__)
    sys.path.remove(__file__.rpartition(os.sep)[0])
    try:
        __import__(__name__)
    except ModuleNotFoundError as error:
        if error.name != __name__:
            raise
        sys.modules[__name__] = ours


# These processes are short, and most of their objects are modules, which never become garbage.
gc.set_threshold(100_000)
atexit.register(gc.freeze)
_import_the_hidden_one()
if (_words := getattr(sys, "orig_argv", [])[1:]) in (_PIP_LIST, _PIP_VERSION):
    _answer_for_pip(_words)
