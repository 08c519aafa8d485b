"""How a visitor gets into the application of each built-in template."""

from dataclasses import dataclass


@dataclass(frozen=True, kw_only=True)
class Visit:
    """``programs`` take the place of the template's images, in their order.

    The form at ``login`` has the fields ``user`` and ``password``. The path ``private`` then has
    the text ``inside`` in its HTML. ``open_forms`` has paths at which a stranger could make an
    account with the program's own defaults, each with a field of that form.
    """

    programs: tuple[str, ...]
    login: str
    user: str = ""
    password: str = "password"
    private: str
    inside: str
    open_forms: tuple[tuple[str, str], ...] = ()


# By the name that `add` takes.
VISITS = {
    "code-server": Visit(
        programs=("code-server",), login="/login", private="/", inside="vscode-workbench"
    ),
    "gitea": Visit(
        programs=("gitea",),
        login="/user/login",
        user="user_name",
        private="/-/admin/users",
        inside="cloudlet@example.com",
        open_forms=(("/", "admin_passwd"), ("/user/sign_up", "retype")),
    ),
    "ihatemoney": Visit(
        programs=("ihatemoney",),
        login="/admin",
        password="admin_password",
        private="/dashboard",
        inside="Number of participants",
        open_forms=(("/create", "contact_email"),),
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
        login="/-/login",
        user="email",
        private="/-/admin/user_management",
        inside="cloudlet@example.com",
        open_forms=(("/-/register", "password1"),),
    ),
    "wordpress": Visit(
        programs=("wordpress", "mysql"),
        login="/wp-login.php",
        user="log",
        password="pwd",
        private="/wp-admin/profile.php",
        inside="cloudlet@example.com",
        open_forms=(("/wp-admin/install.php", "admin_password"),),
    ),
}
