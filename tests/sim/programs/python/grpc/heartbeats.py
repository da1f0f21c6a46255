"""A leader election with 50 ms heartbeats, in the style of threaded Raft projects."""

import random
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import grpc
from grpc_health.v1 import health_pb2, health_pb2_grpc

RESPONSE = health_pb2.HealthCheckResponse


class Member(health_pb2_grpc.HealthServicer):
    """Uses the health service's messages, so that it needs no generated code of its own."""

    def __init__(self, peers, connect):
        self.peers, self.connect = peers, connect
        self.lock = threading.Lock()
        self.term, self.is_leader, self.heard = 0, False, time.monotonic()

    def Check(self, request, context):
        kind, term = request.service.split()
        with self.lock:
            if int(term) < self.term + (kind == "vote"):
                return RESPONSE(status=RESPONSE.NOT_SERVING)
            self.term, self.is_leader, self.heard = int(term), False, time.monotonic()
        return RESPONSE(status=RESPONSE.SERVING)

    def count_acknowledgements(self, kind):
        request, votes = health_pb2.HealthCheckRequest(service=f"{kind} {self.term}"), []

        def ask(peer):
            try:
                stub = health_pb2_grpc.HealthStub(self.connect(peer))
                votes.append(stub.Check(request, timeout=0.1).status == RESPONSE.SERVING)
            except grpc.RpcError as error:
                print(peer, error.code().name)

        threads = [threading.Thread(target=ask, args=[peer]) for peer in self.peers]
        for thread in threads:
            thread.start()
        for thread in threads:
            thread.join()
        return sum(votes)

    def run(self):
        server = grpc.server(ThreadPoolExecutor(10))
        health_pb2_grpc.add_HealthServicer_to_server(self, server)
        server.add_insecure_port("[::]:50051")
        server.start()
        while True:
            time.sleep(0.05 if self.is_leader else random.uniform(0.15, 0.3))
            if self.is_leader:
                self.count_acknowledgements("heartbeat")
            elif time.monotonic() - self.heard > 0.3:
                term = self.term = self.term + 1
                self.is_leader = self.count_acknowledgements("vote") > 0 and self.term == term


def channel_per_peer(node):
    Member(node.peers, {p: grpc.insecure_channel(f"{p}:50051") for p in node.peers}.get).run()


def channel_per_call(node):
    Member(node.peers, lambda peer: grpc.insecure_channel(f"{peer}:50051")).run()


def scenario(node, **changes):
    faults = [
        {"at": "700ms", "for": "200ms", "crash": "n1"},
        {"at": "1s", "for": "300ms", "partition": [["n1"], ["n2", "n3"]]},
        {"at": "1200ms", "for": "200ms", "crash": "n2"},
    ]
    return {"protocol": node, "nodes": 3, "faults": faults, "duration": "2s"} | changes
