"""How a visitor gets into each application that `search` marks as tried."""

from collections.abc import Mapping
from dataclasses import dataclass, field

# The first visitor's own account, in an application without a printed login.
USER, EMAIL, PASSWORD = "ada", "ada@example.com", "a-long-Password-of-Ada-1"


@dataclass(frozen=True, kw_only=True)
class Visit:
    """``programs`` take the place of the template's images, in their order.

    The form at the path ``setup`` makes the first account, with the fields of ``account``. Without
    it, `up` prints the login. The form at ``login`` has the fields ``user`` and ``password``. The
    path ``private`` then has the text ``inside`` in its HTML.
    """

    programs: tuple[str, ...]
    login: str
    user: str = ""
    password: str = "password"
    private: str
    inside: str
    setup: str = ""
    account: Mapping[str, str] = field(default_factory=dict[str, str])


# By the name that `add` takes.
VISITS = {
    "code-server": Visit(
        programs=("code-server",), login="/login", private="/", inside="vscode-workbench"
    ),
    "gitea": Visit(
        programs=("gitea",),
        setup="/",
        account={
            "db_type": "sqlite3",
            "admin_name": USER,
            "admin_email": EMAIL,
            "admin_passwd": PASSWORD,
            "admin_confirm_passwd": PASSWORD,
        },
        login="/user/login",
        user="user_name",
        private="/user/settings/account",
        inside=EMAIL,
    ),
    "ihatemoney": Visit(
        programs=("ihatemoney",),
        login="/admin",
        password="admin_password",
        private="/dashboard",
        inside="The Dashboard is currently deactivated",
    ),
    "miniflux": Visit(
        programs=("miniflux", "postgres"),
        login="/",
        user="username",
        private="/users",
        inside="/user/create",
    ),
    "otterwiki": Visit(
        programs=("otterwiki",),
        setup="/-/register",
        account={"password1": PASSWORD, "password2": PASSWORD, "email": EMAIL, "name": USER},
        login="/-/login",
        user="email",
        private="/-/admin/user_management",
        inside=EMAIL,
    ),
    "wordpress": Visit(
        programs=("wordpress", "mysql"),
        setup="/wp-admin/install.php",
        account={
            "weblog_title": "Notes",
            "user_name": USER,
            "admin_email": EMAIL,
            "admin_password": PASSWORD,
            "admin_password2": PASSWORD,
        },
        login="/wp-login.php",
        user="log",
        password="pwd",
        private="/wp-admin/profile.php",
        inside=EMAIL,
    ),
}
