"""Registry of the bundled protocols, and lookup of custom ones by ``module:Class``.

protocol: heartbeat
protocol: mypackage.mymodule:MyProcess      # importable from the current directory
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from dataclasses import replace

from splitbrain.scenarios.process.class_loading import Protocol
from splitbrain.scenarios.process.core_protocols import CORE_PROTOCOLS, OTHER_ALIASES
from splitbrain.scenarios.process.plugins import Registry, installed_plugins
from splitbrain.scenarios.process.seeded_bugs import buggy_variant, user_variants
from splitbrain.sim.validation import FieldError


def _load(name: str, path: str) -> Protocol:
    module, _, cls = path.partition(":")
    if not all(part.isidentifier() for part in (*module.split("."), cls)):
        raise FieldError(path, "package.module:Class")
    doc = Protocol(name, path).cls.__doc__ or ""
    return Protocol(name, path, doc.strip().partition("\n")[0])


_BUNDLED: dict[str, Protocol] = {
    protocol.name: protocol
    for protocol in (
        Protocol(
            "heartbeat",
            "splitbrain.protocols.detectors.heartbeat:PushHeartbeat",
            "heartbeat failure detector; runs any number of timeout estimators side by side",
            "Chandra, Toueg, JACM 43(2), 1996; phi accrual: Hayashibara et al., SRDS 2004",
        ),
        Protocol(
            "ping-ack",
            "splitbrain.protocols.detectors.ping_ack:PingAck",
            "ping-ack failure detector; suspects a peer after several unanswered pings in a row",
            "Das, Gupta, Motivala, DSN 2002, §3.1",
        ),
        Protocol(
            "gossip-heartbeat",
            "splitbrain.protocols.detectors.gossip_heartbeat:GossipHeartbeat",
            "failure detection by gossip: members relay each other's heartbeat counters",
            "van Renesse, Minsky, Hayden, Middleware 1998",
        ),
        Protocol(
            "rumor",
            "splitbrain.protocols.dissemination.rumor:RumorMongering",
            "rumor mongering: nodes gossip an update until peers know it (forever if k is null)",
            "Demers et al., PODC 1987, §1.4",
        ),
        Protocol(
            "anti-entropy",
            "splitbrain.protocols.dissemination.anti_entropy:AntiEntropy",
            "anti-entropy: replicas periodically reconcile their data with a random peer",
            "Demers et al., PODC 1987, §1.3",
        ),
        Protocol(
            "raft",
            "splitbrain.protocols.consensus.raft.server:RaftServer",
            "Raft state machine replication, with the dissertation's extensions as options",
            "Ongaro, Ousterhout, USENIX ATC 2014; Ongaro, dissertation, Stanford 2014",
        ),
        Protocol(
            "two-phase-commit",
            "splitbrain.protocols.commit.two_phase:TwoPhaseCommit",
            "atomic commit across shards, with presumed abort, commit or nothing",
            "Mohan, Lindsay, Obermarck, ACM TODS 11(4), 1986",
        ),
        Protocol(
            "three-phase-commit",
            "splitbrain.protocols.commit.three_phase:ThreePhaseCommit",
            "atomic commit that does not block on a coordinator crash; unsafe under partitions",
            "Skeen, SIGMOD 1981",
        ),
        Protocol(
            "paxos-commit",
            "splitbrain.protocols.commit.paxos_commit:PaxosCommit",
            "atomic commit that does not block while a majority of acceptors is up",
            "Gray, Lamport, ACM TODS 31(1), 2006",
        ),
        Protocol(
            "paxos",
            "splitbrain.protocols.consensus.paxos:PaxosServer",
            "single-decree Paxos: the servers agree on one value",
            "Lamport, ACM SIGACT News 32(4), 2001",
        ),
        Protocol(
            "multi-paxos",
            "splitbrain.protocols.consensus.multi_paxos:MultiPaxos",
            "replicated log with one Paxos instance per slot; same client interface as raft",
            "Lamport, ACM SIGACT News 32(4), 2001, section 3",
        ),
        Protocol(
            "pbft",
            "splitbrain.protocols.consensus.pbft.replica:Pbft",
            "state machine replication that tolerates f Byzantine replicas out of 3f + 1",
            "Castro, Liskov, OSDI 1999",
        ),
        Protocol(
            "ben-or",
            "splitbrain.protocols.consensus.ben_or:BenOr",
            "randomized binary consensus, with no leader and no timing assumptions",
            "Ben-Or, PODC 1983, protocol A",
        ),
        Protocol(
            "bully",
            "splitbrain.protocols.election.bully:Bully",
            "leader election: the live node with the highest id wins",
            "Garcia-Molina, IEEE Trans. Computers C-31(1), 1982",
        ),
        Protocol(
            "chang-roberts",
            "splitbrain.protocols.election.ring:ChangRoberts",
            "leader election on a ring: only the highest id travels all the way round",
            "Chang, Roberts, CACM 22(5), 1979",
        ),
        Protocol(
            "omega",
            "splitbrain.protocols.election.omega:Omega",
            "eventual leader election (Ω) on top of any heartbeat failure detector",
            "Chandra, Hadzilacos, Toueg, JACM 43(4), 1996",
        ),
        Protocol(
            "swim",
            "splitbrain.protocols.membership.swim:Swim",
            "group membership: each member probes one peer per period and piggybacks updates",
            "Das, Gupta, Motivala, DSN 2002",
        ),
        Protocol(
            "lifeguard",
            "splitbrain.protocols.membership.lifeguard:Lifeguard",
            "SWIM with local health awareness, which reduces false positives",
            "Dadgar, Phillips, Currey, DSN Workshops 2018",
        ),
        Protocol(
            "view-service",
            "splitbrain.protocols.primary_backup.view_service:ViewService",
            "view service that assigns the primary and backup roles for primary-backup",
            "MIT 6.824, Spring 2013, Lab 2, Part A",
        ),
        Protocol(
            "primary-backup",
            "splitbrain.protocols.primary_backup.server:PrimaryBackup",
            "primary-backup replication; needs a view-service node",
            "MIT 6.824, Spring 2013, Lab 2, Part B",
        ),
        Protocol(
            "flooding",
            "splitbrain.protocols.broadcast.flooding:Flooding",
            "broadcast by relaying to all neighbours; assumes reliable links",
            "Hadzilacos, Toueg, Cornell TR 94-1425, 1994",
        ),
        Protocol(
            "fifo-broadcast",
            "splitbrain.protocols.broadcast.fifo:FifoBroadcast",
            "reliable broadcast that delivers each sender's messages in the order sent",
            "Hadzilacos, Toueg, Cornell TR 94-1425, 1994",
        ),
        Protocol(
            "causal-broadcast",
            "splitbrain.protocols.broadcast.causal:CausalBroadcast",
            "reliable broadcast that delivers messages in causal order",
            "Birman, Schiper, Stephenson, ACM TOCS 9(3), 1991",
        ),
        Protocol(
            "total-order-broadcast",
            "splitbrain.protocols.broadcast.sequencer:SequencedBroadcast",
            "reliable broadcast in a total order assigned by a sequencer",
            "Kaashoek, Tanenbaum, Flynn Hummel, Bal, ACM SIGOPS OSR 23(4), 1989",
        ),
        Protocol(
            "crdt",
            "splitbrain.protocols.replication.convergent:Convergent",
            "state-based CRDTs: counters, sets and registers that converge eventually",
            "Shapiro, Preguiça, Baquero, Zawirski, SSS 2011",
        ),
        Protocol(
            "chain-master",
            "splitbrain.protocols.chain.master:Master",
            "master that detects failures and reconfigures the chain for chain-replication",
            "van Renesse, Schneider, OSDI 2004, section 3",
        ),
        Protocol(
            "chain-replication",
            "splitbrain.protocols.chain.server:ChainServer",
            "writes enter at the head of a chain, reads at its tail; needs a chain-master node",
            "van Renesse, Schneider, OSDI 2004",
        ),
        Protocol(
            "web-server",
            "splitbrain.protocols.replication.web_caches:WebServer",
            "routes page requests to caches by consistent hashing or modulo hashing",
            "Karger et al., STOC 1997, section 4",
        ),
        Protocol(
            "web-cache",
            "splitbrain.protocols.replication.web_caches:WebCache",
            "caches pages for web-server and fetches misses from web-database",
            "Karger et al., STOC 1997, section 4",
        ),
        Protocol(
            "web-database",
            "splitbrain.protocols.replication.web_caches:Database",
            "slow backing store that holds all pages for web-cache",
            "Karger et al., STOC 1997, section 4",
        ),
        Protocol(
            "clocks",
            "splitbrain.protocols.ordering.clocks:Clocked",
            "timestamps every event with a Lamport, a vector and a hybrid logical clock",
            "Lamport, CACM 21(7), 1978; Mattern 1989; Kulkarni et al., OPODIS 2014",
        ),
        Protocol(
            "ring-all-reduce",
            "splitbrain.protocols.training.all_reduce:RingAllReduce",
            "ranks sum their gradients around a ring; one dead rank hangs the rest",
            "Patarasuk, Yuan, JPDC 69(2), 2009",
        ),
        Protocol(
            "training-worker",
            "splitbrain.protocols.training.job:TrainingWorker",
            "a rank with checkpoints and heartbeats; needs a node kind named scheduler",
            "Wan et al., SOSP 2025",
        ),
        Protocol(
            "training-scheduler",
            "splitbrain.protocols.training.job:TrainingScheduler",
            "detects a hung training job and restarts it with warm standbys",
            "Wan et al., SOSP 2025",
        ),
        Protocol(
            "training-cluster",
            "splitbrain.protocols.training.cluster:TrainingCluster",
            "coarse model of a training job on thousands of GPUs, in one node",
            "Daly, FGCS 22(3), 2006; Kokolis et al., HPCA 2025",
        ),
        Protocol(
            "ricart-agrawala",
            "splitbrain.protocols.ordering.ricart_agrawala:RicartAgrawala",
            "mutual exclusion: a node enters once all others have granted its request",
            "Ricart, Agrawala, CACM 24(1), 1981",
        ),
        Protocol(
            "chandy-lamport",
            "splitbrain.protocols.ordering.chandy_lamport:Bank",
            "consistent snapshots of a bank during ongoing transfers; needs FIFO links",
            "Chandy, Lamport, ACM TOCS 3(1), 1985",
        ),
        Protocol(
            "crdt-operations",
            "splitbrain.protocols.replication.commutative:Commutative",
            "operation-based CRDTs over causal broadcast: a counter and a shared text",
            "Shapiro, Preguiça, Baquero, Zawirski, SSS 2011; Roh, Jeon, Kim, Lee, JPDC 71(3), 2011",
        ),
        Protocol(
            "abd",
            "splitbrain.protocols.replication.abd:AbdServer",
            "linearizable register built on majority quorums, without consensus",
            "Attiya, Bar-Noy, Dolev, JACM 42(1), 1995; Lynch, Shvartsman, FTCS 1997",
        ),
        Protocol(
            "dynamo",
            "splitbrain.protocols.replication.dynamo:Dynamo",
            "leaderless key-value store: quorums, hinted handoff, siblings and Merkle trees",
            "DeCandia et al., SOSP 2007",
        ),
        Protocol(
            "local-reads",
            "splitbrain.protocols.replication.local_reads:LocalReads",
            "replicas that serve reads locally, with a choice of four write orderings",
            "Attiya, Welch, ACM TOCS 12(2), 1994; Ahamad et al., Distributed Computing 9, 1995",
        ),
        Protocol(
            "command",
            "splitbrain.scenarios.process.command_program:Command",
            "your program or a real server, started by a command line such as python server.py",
        ),
        Protocol(
            "client",
            "splitbrain.scenarios.process.client_program:Client",
            "a client of your service: a script with functions such as connect, put and get",
        ),
        Protocol(
            "maelstrom",
            "splitbrain.sim.programs.maelstrom.node:MaelstromNode",
            "your program, in any language, exchanging Maelstrom's JSON lines",
            "Kingsbury, Maelstrom, 2021",
        ),
        Protocol(
            "single-copy",
            "splitbrain.protocols.replication.single_copy:SingleCopy",
            "unreplicated register: each server keeps its own independent copy",
            "Herlihy, Wing, ACM TOPLAS 12(3), 1990",
        ),
    )
}
BUNDLED_NAMES = {protocol.path: name for name, protocol in _BUNDLED.items()}
"""The name of each bundled protocol, by its ``module:Class``."""
_ALIASES = {
    name: replace(_BUNDLED[core.registered], name=name, defaults=core.defaults)
    for core in CORE_PROTOCOLS
    for name in core.names
    if name not in _BUNDLED
} | {alias: replace(_BUNDLED[name], name=alias) for alias, name in OTHER_ALIASES.items()}
EXPECTED = (
    f"{', '.join(core.name for core in CORE_PROTOCOLS)}, another protocol of "
    "`splitbrain list --all`, or package.module:Class"
)
"""The valid values of ``protocol``, for error messages."""


class _Protocols(Registry[Protocol]):
    def unknown(self, name: object, known: Iterable[str], what: str) -> FieldError:
        """Build a short error that suggests the closest names, because there are too many."""
        names = list(known)
        error = super().unknown(name, names, what)
        close = _closest(str(name), names)
        is_misplaced_plugin = any(plugin.name == name for plugin in installed_plugins())
        suggestion = f"did you mean {' or '.join(map(repr, close))}?" if close else error.hint
        return FieldError(name, EXPECTED, hint=error.hint if is_misplaced_plugin else suggestion)


def _closest(given: str, names: list[str]) -> list[str]:
    """Return up to three names: those that contain the given words, or else similar ones."""
    from difflib import get_close_matches

    text = "-".join(re.findall("[a-z0-9]+", given.lower()))
    if text in names:
        return [text]
    # With hyphens at both ends, only whole words match.
    related = [name for name in names if f"-{text}-" in f"-{name}-" or f"-{name}-" in f"-{text}-"]
    return related[:3] or get_close_matches(text, names, n=3, cutoff=0.7)


PROTOCOLS: Registry[Protocol] = _Protocols(
    "protocols", "a protocol (or package.module:Class)", _load, _BUNDLED, _ALIASES
)
"""The bundled protocols by their names in scenario files."""


def resolve(protocol: object, mistake: str | None = None) -> Protocol:
    """Look up a protocol by its bundled or installed name, or as ``package.module:Class``.

    Args:
        protocol: The name or import path. The current directory is searched too.
        mistake: If given, return the variant of the protocol that has this seeded bug.

    Raises:
        FieldError: If the name is unknown, the import fails, or the class is not a process.
    """
    if not isinstance(protocol, str):
        raise FieldError(protocol, EXPECTED)
    correct = PROTOCOLS.find(protocol)
    if mistake is None:
        return correct
    variant = user_variants(mistake, [correct]).get(protocol) or buggy_variant(mistake, protocol)
    return replace(variant, defaults=correct.defaults)
