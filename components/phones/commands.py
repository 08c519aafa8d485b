"""Runs a phone's scripts as ``remote.Command`` resources of pulumi-command.

Pulumi's state stores a command's stdin twice, and Pulumi writes the whole state after each
resource. So a hook uploads the script just before the command, and the command has only the
script's path.
"""

import re
import shlex
from collections.abc import Sequence
from typing import Any

import pulumi
from pulumi_command import remote

from components.base.hook_threads import in_thread
from components.history import notes
from components.project.hints import hint
from components.project.program_terms import with_setting_names
from components.pulumi_compat import is_mocked, plugin_folder
from components.remote import shell
from components.remote.logins import connect
from components.remote.scripts import checked
from components.remote.ssh import Host

from .login import plugin_login
from .postponed import PostponedCommands
from .step import STEP_TIMEOUT_SECONDS

# In memory, so a full disk does not stop an upload, and no script outlives a reboot.
FOLDER = "/run/cloudlet-steps"
_UPLOAD = 'umask 077 && mkdir -p "${1%/*}" && cat >"$1.$$" && mv "$1.$$" "$1"'
# The plugin's error after its last attempt to log in.
_LOGIN_FAILED = re.compile(r"after \d+ failed attempts: ")


class PhoneCommands:
    """Creates the ``remote.Command`` resources of one phone.

    Deleting a command does not contact the phone, so a dead phone can leave the lab.
    """

    def __init__(self, host: Host, *, host_key: pulumi.Output[str]) -> None:
        self._host = host
        self._postponed = PostponedCommands(host)
        self.host: pulumi.Output[dict[str, Any]] = pulumi.Output.all(
            **host.to_inputs() | {"host_key": host_key}
        )
        self._connection = remote.ConnectionArgs(
            host=host.host,
            port=host.port,
            user=host.user,
            agent_socket_path=self.host.apply(Host.from_inputs).apply(plugin_login.socket_path),
            host_key=host_key,
            # If many connections start at once, sshd drops some; fewer than three tries are not
            # enough.
            dial_error_limit=4,
            per_dial_timeout=10,
        )

    def _explain_failed_login(self, failure: pulumi.ErrorHookArgs) -> bool:
        """Adds advice to pulumi-command's login error. Returns False, so Pulumi does not retry.

        That plugin's SSH connection timeout cannot be raised for a slow phone: it is a resource
        input, and a changed input would run each setup script again.
        """
        if any(_LOGIN_FAILED.search(error) for error in failure.errors):
            pulumi.log.warn(
                f"{self._host.name} stopped accepting SSH logins before the step {failure.name}. "
                f"The phone is probably busy, or has lost its wifi. Run `{hint('up')}` again; it "
                "continues with this step"
            )
        for line in (line for error in failure.errors for line in error.splitlines()):
            if (reworded := with_setting_names(line)) != line:
                pulumi.log.warn(f"{self._host.name}: in your program's terms: {reworded}")
        return False

    def run(
        self,
        name: str,
        *,
        step: str,
        script: str,
        arguments: Sequence[pulumi.Input[str]],
        stdin: pulumi.Input[str] | None = None,
        opts: pulumi.ResourceOptions | None = None,
    ) -> remote.Command:
        """Creates a ``remote.Command`` that runs ``script`` as root whenever its inputs change.

        Secrets belong in ``stdin``: errors show the arguments, and the script stays on the phone.
        """
        path = f"{FOLDER}/{step}-{shell.digest(script)}.sh"
        step_opts = pulumi.ResourceOptions(
            hooks=None if is_mocked() else self._hooks(name, path, script),
            ignore_changes=self._postponed.ignored_inputs(name, path),
        )
        words = ["timeout", f"{STEP_TIMEOUT_SECONDS:.0f}", "sh", path, *arguments]
        line = pulumi.Output.all(*words).apply(lambda argv: shell.AS_ROOT + shlex.join(argv))
        return remote.Command(
            name,
            connection=self._connection,
            create=line,
            # The plugin's default. It shows, without decryption, that the connection has no key.
            update=line,
            stdin=stdin,
            add_previous_output_in_env=False,
            # The plugin's error already has stderr, so the log needs only stdout.
            logging=remote.Logging.STDOUT,
            opts=pulumi.ResourceOptions.merge(opts, step_opts),
        )

    def _hooks(self, name: str, path: str, script: str) -> pulumi.ResourceHookBinding:
        folder = plugin_folder()

        # The plugin waits forever for a phone that accepts a connection and then stops responding.
        # The upload has timeouts, so it fails first, with a helpful message.
        async def before(_args: Any) -> None:
            notes.add(notes.NoteKind.PHONE_CHANGED)
            host = Host.from_inputs(await self.host.future() or {})
            await in_thread(upload, host, path, script)
            await in_thread(plugin_login.offer_key, host, folder)

        hook = pulumi.ResourceHook(f"{name}-upload", before)
        explain = pulumi.ErrorHook(f"{name}-error", self._explain_failed_login)
        return pulumi.ResourceHookBinding(
            before_create=[hook], before_update=[hook], on_error=[explain]
        )


def upload(host: Host, path: str, script: str) -> None:
    """Writes ``script`` to ``path`` on the phone, readable only by root. Raises PhoneError."""
    with connect(host) as session:
        line = shell.AS_ROOT + shlex.join(["sh", "-c", _UPLOAD, "upload", path])
        checked(session, session.run(line, script))
