"""Splits ``command`` and ``entrypoint`` into words as Compose's parser, go-shellwords, does."""

import re

from components.compose.node import YamlNode

from .nodes import Keys, node_like

_PIECE = re.compile(
    r"""'(?P<plain>[^']*)' | "(?P<quoted>(?:[^"\\]|\\.)*+)" | (?P<escaped>\\.)
        | (?P<bare>`[^`]*` | \$\([^)]*\) | [^ \t\r\n'"`\\;&|<>])""",
    re.DOTALL | re.VERBOSE,
)
_ESCAPE = re.compile(r"\\(.)", re.DOTALL)


def split_commands(service: Keys) -> None:
    """Converts a service's ``command`` and ``entrypoint`` from strings to lists of words."""
    for key in ("command", "entrypoint"):
        node = service.get(key)
        if node is None or not node.is_text:
            continue
        words = _words(node)
        service[key] = node_like(node, [node_like(node, word) for word in words])


def _words(node: YamlNode) -> list[str]:
    line, position = node.text(), 0
    words: list[str] = []
    while position < len(line):
        pieces: list[str] = []
        while piece := _PIECE.match(line, position):
            pieces.append(_unescaped(piece))
            position = piece.end()
        end = line[position : position + 1].strip()
        if pieces and not (end == ">" and pieces[0].isdigit()):
            words.append("".join(pieces))
        if end in (";", "&", "|", "<", ">"):
            node.warn(
                "no shell reads this line, so it ends at the first of ; & | < >, as with docker "
                "compose; write sh -c '…' to run all of it"
            )
            break
        if end:
            node.problem("has a quote or backslash left open; close it, or write a list of words")
            break
        position += 1
    return words


def _unescaped(piece: re.Match[str]) -> str:
    if escaped := piece["quoted"] or piece["escaped"]:
        return _ESCAPE.sub(lambda escape: {"n": "\n", "t": "\t"}.get(escape[1], escape[1]), escaped)
    return piece["plain"] or piece["bare"] or ""
