"""`seatgrid dev --secure`, exporting its traces."""

import ssl
from contextlib import ExitStack
from pathlib import Path

from harness import METRICS_VARIABLE, SEATGRID, Buyer, banner, run
from testkit.cluster import Cluster


class DevCluster:
    def __init__(self, stack: ExitStack, directory: Path, collector: str) -> None:
        self.cluster = Cluster(directory, size=3, shards=3, port=7001)
        self.data, self.certs = directory, self.cluster.certs
        env = {
            "OTEL_EXPORTER_OTLP_ENDPOINT": collector,
            "OTEL_BSP_SCHEDULE_DELAY": "100",
            "RUST_LOG": "warn,seatgrid_edge=debug",
            # Gives the sink metrics a series. No server listens at this address.
            "SEATGRID_EDGE__SINKS__BUS__NATS__SERVERS": "nats://127.0.0.1:1",
        }
        stack.callback(self.cluster.close)
        self.cluster.start_dev("--secure", "-ojson", env=env | METRICS_VARIABLE)
        started = banner(self.cluster.dev.log)
        self.nodes, self.shop = started["nodes"], started["shop"]["url"]

    def cli(self, *words: str) -> str:
        return run(SEATGRID, *self.cluster.client_flags(), *words)

    def buyer(self) -> Buyer:
        return Buyer(self.shop, ssl.create_default_context(cafile=self.certs / "ca.crt"))
