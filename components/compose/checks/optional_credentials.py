"""Knows the credentials without which a service only lacks a feature. Does no I/O.

A service shows such a credential to somebody else, so an empty one lets nobody in. Any name that is
not listed here may guard the service itself.
"""

import re
from collections.abc import Iterable
from typing import Final

from components.base.typed_passwords import is_credential_name
from components.compose.image_references import untagged

# Without AWS and S3: servers such as SeaweedFS take their own login from those variables.
_PROVIDERS: Final = (
    *("ANTHROPIC", "BREVO", "CF", "CLOUDFLARE", "COHERE", "DEEPL", "DEEPSEEK", "DISCORD"),
    *("DUCKDNS", "ELEVENLABS", "FACEBOOK", "GEMINI", "GIPHY", "GITHUB", "GOOGLE", "GOOGLE_MAPS"),
    *("GROQ", "HF", "HUGGINGFACE", "LASTFM", "MAILGUN", "MAILJET", "MAPBOX", "MAPTILER"),
    *("MAXMIND", "MISTRAL", "OMDB", "OPENAI", "OPENROUTER", "OPENWEATHER", "OPENWEATHERMAP"),
    *("PERPLEXITY", "POSTMARK", "PUSHOVER", "RESEND", "SENDGRID", "SENTRY", "SLACK", "SPOTIFY"),
    *("STRIPE", "TELEGRAM", "TMDB", "TVDB", "TWILIO", "TWITCH", "UNSPLASH", "YOUTUBE"),
)
# The endings are listed, too, because STRIPE_WEBHOOK_SECRET checks the requests that come in.
_OF_PROVIDER: Final = (
    rf"(?:{'|'.join(_PROVIDERS)})_(?:(?:ACCESS_|API_|APP_|AUTH_|BOT_|DNS_API_)?TOKEN"
    r"|(?:ACCESS_|API_?|LICENSE_|SECRET_)?KEY|(?:API|CLIENT)_SECRET)"
)
_OF_MAIL: Final = r"(?:SMTP|IMAP|E?MAIL|MAILER)(?:_HOST|_AUTH|_RELAY|_USER)?_PASS(?:WORD|WD)?"
_ACCOUNT: Final = re.compile(rf"(?:^|_)(?:{_OF_PROVIDER}|{_OF_MAIL}|TEMPORAL_CLIENT_KEY)$")
# A Sentry server signs its own sessions with SENTRY_SECRET_KEY.
_OWN: Final = re.compile(r"ADMIN|ROOT|WEBHOOK|SENTRY_SECRET")
_MAIL_URL: Final = re.compile(r"smtps?(?:\+\w+)?://\S*")
# By the end of an image's name, the credentials whose general name hides that they are optional.
_OF_IMAGE: Final = (
    # Without it, the admin page is switched off.
    ("vaultwarden/server", "ADMIN_TOKEN"),
    # It registers the server with its maker's cloud.
    ("rocket.chat", "REG_TOKEN"),
    # Without it, n8n derives one from its encryption key.
    ("n8nio/n8n", "N8N_USER_MANAGEMENT_JWT_SECRET"),
)


def is_optional(name: str, value: str, unset: Iterable[str], image: str) -> bool:
    """Returns whether the environment variable ``name`` may have this ``value``, from which the
    credentials ``unset`` are missing."""
    if value:
        return bool(_MAIL_URL.fullmatch(value))
    if any(name == known and f"/{untagged(image)}".endswith(f"/{end}") for end, known in _OF_IMAGE):
        return True
    # The service sees only its own name for the value.
    return all(map(_is_account, [name] if is_credential_name(name) else unset))


def _is_account(name: str) -> bool:
    words = re.sub(r"[\W_]+", "_", name.upper())
    return bool(_ACCOUNT.search(words)) and not _OWN.search(words)
