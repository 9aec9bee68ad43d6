"""Reads the frames of a plaintext HTTP/2 connection."""

from collections.abc import Iterator
from typing import NamedTuple

PREFACE_BYTES, HEADER_BYTES = 24, 9
DATA, HEADERS, RST_STREAM, PING, GOAWAY = 0, 1, 3, 6, 7
ACK = END_STREAM = 1
# A gRPC message begins with a compression flag and its length.
MESSAGE_HEADER_BYTES = 5


class Frame(NamedTuple):
    kind: int
    flags: int
    stream: int
    payload: bytes
    #: Where the frame begins and ends in the connection's bytes.
    start: int
    end: int


def frames(sent: bytes, at: int = PREFACE_BYTES) -> Iterator[Frame]:
    """Yields the complete frames. By default, `sent` begins with a client's first byte."""
    while (end := at + HEADER_BYTES + int.from_bytes(sent[at : at + 3])) <= len(sent):
        stream = int.from_bytes(sent[at + 5 : at + HEADER_BYTES])
        yield Frame(sent[at + 3], sent[at + 4], stream, sent[at + HEADER_BYTES : end], at, end)
        at = end


def streams(sent: bytes) -> list[bytes]:
    """The request body of each stream."""
    bodies: dict[int, bytes] = {}
    for frame in frames(sent):
        if frame.kind == DATA:
            bodies[frame.stream] = bodies.get(frame.stream, b"") + frame.payload
    return list(bodies.values())


def stream_at(sent: bytes, offset: int) -> int | None:
    """The stream of the client's byte at `offset`, once its frame is complete."""
    return next((it.stream for it in frames(sent) if it.end > offset), None)


def has_ended(sent: bytes, stream: int) -> bool:
    return any(
        it.stream == stream and it.kind == DATA and it.flags & END_STREAM for it in frames(sent)
    )


def end_of(stream: int) -> bytes:
    """An empty frame that ends the stream."""
    return bytes(3) + bytes([DATA, END_STREAM]) + stream.to_bytes(4)


def has_whole_messages(sent: bytes, stream: int) -> bool:
    body = b"".join(it.payload for it in frames(sent) if it.stream == stream and it.kind == DATA)
    at = 0
    while at < len(body):
        at += MESSAGE_HEADER_BYTES + int.from_bytes(body[at + 1 : at + MESSAGE_HEADER_BYTES])
    return at == len(body)


def has_reply(replied: bytes, stream: int, offset: int) -> bool:
    """Whether the server has sent a message on the stream after `offset`, or has ended it."""
    for frame in frames(replied, at=0):
        has_trailers = frame.kind == HEADERS and frame.flags & END_STREAM
        is_reply = frame.kind in (DATA, RST_STREAM) or has_trailers
        if is_reply and frame.stream == stream and frame.start >= offset:
            return True
    return False


def without_cancellations(sent: bytes, offset: int) -> bytes:
    """The client's bytes from `offset` on, without frames that end a call or the connection."""
    kept = [sent[offset:PREFACE_BYTES]]
    for frame in frames(sent):
        if frame.kind not in (RST_STREAM, GOAWAY) or frame.start < offset:
            kept.append(sent[max(frame.start, offset) : frame.end])
    return b"".join(kept)


def ping_replies(sent: bytes) -> list[bytes]:
    """The encoded acknowledgement of each ping."""
    header = (8).to_bytes(3) + bytes([PING, ACK]) + bytes(4)
    return [header + it.payload for it in frames(sent) if it.kind == PING and not it.flags & ACK]
