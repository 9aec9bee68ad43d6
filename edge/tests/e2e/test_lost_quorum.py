"""The edge's readiness while the cluster has no quorum."""

import signal
from contextlib import closing
from functools import partial

from harness.client import refused
from harness.processes import NODE_BINARY
from harness.three_nodes import ThreeNodes
from harness.waiting import until


def test_an_edge_is_unready_while_two_of_three_nodes_are_frozen(new_shop, tmp_path):
    with closing(ThreeNodes(tmp_path)) as cluster:
        for number in cluster.nodes:
            cluster.run_node(number, NODE_BINARY)
        cluster.await_ready()
        ready = partial(new_shop(cluster=cluster).public.get, "/readyz")
        until(lambda: ready().is_success)
        for number in (2, 3):
            cluster.nodes[number].process.send_signal(signal.SIGSTOP)
        response = until(ready, lambda it: not it.is_success)
        assert "cluster" in refused(response, 503, "UNAVAILABLE")["checks"]
        cluster.nodes[2].process.send_signal(signal.SIGCONT)
        until(lambda: ready().is_success)
