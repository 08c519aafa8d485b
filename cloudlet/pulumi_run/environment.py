"""Builds the environment variables with which Pulumi runs for a lab."""

import os
import socket
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from cloudlet.lab_file.lab_location import DEFAULT_STACK, file_backend
from components.project import dial_file
from components.project.folder import is_checkout
from components.project.layout import Layout

PASSPHRASES: Final = ("PULUMI_CONFIG_PASSPHRASE", "PULUMI_CONFIG_PASSPHRASE_FILE")
_AGENT: Final = "SSH_AUTH_SOCK"
_PROXIES: Final = ("http_proxy", "https_proxy", "all_proxy", "grpc_proxy")
# These hosts bypass the proxy. Python's gRPC would use it even for the engine, and send it plain
# secrets. Docker's client calls every SSH host docker.example.com.
_DIRECT: Final = ("127.0.0.1", "localhost", "docker.example.com")


def pulumi_environment(
    layout: Layout, given: Mapping[str, str] | None = None, *, stack: str = DEFAULT_STACK
) -> dict[str, str]:
    """Returns `given` (default: this process' environment), plus Pulumi's environment variables.

    The user's ``PULUMI_*`` variables take precedence, including those for the passphrase. The
    simulated lab's well-known passphrase is set only if `stack` is that lab. `.cloudlet/bin` comes
    first on PATH, because it has cloudlet's own implementations of Pulumi plugins, and cloudlet's
    own Pulumi if the computer has no compatible one.
    """
    environment = dict(os.environ if given is None else given)
    for name, value in _defaults(layout).items():
        if name in PASSPHRASES and (
            stack != DEFAULT_STACK or any(other in environment for other in PASSPHRASES)
        ):
            continue
        environment.setdefault(name, value)
    environment["PATH"] = _path(layout, environment)
    environment[dial_file.PYTHON] = str(layout.python)
    # The command plugin connects to the agent even if it has a key, and fails if it cannot:
    # https://github.com/pulumi/pulumi-command/blob/v1.2.1/provider/pkg/provider/remote/connection.go#L139
    if environment.get(_AGENT) and not _listens(environment[_AGENT]):
        environment[_AGENT] = ""
    return environment | _proxy_exceptions(environment)


def absolute_paths(given: Mapping[str, str], here: Path, project: Path) -> dict[str, str]:
    """Returns those of Pulumi's variables that have a relative path, with an absolute one.

    One command starts Pulumi in both folders. A path counts from `here` if it leads to something
    from there, and else from `project`, so that a `cd` does not start a second state.
    """

    def absolute(path: Path, inside: str = "") -> Path:
        return ((here if (here / path / inside).exists() else project) / path).resolve()

    variables = {
        name: str(absolute(Path(given[name])))
        for name in (PASSPHRASES[1], "PULUMI_OPTION_CONFIG_FILE")
        if given.get(name) and not Path(given[name]).is_absolute()
    }
    if (state := file_backend(dict(given))) and not state.is_absolute():
        _, mark, query = given["PULUMI_BACKEND_URL"].partition("?")
        variables["PULUMI_BACKEND_URL"] = absolute(state, ".pulumi/stacks").as_uri() + mark + query
    return variables


def speed_variables(layout: Layout, given: Mapping[str, str]) -> dict[str, str]:
    """Returns extra environment variables that speed up one Pulumi command. They must not be
    exported to a shell, because they affect other programs."""
    return {
        # With the state of an older release, the docker provider starts python3.
        "PATH": os.pathsep.join([str(layout.python.parent), given.get("PATH", os.defpath)]),
        # Pulumi makes a copy of the whole state before and after each step.
        # Gain: 0.6 s in an `up` of 200 resources.
        "GOGC": given.get("GOGC", "300"),
        # With that setting alone, the heap grows to four times the live data, which is 250 MB when
        # 100 services are added. Near this limit, Go collects more often; it never fails for it.
        "GOMEMLIMIT": given.get("GOMEMLIMIT", "400MiB"),
    }


def difference(
    layout: Layout, given: Mapping[str, str], *, stack: str = DEFAULT_STACK
) -> dict[str, str]:
    """Returns the environment variables that a shell must export to run Pulumi by hand.

    They include the variable STACK, so that `make` uses the same lab in that shell. It is there
    even if `given` has it, because `make env STACK=school` sets it only for this process.
    """
    wanted = pulumi_environment(layout, given, stack=stack)
    changed = {name: value for name, value in wanted.items() if given.get(name) != value}
    return {**changed, "STACK": stack}


def pulumi_home(layout: Layout, given: Mapping[str, str]) -> Path:
    """Returns the folder in which Pulumi looks for downloaded plugins."""
    return Path(given.get("PULUMI_HOME", layout.pulumi_home))


def user_path(layout: Layout, given: Mapping[str, str]) -> str:
    """Returns the user's PATH without `.cloudlet/bin`."""
    return os.pathsep.join(path_without(layout.bin, given))


def path_without(folder: Path, given: Mapping[str, str]) -> list[str]:
    """Returns the entries of PATH, except for `folder`."""
    entries = given.get("PATH", os.defpath).split(os.pathsep)
    return [entry for entry in entries if Path(entry or ".") != folder]


def _defaults(layout: Layout) -> dict[str, str]:
    # A checkout's Pulumi.yaml names the Python environment. Other projects may have none.
    python = {} if is_checkout(layout.root) else {"PULUMI_PYTHON_CMD": str(layout.python)}
    return {
        **python,
        "PULUMI_HOME": str(layout.pulumi_home),
        "PULUMI_BACKEND_URL": layout.state.as_uri(),
        "PULUMI_CONFIG_PASSPHRASE_FILE": str(layout.passphrase_file),
        "PULUMI_SKIP_UPDATE_CHECK": "true",
        # Pulumi's own default is four steps for each core, but most steps wait for a phone.
        "PULUMI_PARALLEL": str(4 * max(os.cpu_count() or 1, 8)),
        # Copilot and the products in Pulumi's hints are only for users with an account.
        "PULUMI_SUPPRESS_COPILOT_LINK": "true",
        "PULUMI_DISABLE_HINTS": "true",
        # Pulumi would fetch them from the internet, which a lab's wifi may lack.
        "PULUMI_HIDE_NOTIFICATIONS": "true",
    }


def _listens(path: str) -> bool:
    with socket.socket(socket.AF_UNIX) as connection:
        connection.settimeout(1)
        try:
            connection.connect(path)
        except BlockingIOError, TimeoutError:
            # The agent exists, but is busy.
            return True
        except OSError:
            return False
    return True


def _proxy_exceptions(given: Mapping[str, str]) -> dict[str, str]:
    if not any(value and name.lower() in _PROXIES for name, value in given.items()):
        return {}
    # Go prefers NO_PROXY, Python no_proxy, and gRPC no_grpc_proxy.
    general = given.get("no_proxy") or given.get("NO_PROXY", "")
    exceptions: dict[str, str] = {}
    for name in ("no_proxy", "NO_PROXY", "no_grpc_proxy"):
        hosts = (given.get(name) or general).split(",")
        # gRPC does not support `*`, and Python supports it only as the sole entry.
        if hosts != ["*"] or name == "no_grpc_proxy":
            exceptions[name] = ",".join(dict.fromkeys(filter(None, [*hosts, *_DIRECT])))
    return exceptions


def _path(layout: Layout, given: Mapping[str, str]) -> str:
    entries = path_without(layout.bin, given)
    if layout.bin.is_dir() and any(layout.bin.iterdir()):
        entries.insert(0, str(layout.bin))
    return os.pathsep.join(entries)
