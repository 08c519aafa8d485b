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
    from importlib import metadata

    if words == _PIP_LIST:
        versions: dict[str, str] = {}
        for package in metadata.distributions():
            about = package.metadata
            if about and "Name" in about:
                versions.setdefault(about["Name"], about["Version"])
        answer = json.dumps([{"name": name, "version": it} for name, it in versions.items()])
    elif pip := next(iter(metadata.distributions(name="pip")), None):
        answer = f"pip {pip.version} from {pip.locate_file('pip')}"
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
