"""Holds and confirms a seat with grpcio and reflection alone: no generated code, no .proto file."""

# Message classes are created at run time, and this is not a pytest module.
# ruff: noqa: ANN401, PT017, PT018

import sys
import time
import uuid
from typing import Any

import grpc
from google.protobuf import message_factory
from google.protobuf.descriptor_pool import DescriptorPool
from google.rpc import error_details_pb2, status_pb2
from grpc_reflection.v1alpha.proto_reflection_descriptor_database import (
    ProtoReflectionDescriptorDatabase,
)


class Inventory:
    """A client for `seatgrid.v1.Inventory` on any one node."""

    def __init__(
        self,
        endpoint: str,
        compression: grpc.Compression | None = None,
        credentials: grpc.ChannelCredentials | None = None,
    ) -> None:
        if credentials is None:
            self.channel = grpc.insecure_channel(endpoint, compression=compression)
        else:
            self.channel = grpc.secure_channel(endpoint, credentials, compression=compression)
        pool = DescriptorPool(ProtoReflectionDescriptorDatabase(self.channel))
        self.service = pool.FindServiceByName("seatgrid.v1.Inventory")

    def call(self, method: str, *, timeout: float = 30, resent: bool = False, **fields: Any) -> Any:
        """Makes a unary call, and resends it while the shard is unavailable."""
        found = self.service.FindMethodByName(method)
        request = message_factory.GetMessageClass(found.input_type)(**fields)
        unary = self.channel.unary_unary(
            f"/{self.service.full_name}/{method}",
            request_serializer=lambda message: message.SerializeToString(),
            response_deserializer=message_factory.GetMessageClass(found.output_type).FromString,
        )
        deadline = time.monotonic() + timeout
        while True:
            metadata = (("seatgrid-resent", "1"),) if resent else ()
            try:
                return unary(request, timeout=deadline - time.monotonic(), metadata=metadata)
            except grpc.RpcError as error:
                if error.code() != grpc.StatusCode.UNAVAILABLE or time.monotonic() > deadline:
                    raise
            resent = True
            time.sleep(0.05)


def error_info(error: grpc.RpcError) -> Any:
    """`google.rpc.ErrorInfo` of a failed call."""
    for key, value in error.trailing_metadata() or ():
        if key == "grpc-status-details-bin":
            for detail in status_pb2.Status.FromString(value).details:
                info = error_details_pb2.ErrorInfo()
                if detail.Unpack(info):
                    return info
    return None


def main() -> None:
    endpoint, trip, seat = sys.argv[1:]
    inventory = Inventory(endpoint)
    hold = uuid.uuid4().bytes
    held = inventory.call("Hold", trip_id=trip, hold_id=hold, buyer_id="python", seats=[seat])
    again = inventory.call("Hold", trip_id=trip, hold_id=hold, buyer_id="python", seats=[seat])
    assert held.fence == again.fence, "a retry gets the first answer"
    booked = inventory.call("Confirm", trip_id=trip, hold_id=hold, fence=held.fence)
    try:
        inventory.call("Hold", trip_id=trip, hold_id=uuid.uuid4().bytes, seats=[seat])
        raise AssertionError(f"seat {seat} was sold twice")
    except grpc.RpcError as error:
        info = error_info(error)
        assert error.code() == grpc.StatusCode.FAILED_PRECONDITION and info.reason == "SEAT_TAKEN"
        print(f"python: {seat} held and confirmed at {booked.position.index}; then {info.reason}, "
              f"free instead: {info.metadata['alternatives']}")


if __name__ == "__main__":
    main()
