"""Read the gRPC examples of docs/books.md."""

from __future__ import annotations

import re

from tests.docs.manual import block_commands

GRPC_EXAMPLE = re.compile(r"python -m splitbrain\.grpc_demo\.examples\.(\w+)")


def grpc_examples() -> dict[str, str]:
    """Return the output that is shown for each gRPC example, by the example's name."""
    return {
        example[1]: command.output
        for command in block_commands("books")
        if (example := GRPC_EXAMPLE.fullmatch(command.text))
    }
