"""Runs a wasip1 module in wasmtime. It has a thread of its own so that it can be suspended."""

from __future__ import annotations

import atexit
import os
import threading
import time
from collections.abc import Callable
from contextlib import suppress
from functools import cache
from queue import Empty, SimpleQueue
from typing import TYPE_CHECKING, Any, NamedTuple

from splitbrain._runtime.extras import how_to_install
from splitbrain._runtime.watchdog import untimed
from splitbrain.sim.programs.lifecycle import CannotRun
from splitbrain.sim.programs.maelstrom.runtimes.wasm.wasi import Wasi
from splitbrain.sim.programs.program import Instance, Misbehaviour, Program, Unsupported

if TYPE_CHECKING:
    import wasmtime

_WASI = "wasi_snapshot_preview1"
_BUILD = "build with GOOS=wasip1 GOARCH=wasm, or for Rust's target wasm32-wasip1"
_current = threading.local()  # the `wasi` of the instance that runs on this thread


class CompiledModule(NamedTuple):
    """A module, with a linker that resolves its imports."""

    engine: wasmtime.Engine
    module: wasmtime.Module
    linker: wasmtime.Linker


class _Killed(Exception):
    """Unwinds a suspended instance."""


@untimed
def load_module(path: str) -> CompiledModule:
    """Compile a file, or raise CannotRun. This takes seconds, so results are cached on disk too."""
    status = os.stat(path)
    return _compile(os.path.abspath(path), (status.st_mtime_ns, status.st_size))


@cache
def _compile(path: str, version: object) -> CompiledModule:
    """Compile and link a file. ``version`` only serves as part of the cache's key."""
    try:
        import wasmtime
    except ImportError:
        raise CannotRun(f"{path} needs wasmtime; {how_to_install('wasm')}") from None
    except OSError as error:
        raise CannotRun(f"wasmtime does not load ({error}); use a native executable") from None
    config = wasmtime.Config()
    config.epoch_interruption = True  # lets `close` stop a module that spins
    config.cranelift_nan_canonicalization = True  # the same NaN bits on every CPU
    config.memory_may_move = False  # `_memory_view` keeps a view of the memory
    config.parallel_compilation = False  # its thread pool would not survive a fork
    with suppress(wasmtime.WasmtimeError):  # without a writable cache directory
        config.cache = True
    engine = wasmtime.Engine(config)
    try:
        module = wasmtime.Module.from_file(engine, path)
    except (wasmtime.WasmtimeError, OSError) as error:
        cause = str(error).partition("\n")[0]
        raise CannotRun(f"{path} is not a WebAssembly module ({cause}); {_BUILD}") from None
    linker = wasmtime.Linker(engine)
    for resource in (engine, module, linker):
        atexit.register(resource.close)  # their finalizers fail late in the interpreter's shutdown
    linker.allow_shadowing = True  # Go imports some functions twice
    for wanted in module.imports:
        name, kind = wanted.name or "", wanted.type
        if wanted.module != _WASI or not isinstance(kind, wasmtime.FuncType):
            raise CannotRun(f"{path} imports {wanted.module}.{name}, which is not WASI; {_BUILD}")
        linker.define_func(_WASI, name, kind, _make_wasi_host_function(name))
    if not {"_start", "memory"} <= {one.name for one in module.exports}:
        raise CannotRun(f"{path} does not export _start and memory; {_BUILD}")
    return CompiledModule(engine, module, linker)


def _make_wasi_host_function(name: str) -> Callable[..., int]:
    method = None if name.startswith("_") else vars(Wasi).get(name)

    def call_wasi_method(*arguments: int) -> int:
        if method is None:
            raise Unsupported(f"calls the WASI function {name}, which is not simulated")
        return method(_current.wasi, *arguments) or 0  # None means success, which is errno 0

    return call_wasi_method


class WasmInstance(Instance):
    """A module in virtual time. Its thread and the simulator never run at the same time."""

    def __init__(self, program: Program, seed: int) -> None:
        super().__init__(program)
        self._compiled = load_module(program.argv[0])
        self._wasi = Wasi(self, seed, self._memory_view, self._suspend)
        self._thread = threading.Thread(target=self._run_module, name="wasm", daemon=True)
        self._resumes: SimpleQueue[bool] = SimpleQueue()  # False: end the instance
        # The thread's answer to each resumption: its next deadline, if any, or why it has ended.
        self._results: SimpleQueue[int | Exception | None] = SimpleQueue()
        self._bytes = memoryview(b"")  # the module's memory
        self._executing = False
        self._cpu_s = 0.0

    def start(self) -> None:
        self._thread.start()

    def run_until_blocked(self, now_ns: int, wall_offset_ns: int) -> int | None:
        self._wasi.now_ns = max(self._wasi.now_ns, now_ns)
        self._wasi.wall_offset_ns = wall_offset_ns
        began_s = time.process_time()
        self._resumes.put(True)
        while time.process_time() - began_s <= self.program.spin_s:
            try:
                result = self._results.get(timeout=0.05)
            except Empty:
                continue
            self._cpu_s += time.process_time() - began_s
            if isinstance(result, Exception):
                raise result
            return result
        self.close()
        raise Misbehaviour.from_busy_loop(self.program.spin_s)

    def cpu_time_s(self) -> float:
        return self._cpu_s

    def close(self) -> None:
        self._resumes.put(False)
        while self._thread.is_alive():
            if self._executing:
                self._compiled.engine.increment_epoch()  # traps at the next loop or call
            self._thread.join(0.05)

    # -- on the instance's thread ---------------------------------------------------------

    def _run_module(self) -> None:
        import wasmtime

        _current.wasi = self._wasi
        engine, module, linker = self._compiled
        self._store = store = wasmtime.Store(engine)
        end: Exception = Misbehaviour.from_exit_code(0)
        try:
            self._await_resume()
            exports: Any = linker.instantiate(store, module).exports(store)
            self._memory = exports["memory"]
            exports["_start"](store)
        except (wasmtime.Trap, wasmtime.WasmtimeError) as trap:
            end = Misbehaviour("exit", f"crashed: {str(trap).strip().splitlines()[-1].strip()}")
        except Exception as error:
            end = error.with_traceback(None)  # its frames hold views of memory that is now freed
        self._executing = False
        self._bytes = memoryview(b"")
        store.close()
        self._results.put(end)

    def _suspend(self, deadline_ns: int | None) -> None:
        self._executing = False
        self._results.put(deadline_ns)
        self._await_resume()

    def _await_resume(self) -> None:
        if not self._resumes.get():
            raise _Killed
        self._executing = True
        self._store.set_epoch_deadline(1)

    def _memory_view(self, address: int, size: int) -> memoryview:
        address &= 0xFFFFFFFF  # i32 arguments arrive signed
        end = address + (size & 0xFFFFFFFF)
        if end > len(self._bytes):  # the memory may have grown
            self._bytes = memoryview(self._memory.get_buffer_ptr(self._store)).cast("B")
            if end > len(self._bytes):
                raise Misbehaviour("exit", "crashed: it passed an out-of-bounds pointer to WASI")
        return self._bytes[address:end]
