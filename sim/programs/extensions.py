"""The simulated libraries that are built on the asyncio host."""

from __future__ import annotations

EXTENSIONS: tuple[tuple[str, str], ...] = (
    ("os", "splitbrain.sim.programs.files.patches"),
    ("os", "splitbrain.sim.programs.aio.socket_descriptors"),
    ("ssl", "splitbrain.sim.programs.aio.tls"),
    (
        "splitbrain.sim.programs.command.python.interpreter",
        "splitbrain.sim.programs.command.python.patches",
    ),
    ("multiprocessing.connection", "splitbrain.sim.programs.aio.multiprocessing_connections"),
    ("werkzeug.serving", "splitbrain.sim.programs.aio.werkzeug_server"),
    ("uvicorn.config", "splitbrain.sim.programs.aio.uvicorn_server"),
    ("hypothesis.internal.scrutineer", "splitbrain.sim.programs.aio.hypothesis_tracer"),
    ("grpc", "splitbrain.sim.programs.rpc.patches"),
)
"""Pairs of a library and the module whose ``patches()`` apply once that library is imported."""
