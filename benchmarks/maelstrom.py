"""The speed of Maelstrom programs in each runtime, with tracing and checks.

The Go rows need ``go`` on the PATH. For the Raft row, set ``MAELSTROM_RAFT`` to a lin-kv program,
such as Maelstrom's ``demo/ruby/raft.rb``.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import time
from collections.abc import Iterator
from importlib.util import find_spec
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from benchmarks import Measurement
from splitbrain.protocols.api import SECOND
from splitbrain.scenarios.loader import from_value
from splitbrain.scenarios.runner import run_scenario
from splitbrain.scenarios.runs.result import RunResult
from splitbrain.sim.programs.maelstrom.runtimes.guest import runtime_used_by_run
from splitbrain.sim.programs.maelstrom.runtimes.selection import choose_runtime
from splitbrain.sim.programs.program import Program
from splitbrain.sim.programs.program_files import trust_all_commands_scope

EXAMPLES = Path(__file__).parents[1] / "examples" / "maelstrom"
RELAY = """
import json, os
init = json.loads(open(0, "rb", 0, closefd=False).readline())
me, nodes = init["body"]["node_id"], init["body"]["node_ids"]
def line(dest, **body):
    return json.dumps({"src": me, "dest": dest, "body": body}).encode() + b"\\n"
token = line(nodes[nodes.index(me) - 1], type="token", value=1)
os.write(1, line(init["src"], type="init_ok", in_reply_to=init["body"]["msg_id"]) + 50 * token)
while data := os.read(0, 1 << 16):
    os.write(1, data.count(b"\\n") * token)
"""


def simulate(**fields: Any) -> RunResult:
    """Run five nodes."""
    common = {"name": "benchmark", "title": "Benchmark", "protocol": "maelstrom", "nodes": 5}
    with trust_all_commands_scope():
        return run_scenario(from_value({**common, "link": {"latency": "200us"}, **fields}), 1)


def speed(name: str, path: Path, workload: str, seconds: int, target: int = 0) -> Measurement:
    """Measure simulated seconds per CPU second of the simulator and the programs together."""
    if not (runtime := choose_runtime(Program((str(path),)))).is_replayable:  # compiles a module
        return Measurement(name, 1, "× real time", note=str(runtime))
    broadcast = workload == "broadcast"
    load = {"clients": 5, "rate": "10/s"} if broadcast else {"clients": 10, "rate": "30/s"}
    began = sum(os.times()[:4])
    result = simulate(
        parameters={"bin": str(path), "topology": "grid" if broadcast else None},
        traffic={"maelstrom": workload, "from": "1s", "until": f"{seconds + 1}s", **load},
        checks=["maelstrom"],
        duration=f"{seconds + (12 if broadcast else 2)}s",
    )
    ratio = result.end_us / SECOND / (sum(os.times()[:4]) - began)
    cluster = result.cluster
    runtime_name = runtime_used_by_run(cluster)
    note = f"{runtime_name}, {cluster.network.sent:,} messages, {result.verdict.verdict}"
    goal, ok = (f"≥ {target}", ratio >= target) if target else ("", None)
    return Measurement(name, ratio, "× real time", target=goal, ok=ok, note=note)


def routing(folder: Path, duration: str) -> Measurement:
    """Measure messages per CPU second of the simulator, while tokens circulate in a ring."""
    (path := folder / "relay.py").write_text(RELAY, encoding="utf-8")
    began = time.process_time()
    result = simulate(parameters={"bin": str(path), "runtime": "real"}, duration=duration)
    rate = result.cluster.delivered_count / (time.process_time() - began)
    return Measurement(
        "routing in real time", rate, "messages/s", target="≥ 30,000", ok=rate >= 3e4
    )


def go_rows(folder: Path) -> Iterator[Measurement]:
    """Build and measure the Go example, natively and as WebAssembly."""
    targets: dict[str, dict[str, str]] = {"native": {}}
    if find_spec("wasmtime"):
        targets["wasm"] = {"GOOS": "wasip1", "GOARCH": "wasm"}
    for name, variables in targets.items():
        path = folder / f"{name}.exe"
        command = ["go", "build", "-o", str(path), str(EXAMPLES / "go" / "broadcast.go")]
        subprocess.run(command, env={**os.environ, "CGO_ENABLED": "0", **variables}, check=True)
        yield speed(f"broadcast, Go, {name}", path, "broadcast", 20, target=20)


def run(smoke: bool) -> list[Measurement]:
    """Measure each runtime with the programs that are available."""
    rows = [speed("broadcast, Python", EXAMPLES / "broadcast.py", "broadcast", 1 if smoke else 20)]
    with TemporaryDirectory() as folder:
        if not smoke and shutil.which("go"):
            rows += go_rows(Path(folder))
        if raft := os.environ.get("MAELSTROM_RAFT"):
            rows.append(speed("Raft", Path(raft), "lin-kv", 20, target=3))
        rows.append(routing(Path(folder), "300ms" if smoke else "3s"))
    return rows
