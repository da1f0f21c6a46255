"""Notes which files a program asks ``logging`` to write, although its records go to the trace.

A program that recovers from such a file finds it empty or missing, which is our doing and no bug of
its own. The writes are not made real, because every debugging log would then meet the disk faults.
"""

from __future__ import annotations

import ast
import configparser
import logging
import logging.config
import logging.handlers
import os
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

from splitbrain.sim.programs.host.host import Host
from splitbrain.sim.programs.host.patching import Patch
from splitbrain.sim.programs.python.files.paths import format_path_for_trace


def note_log_file(host: Host, target: object) -> None:
    """Take a path, an open file or a handler. Anything that names no file is ignored."""
    if isinstance(target, logging.FileHandler):
        target = target.baseFilename
    elif isinstance(target, logging.StreamHandler):
        target = target.stream
    if not isinstance(target, str | os.PathLike):
        target = getattr(target, "name", None)
    if not (isinstance(target, str | os.PathLike) and host.alive):
        return
    name = os.fsdecode(target)
    if name != os.devnull and not name.startswith("<"):  # as in <stderr>
        with suppress(OSError, ValueError):  # then the program cannot read it either
            host.machine.incomplete_logs.add(format_path_for_trace(host, name))


def patches() -> Iterator[Patch]:
    """Yield patches that ignore a configuration of ``logging``, except to note its files."""
    yield Patch(logging.Logger, "addHandler", lambda host, logger, hdlr: note_log_file(host, hdlr))
    yield Patch(logging, "basicConfig", _read_basic_config)
    yield Patch(logging.config, "dictConfig", _read_dict_config)
    yield Patch(logging.config, "fileConfig", _read_file_config)
    yield from (_FILE_HANDLER, _TIMED_HANDLER)


def _read_basic_config(host: Host, /, **options: Any) -> None:
    for target in (
        options.get("filename"),
        options.get("stream"),
        *(options.get("handlers") or ()),
    ):
        note_log_file(host, target)


def _read_dict_config(host: Host, config: Any) -> None:
    handlers = config.get("handlers") if isinstance(config, Mapping) else None
    for handler in handlers.values() if isinstance(handlers, Mapping) else ():
        if isinstance(handler, Mapping):
            note_log_file(host, handler.get("filename"))


def _read_file_config(
    host: Host, fname: Any, defaults: Any = None, *args: object, **kwargs: object
) -> None:
    with suppress(configparser.Error, OSError, ValueError):
        parser = fname
        if not isinstance(parser, configparser.RawConfigParser):
            parser = configparser.ConfigParser(defaults)
            if hasattr(fname, "readline"):
                parser.read_file(fname)
            else:
                parser.read(fname)
        for section in parser.values():
            if section.name.startswith("handler_"):
                with suppress(SyntaxError, TypeError, ValueError, LookupError):  # not a literal
                    note_log_file(host, ast.literal_eval(section.get("args", "()"))[0])


def _create_file_handler(host: Host, handler: Any, /, *args: Any, **kwargs: Any) -> None:
    """Note the file at once, because the handler may go to a ``QueueListener`` and no logger."""
    _FILE_HANDLER.original_function(handler, *args, **kwargs)
    note_log_file(host, handler)


def _create_timed_handler(host: Host, /, *args: Any, **kwargs: Any) -> None:
    """Keep the handler's own look at its file's age from counting as a read by the program."""
    details = host.machine.details
    earlier_read = details.dropped_log_read
    _TIMED_HANDLER.original_function(*args, **kwargs)
    details.dropped_log_read = earlier_read


_FILE_HANDLER = Patch(logging.FileHandler, "__init__", _create_file_handler)
_TIMED_HANDLER = Patch(logging.handlers.TimedRotatingFileHandler, "__init__", _create_timed_handler)
