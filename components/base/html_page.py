"""Renders cloudlet's HTML pages. Jinja2 escapes every value that is not marked ``safe``."""

from collections.abc import Callable
from functools import cache
from pathlib import Path

lazy import jinja2


def render(template: Path, /, **values: object) -> str:
    """Returns the rendered HTML. A template may include the files of its folder, and base.css."""
    return _compile(template)(values)


@cache
def _compile(template: Path) -> Callable[..., str]:
    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader([template.parent, Path(__file__).parent]),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )
    return environment.get_template(template.name).render
