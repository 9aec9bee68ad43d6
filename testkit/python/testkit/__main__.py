"""For shell scripts: `python3 -m testkit DIRECTORY [FLAG…]` runs `seatgrid dev` on free ports.

Prints the addresses of its three nodes when they are ready, and stops them on SIGTERM.
"""

import signal
import sys
from contextlib import closing
from pathlib import Path

from testkit.cluster import Cluster

signal.signal(signal.SIGTERM, lambda *_: sys.exit())
with closing(Cluster(Path(sys.argv[1]).absolute(), size=3, shards=3)) as cluster:
    cluster.start_dev(*sys.argv[2:])
    print(*map(cluster.address, cluster.nodes), flush=True)
    signal.pause()
