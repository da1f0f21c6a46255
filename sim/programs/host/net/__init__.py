"""The network stack of a host: TCP, UDP, ports, host names and the socket classes.

`stack` owns an incarnation's sockets and routes its `packets`. `sockets`, `tcp_sockets` and
`udp_sockets` are the program's interface to it.
"""
