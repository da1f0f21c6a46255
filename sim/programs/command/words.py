"""Splits a command into words as a POSIX shell would, and rejects what only a shell can do."""

from __future__ import annotations

import re
import shlex

# An escaped character or a quoted string, in which shell syntax has no meaning.
_QUOTED = re.compile(r"""\\.|'[^']*'|"(?:\\.|[^"\\])*\"""", re.DOTALL)
_ONE_COMMAND = "a node runs one command; give another program its own node kind"
_ADVICE = (
    (r"^\s*cd\s", "set the parameter `directory`"),
    (r"^\s*(?:env\s+|export\s+)?\w+=", "set variables in the parameter `env`"),
    (r"\$[\w{(]|`", "write the value or a placeholder; the parameter `env` sets variables"),
    (r"&&|\|\||;", f"{_ONE_COMMAND}, or quote the word"),
    (r"\|", "output goes to the trace, and the parameter `stdin` gives the input"),
    (r"<", "give the input in the parameter `stdin`"),
    (r">", "output goes to the trace, so remove the redirection"),
    (r"&", "all nodes run at the same time, so remove it"),
)


def split_command(text: str) -> tuple[str, ...]:
    """Return the words of a command; raise ValueError for shell syntax or an unclosed quote."""
    text = text.replace("\\\n", "")
    words = shlex.split(text)
    unquoted = _QUOTED.sub("?", text)
    for pattern, advice in _ADVICE:
        if found := re.search(pattern, unquoted):
            raise ValueError(f"`{found[0].strip()}` needs a shell, and there is none: {advice}")
    return tuple(words)
