"""Reads only the settings that ``adopt`` needs, as a new lab config may still be incomplete."""

from collections.abc import Mapping
from typing import Any

from pydantic import BaseModel, ConfigDict, Field, ValidationError
from pydantic.alias_generators import to_camel

from cloudlet.operations.errors import OperationError
from components.config import addresses, fields
from components.config.encrypted_values import EncryptedValues
from components.config.model import PhoneSsh, PhoneWifi, WrittenSsh, WrittenWifi
from components.config.parsing import parse
from components.config.problems import ConfigProblem, describe
from components.project.hints import set_secret


class _PartialSettings(BaseModel):
    model_config = ConfigDict(
        strict=True, extra="ignore", alias_generator=to_camel, hide_input_in_errors=True
    )


class KnownPhone(_PartialSettings):
    """One phone's settings in the lab's config file, all of them optional."""

    address: addresses.PhoneAddress | None = None
    host_key: fields.HostKey | None = None
    ssh: PhoneSsh = Field(default_factory=PhoneSsh)
    wifi: PhoneWifi | None = None
    graphical_interface: bool | None = None


class ContactSettings(_PartialSettings):
    """The settings of a lab config that ``adopt`` needs: SSH credentials, wifi and phones."""

    ssh: WrittenSsh = Field(
        description="how cloudlet logs in to the phones, as in {user: cloudlet, privateKeyFile: "
        "~/.ssh/id_ed25519}"
    )
    password: fields.Secret | None = None
    phone_passwords: dict[str, fields.Secret] = Field(default_factory=dict[str, fields.Secret])
    wifi: WrittenWifi | None = None
    wifi_password: fields.WifiPassword | None = None
    phones: dict[fields.PhoneName, KnownPhone] = Field(default_factory=dict[str, KnownPhone])
    floating_address: addresses.Address | None = None

    @property
    def phone_password(self) -> str:
        return self.password.get_secret_value() if self.password else ""

    @property
    def host_keys(self) -> dict[str, str]:
        return {name: known.host_key for name, known in self.phones.items() if known.host_key}

    def address_of(self, phone: str) -> str | None:
        return self.phones.get(phone, KnownPhone()).address

    def for_phone(self, name: str) -> ContactSettings:
        """Returns these settings with the phone's own user, password and wifi applied."""
        phone, wifi = self.phones.get(name, KnownPhone()), self.wifi
        if wifi and phone.wifi:
            ssid = phone.wifi.ssid
            forget = [other for other in wifi.forget if other != ssid]
            wifi = wifi.model_copy(update={"ssid": ssid, "forget": forget}) if ssid else None
        ssh = self.ssh.model_copy(update={"user": phone.ssh.user or self.ssh.user})
        password = self.phone_passwords.get(name, self.password)
        return self.model_copy(update={"ssh": ssh, "password": password, "wifi": wifi})


def read(values: Mapping[str, Mapping[str, Any]]) -> ContactSettings:
    """Parses the settings that ``adopt`` needs from the lab's Pulumi config values.

    Raises:
        OperationError: with one line for each invalid setting.
    """
    raw = {key: value.get("objectValue", value["value"]) for key, value in values.items()}
    try:
        settings = ContactSettings.model_validate(raw)
    except ValidationError as error:
        problems = _without_secrets(describe(error, ContactSettings), values)
        raise OperationError("\n".join(str(problem) for problem in problems)) from None
    if settings.wifi is not None and settings.wifi_password is None:
        text = f"is missing, but wifi needs it; run {set_secret('cloudlet:wifiPassword')}"
        raise OperationError(str(ConfigProblem(path=("wifiPassword",), text=text)))
    return settings


def _without_secrets(
    problems: list[ConfigProblem], values: Mapping[str, Mapping[str, Any]]
) -> list[ConfigProblem]:
    def check(texts: Mapping[str, str]) -> list[ConfigProblem]:
        try:
            ContactSettings.model_validate(parse(texts)[0])
        except ValidationError as error:
            return describe(error, ContactSettings)
        return []

    texts = {key: value["value"] for key, value in values.items()}
    encrypted = [key for key, value in values.items() if value.get("secret")]
    return EncryptedValues(texts, encrypted, None).in_problems(problems, check)
