"""Raft with a cache of read results."""

import splitbrain as sb
from splitbrain.protocols.consensus.raft.server import RaftServer, Role


@sb.process(clock=True)
class ReadCache(RaftServer):
    """Caches the results of reads by key. A read still waits for its round of heartbeats."""

    cache_size: int = 16
    cache: sb.Map[str, object] = sb.volatile(sb.Map())
    cache_hits: int = sb.volatile(0)

    def answer_read(self, ctx, request):
        key = request.command.key
        if key in self.cache:
            self.cache_hits += 1
        else:
            _, value = self.machine.apply(request.command, self.last_entry_time_us)
            self.remember(key, value)
        self.respond(ctx, request, sb.ok(self.cache[key]))

    def remember(self, key, value):
        if len(self.cache) >= self.cache_size:
            self.cache = self.cache.delete(min(self.cache))
        self.cache = self.cache.set(key, value)

    def invalidate(self, key):
        if key in self.cache:
            self.cache = self.cache.delete(key)

    def apply_request(self, ctx, entry, request):
        is_write = not self.machine.read_only(request.command)
        if is_write and self.role is Role.LEADER:
            self.invalidate(request.command.key)
        super().apply_request(ctx, entry, request)

    def install_snapshot(self, ctx, m):
        self.cache = sb.Map()
        super().install_snapshot(ctx, m)
