"""Fills the templates of our HTML pages. Jinja2 escapes every value that is not marked ``safe``."""

from pathlib import Path


def render(template: Path, /, **values: object) -> str:
    """The page. A template may include the files beside it."""
    # Here, because most runs write no page and need not wait for this import.
    import jinja2  # noqa: PLC0415

    environment = jinja2.Environment(
        loader=jinja2.FileSystemLoader(template.parent),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )
    return environment.get_template(template.name).render(values)
