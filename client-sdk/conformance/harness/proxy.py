"""TCP proxies before the nodes, and their faults."""

import asyncio
import itertools
import threading
from collections import Counter
from collections.abc import Callable, Coroutine, Mapping
from functools import partial
from typing import Any

from harness import http2, sockets
from harness.acceptor import Acceptor
from harness.link import CLIENT, Chunk, Direction, Link, Route, Rule
from testkit.ports import free_port

#: A kind of port and its node. The balancer has no node.
Listener = tuple[str, int | None]
ENTRY: Listener = ("entry", None)


class Proxies:
    """A proxy for each given port of the nodes, and a balancer before their client ports.

    Nodes forward calls through the same proxies. A fault spares those connections, unless it says
    otherwise. A fault that takes `nodes` applies to all nodes by default.
    """

    def __init__(self, targets: Mapping[Listener, int], pids: Callable[[], dict[int, int]]) -> None:
        self._targets, self._pids = targets, pids
        self._nodes = tuple(node for kind, node in targets if kind == "client")
        self._ports = {listener: free_port() for listener in (*targets, ENTRY)}
        self._acceptors: dict[Listener, Acceptor] = {}
        #: The open connections, and the tasks that copy their bytes.
        self._open: dict[Link, asyncio.Task[None]] = {}
        #: The clients' connections since `forget`, including the closed ones.
        self._recorded: list[Link] = []
        self._rules: list[Rule] = []
        self._rejected: set[int] = set()
        #: For a kind of port, the port of another cluster to which it leads clients.
        self._misrouted: dict[str, int] = {}
        self.balance()
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        self.resume()

    def address(self, kind: str, node: int | None = None) -> str:
        return f"127.0.0.1:{self._ports[kind, node]}"

    def balance(self, *nodes: int) -> str:
        """Returns the URL of the balancer, which gives new connections to `nodes` in turn.

        With one node, it is a mapped port.
        """
        self._turns = {"clients": itertools.cycle(nodes or self._nodes)}
        # A node's connection must not take the turn that a scenario means for a client.
        self._turns["nodes"] = itertools.cycle(self._nodes)
        return f"http://{self.address(*ENTRY)}"

    def keep_back(self, matches: Callable[[Chunk], bool], delay_s: float | None = None) -> Rule:
        """Adds a rule, which sees the chunks of all connections. `release` or `resume` ends it."""
        rule = Rule(matches, delay_s)
        self.call(self._rules.append, rule)
        return rule

    def release(self, rule: Rule) -> None:
        self.call(self.end, rule)

    def call(self, function: Callable[..., object], *args: object) -> None:
        """Runs a function on the thread of the connections."""

        async def call() -> None:
            function(*args)

        self._run(call())

    def end(self, rule: Rule) -> None:
        """Like `release`, but within `call`."""
        if rule in self._rules:
            self._rules.remove(rule)
        rule.ended.set()

    def pause(self, direction: Direction) -> None:
        """Keeps "requests" or "replies" back."""
        self.keep_back(lambda it: it.route.source == CLIENT and it.direction == direction)

    def delay(self, seconds: float) -> None:
        """Delivers each reply that much later."""
        self.keep_back(lambda it: it.route.source == CLIENT and it.direction == "replies", seconds)

    def blackhole(self, *nodes: int) -> None:
        """Lets nothing pass at the nodes' advertised addresses. Connecting still succeeds."""
        self.keep_back(lambda it: self._is_direct(it.route, nodes))

    def reject(self, *nodes: int) -> None:
        """Closes the connections to the nodes' advertised addresses, and each new one at once."""
        self.call(self._rejected.update, nodes or self._nodes)
        self._each_link(Link.abort, lambda it: self._is_direct(it.route, nodes))

    def refuse(self, *nodes: int) -> None:
        """Closes the connections to the nodes' advertised addresses, and stops listening there.

        Nodes keep the connections that they have, but cannot open new ones either.
        """
        for node in nodes or self._nodes:
            self._run(self._acceptors.pop(("client", node)).close())
        self._each_link(Link.abort, lambda it: self._is_direct(it.route, nodes))

    def drop(self) -> None:
        """Silences the open connections for good, except for pings. New connections work."""
        self._each_link(Link.drop, lambda it: it.route.source == CLIENT)

    def drop_forwarding(self, node: int) -> None:
        """Does the same to the connections on which `node` forwards calls."""
        self._each_link(Link.drop, lambda it: it.route.source == node and it.route.port != "peer")

    def misroute(self, kind: str, port: int) -> None:
        """Leads clients to `port` from the advertised addresses ("client") or from "entry"."""
        self.call(self._misrouted.__setitem__, kind, port)
        self._each_link(Link.abort, lambda it: it.route.source == CLIENT and it.route.port == kind)

    def isolate(self, node: int) -> Rule:
        """Lets nothing pass between `node` and the other nodes."""
        assert ("peer", node) in self._targets, "the cluster's peer ports have no proxies"
        return self.keep_back(
            lambda it: it.route.source != CLIENT and node in (it.route.source, it.route.target)
        )

    def resume(self) -> None:
        """Ends all faults, delivers what was kept back, and closes the dropped connections."""
        self._each_link(Link.abort, lambda it: it.is_dropped)
        self._run(self._resume())

    def cut(self) -> None:
        """Closes all connections, which loses what was kept back, and ends all faults."""
        self._each_link(Link.abort, lambda it: it.route.source == CLIENT)
        self.resume()

    def close(self) -> None:
        self.resume()
        for acceptor in self._acceptors.values():
            self._run(acceptor.close())
        self._each_link(Link.abort, lambda _: True)

    def forget(self) -> None:
        self._recorded.clear()

    def received(self, data: bytes) -> Counter[int]:
        """How often clients have sent `data` towards each node."""
        counts: Counter[int] = Counter()
        for link in list(self._recorded):
            counts[link.route.target] += link.sent.count(data)
        return +counts

    def nodes_that_received(self, data: bytes) -> set[int]:
        return set(self.received(data))

    def connections_with(self, data: bytes) -> int:
        """The number of open connections on which a client has sent `data`."""
        return sum(link in self._open and data in link.sent for link in list(self._recorded))

    def streams(self) -> list[bytes]:
        """The request body of each HTTP/2 stream that clients have opened."""
        return [body for it in list(self._recorded) for body in http2.streams(bytes(it.sent))]

    def _is_direct(self, route: Route, nodes: tuple[int, ...]) -> bool:
        is_advertised = route.source == CLIENT and route.port == "client"
        return is_advertised and route.target in (nodes or self._nodes)

    def _run(self, coroutine: Coroutine[Any, Any, None]) -> None:
        asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    def _each_link(self, action: Callable[[Link], None], selects: Callable[[Link], bool]) -> None:
        self.call(lambda: [action(link) for link in self._open if selects(link)])

    async def _resume(self) -> None:
        self._rejected.clear()
        self._misrouted.clear()
        for rule in list(self._rules):
            self.end(rule)
        for listener, port in self._ports.items():
            if listener not in self._acceptors:
                self._acceptors[listener] = Acceptor(port, partial(self._serve, listener))

    def _serve(
        self, listener: Listener, reader: asyncio.StreamReader, writer: asyncio.StreamWriter
    ) -> None:
        kind, target = listener
        _, source_port = writer.get_extra_info("peername") or (None, 0)
        source = sockets.owner(source_port, self._ports[listener], self._pids()) or CLIENT
        target = target or next(self._turns["clients" if source == CLIENT else "nodes"])
        link = Link(Route(source, target, kind), self._rules, writer)
        if target in self._rejected and self._is_direct(link.route, ()):
            link.abort()
            return
        if source == CLIENT:
            self._recorded.append(link)
        port = self._targets["peer" if kind == "peer" else "client", target]
        if source == CLIENT:
            port = self._misrouted.get(kind, port)
        task = self._open[link] = asyncio.create_task(link.run(reader, port))
        task.add_done_callback(lambda _: self._open.pop(link))
