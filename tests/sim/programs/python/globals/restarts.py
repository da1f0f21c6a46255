"""Run a program across a restart of its node."""

import splitbrain as sb
from tests.sim.programs.host.harness import cluster_of


def apps_after_restart(main, **parameters):
    with cluster_of(n1=main, n2=main, **parameters) as cluster:
        cluster.run_until(sb.SECOND)
        cluster.crash("n1")
        cluster.recover("n1")
        cluster.run_until(2 * sb.SECOND)
        return [node.process.app for node in cluster.nodes.values()]
