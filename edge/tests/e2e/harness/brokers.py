"""Message brokers on loopback, read with their makers' Python clients."""

import asyncio
import shutil
import socket
import socketserver
import struct
import threading
from contextlib import closing, suppress

import nats
from confluent_kafka import OFFSET_BEGINNING, Consumer, Producer, TopicPartition

from harness.processes import Server, free_port
from harness.waiting import DEADLINE_S


class Nats(Server):
    program = shutil.which("nats-server") or "/usr/sbin/nats-server"

    def __init__(self, directory, host="127.0.0.1"):
        super().__init__(directory / "nats.log")
        self.host, self.port = host, free_port()
        self.url = f"nats://{host}:{self.port}"
        self.settings = {"servers": [self.url], "login": {"username": "edge", "password": "secret"}}

    def start(self, *flags):
        login = "--user", "edge", "--pass", "secret"
        self.spawn("-a", self.host, "-p", self.port, "-js", "-sd", self.log.parent, *login, *flags)
        self.await_ready(lambda: "Server is ready" in self.output())

    def close(self):
        if self.process:
            self.stop()

    def _run(self, action):
        async def connected():
            async with await nats.connect(self.url, user="edge", password="secret") as client:
                return await action(client.jetstream(timeout=DEADLINE_S))

        return asyncio.run(connected())

    def create_stream(self):
        self._run(lambda streams: streams.add_stream(name="SEATS", subjects=["seatgrid.>"]))

    def messages(self):
        async def read(streams):
            count = (await streams.stream_info("SEATS")).state.messages
            return [await streams.get_msg("SEATS", n + 1) for n in range(count)]

        return self._run(read)


def _read_frame(stream):
    return stream.read(struct.unpack(">i", stream.read(4))[0])


def _frame(body):
    return struct.pack(">i", len(body)) + body


class _Relay(socketserver.StreamRequestHandler):
    PRODUCE = struct.pack(">h", 0)
    API_VERSIONS = struct.pack(">h", 18)
    UNSUPPORTED_VERSION = struct.pack(">h", 35)

    def finish(self) -> None:
        self.server.connections.remove(self)
        super().finish()

    def handle(self):
        self.server.connections.add(self)
        broker = self.server.broker
        real, relayed = (
            host.encode() + struct.pack(">i", port)
            for host, port in (broker, self.server.server_address)
        )
        with socket.create_connection(broker) as upstream, suppress(OSError, struct.error):
            replies = upstream.makefile("rb")
            while (request := _read_frame(self.rfile)) and not self.server.failing:
                if request[:2] == self.PRODUCE and self.server.produce_errors:
                    self._refuse(request, self.server.produce_errors.pop(0))
                    continue
                upstream.sendall(_frame(request))
                reply = _read_frame(replies).replace(real, relayed)
                if request[:2] == self.API_VERSIONS and reply[4:6] == self.UNSUPPORTED_VERSION:
                    reply = reply[:6] + struct.pack(">i", 0)
                if request[:2] == self.PRODUCE:
                    self.server.produced = reply
                self.wfile.write(_frame(reply))

    def _refuse(self, request: bytes, code: int | None) -> None:
        """Repeats the last answer, for one partition, with an error code. `None` sends nothing."""
        if code is not None:
            last = self.server.produced
            # After the topic come the length of a compact array and the partition's index.
            at = last.index(b"seatgrid") + len("seatgrid") + 1 + 4
            reply = request[4:8] + last[4:at] + struct.pack(">h", code) + last[at + 2 :]
            self.wfile.write(_frame(reply))


class Kafka(socketserver.ThreadingTCPServer):
    """librdkafka's mock broker, behind a relay that can drop connections.

    The relay also re-encodes the broker's refusal of a new ApiVersions request as version 0,
    which the protocol requires.
    """

    daemon_threads = True

    def __init__(self):
        super().__init__(("127.0.0.1", 0), _Relay)
        self.failing = False
        self.connections = set()
        self.produce_errors, self.produced = [], b""
        self.settings = {"servers": [f"127.0.0.1:{self.server_address[1]}"]}
        self._producer = Producer({"test.mock.num.brokers": 1, "partitioner": "murmur2"})
        metadata = self._producer.list_topics("seatgrid", DEADLINE_S)
        self._partitions = metadata.topics["seatgrid"].partitions
        self.broker = metadata.brokers[1].host, metadata.brokers[1].port
        threading.Thread(target=self.serve_forever, args=(0.05,), daemon=True).start()

    def close(self):
        self.shutdown()
        self.server_close()
        del self._producer

    def messages(self):
        settings = {"bootstrap.servers": "{}:{}".format(*self.broker), "check.crcs": True}
        with closing(Consumer(settings | {"group.id": "test"})) as consumer:
            parts = [TopicPartition("seatgrid", n, OFFSET_BEGINNING) for n in self._partitions]
            count = sum(consumer.get_watermark_offsets(part)[1] for part in parts)
            consumer.assign(parts)
            return consumer.consume(count, DEADLINE_S)

    def partition_of(self, key):
        """According to the Java-compatible partitioner."""
        sent = []
        self._producer.produce("probe", key=key, on_delivery=lambda _, record: sent.append(record))
        self._producer.flush(DEADLINE_S)
        return sent[0].partition()
