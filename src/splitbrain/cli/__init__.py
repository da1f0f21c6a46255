"""The ``splitbrain`` command line, one module per command.

Commands parse options and print; logic shared with the Python API is in `splitbrain._api`.
Results go to stdout, progress and notes to stderr. Exit codes: 0 all checks hold, 1 violation,
2 invalid usage or input, 3 internal error, 4 inconclusive, 130 interrupted.

Stable: the commands, options, exit codes and JSON keys, but none of the modules.
"""

from __future__ import annotations

try:
    from splitbrain.cli.command_group import main
except KeyboardInterrupt:
    from splitbrain.cli.keyboard_interrupt import interrupted

    raise SystemExit(interrupted()) from None

__all__ = ["main"]
