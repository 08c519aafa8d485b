"""Reads the SSH connection settings from the inputs of a Pulumi `remote.Command` resource."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from cloudlet.toolchain.stand_ins.plugin.properties import public


@dataclass(frozen=True, kw_only=True)
class SshConnection:
    """The settings of one SSH login. Credentials are plain text, and are left out of `repr`."""

    host: str
    port: int
    user: str
    password: str | None = field(repr=False)
    private_key: str | None = field(repr=False)
    private_key_password: str | None = field(repr=False)
    agent_socket: str | None
    host_key: str | None
    """A line as in authorized_keys; without one, any key is accepted."""
    dial_error_limit: int
    """The number of retries; -1 for no limit."""
    per_dial_seconds: float
    """The connection timeout of one attempt; 0 for no limit."""
    proxy: SshConnection | None = None

    @classmethod
    def of(cls, inputs: Mapping[str, Any]) -> SshConnection:
        given = public(inputs["connection"])
        proxy = given.get("proxy")
        return cls(
            host=given["host"],
            port=int(given.get("port", 22)),
            user=given.get("user", "root"),
            password=given.get("password"),
            private_key=given.get("privateKey"),
            private_key_password=given.get("privateKeyPassword"),
            agent_socket=given.get("agentSocketPath"),
            host_key=given.get("hostKey"),
            dial_error_limit=int(given.get("dialErrorLimit", 10)),
            per_dial_seconds=int(given.get("perDialTimeout", 15)),
            proxy=cls.of({"connection": proxy}) if proxy else None,
        )

    @property
    def endpoint(self) -> str:
        return f"[{self.host}]:{self.port}" if ":" in self.host else f"{self.host}:{self.port}"
