"""TCP proxies between the clients and the nodes."""

import asyncio
import threading

HTTP2_PREFACE_BYTES = 24
HTTP2_HEADERS_FRAME = 1


class Proxies:
    """One proxy for each node. A fault applies to all of them."""

    def __init__(self, routes):
        #: Maps each node to its proxy's port and its own.
        self._routes = routes
        #: The node and the bytes from the client, for each connection.
        self._recordings = []
        self._servers, self._writers = [], set()
        self._gates = {"requests": asyncio.Event(), "replies": asyncio.Event()}
        self._loop = asyncio.new_event_loop()
        threading.Thread(target=self._loop.run_forever, daemon=True).start()
        self.resume()

    def pause(self, direction):
        """Keeps "requests" or "replies" back."""
        self._run(self._pause(direction))

    def resume(self):
        """Ends all faults, and delivers what was kept back."""
        self._run(self._resume())

    def cut(self):
        """Closes all connections, which loses what was kept back, and ends all faults."""
        self._run(self._cut())
        self.resume()

    def refuse(self):
        """Closes all connections and refuses new ones."""
        self._run(self._refuse())

    def forget(self):
        self._recordings.clear()

    def nodes_that_received(self, data):
        return {node for node, received in list(self._recordings) if data in received}

    def calls_started(self):
        """Counts the HTTP/2 streams that clients have opened."""
        count = 0
        for _, received in list(self._recordings):
            at = HTTP2_PREFACE_BYTES
            while at + 9 <= len(received):
                count += received[at + 3] == HTTP2_HEADERS_FRAME
                at += 9 + int.from_bytes(received[at : at + 3])
        return count

    def _run(self, coroutine):
        asyncio.run_coroutine_threadsafe(coroutine, self._loop).result()

    async def _pause(self, direction):
        self._gates[direction].clear()

    async def _resume(self):
        for gate in self._gates.values():
            gate.set()
        if not self._servers:
            for node, (port, _) in self._routes.items():
                server = await asyncio.start_server(
                    lambda *client, node=node: self._serve(node, *client), "127.0.0.1", port
                )
                self._servers.append(server)

    async def _cut(self):
        for writer in list(self._writers):
            writer.transport.abort()

    async def _refuse(self):
        while self._servers:
            self._servers.pop().close()
        await self._cut()

    async def _serve(self, node, from_client, to_client):
        writers, received = [to_client], bytearray()
        self._recordings.append((node, received))
        self._writers.add(to_client)
        try:
            from_node, to_node = await asyncio.open_connection("127.0.0.1", self._routes[node][1])
            writers.append(to_node)
            self._writers.add(to_node)
            await asyncio.gather(
                self._copy(from_client, to_node, "requests", received),
                self._copy(from_node, to_client, "replies", bytearray()),
            )
        except OSError:
            pass
        finally:
            for writer in writers:
                writer.transport.abort()
                self._writers.discard(writer)

    async def _copy(self, reader, writer, direction, recording):
        """Keeps reading while paused, so that the recording shows what the client has sent."""
        chunks = asyncio.Queue()

        async def deliver():
            while (chunk := await chunks.get()) and await self._gates[direction].wait():
                if not writer.is_closing():
                    writer.write(chunk)
            writer.close()

        delivering = asyncio.create_task(deliver())
        try:
            while chunk := await reader.read(1 << 16):
                recording += chunk
                chunks.put_nowait(chunk)
        finally:
            chunks.put_nowait(b"")
            await delivering
