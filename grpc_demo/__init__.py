"""The gRPC runtime: runs process classes on a real network, with durable state on disk.

node, config, parameters         the node executable and its settings
host, timers, clock              event loop, timers and local clock of a process
recording                        step recordings for replay
local, persistent_cluster/       temporary and persistent clusters on this machine
client, clients/                 key-value clients
channels, credentials            connections and authentication; see also certificates
codec/, messages/                serialization and protobuf conversion
disk/, wire/                     write-ahead log and peer transport, with fault injection
services/, interceptors/         gRPC services and server interceptors
protos/, generate                protobuf definitions and code generation
examples/                        runnable examples of gRPC features

Stable: the gRPC services, the wire and disk formats, and the names that the manual or an earlier
manual documents, such as `Node`, `Host`, `Codec`, `Store`, `Peers`, `WireRule`, `Gateway`,
`Authority`, `KvClient`, `SessionStream`, `ReadClient` and `LocalCluster`. The rest is internal.
"""

import sys

if sys.argv[:1] == ["-m"] and any(word.startswith(f"{__name__}.") for word in sys.orig_argv):
    # Python is about to run one of the modules below, which import gRPC before their main().
    from splitbrain._runtime.extras import report_missing_grpc

    sys.excepthook = report_missing_grpc

if __name__ == "grpc_demo":  # imported under its 0.1 name from the root of a checkout
    __path__[:] = [f"{__path__[0]}/../src/splitbrain/_old_names/grpc_demo"]
