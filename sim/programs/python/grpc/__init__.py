"""``grpc.aio`` and synchronous gRPC on asyncio transports.

Only grpcio's C core is replaced, because it has threads, sockets and clocks of its own. The Python
layer above it (stubs, call objects, client interceptors, errors) is the real one.
"""
