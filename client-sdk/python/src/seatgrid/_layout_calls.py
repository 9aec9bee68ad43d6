"""Sends layout files to a node, in chunks if they are large."""

from dataclasses import replace

from seatgrid._arguments import check
from seatgrid._layout import FileLayout, Layout, from_layout, to_layout
from seatgrid._session import Session
from seatgrid._transport import Method
from seatgrid.v1 import management_pb2 as pb
from seatgrid.v1.types_pb2 import LayoutFile

_READ_LAYOUT = Method("Management/ReadLayout", pb.ReadLayoutResponse)
_CHUNK_BYTES = 1 << 20
# Leaves room for the rest of an update within the node's request limit of 4 MiB.
_MAX_UPDATE_FILE_BYTES = 3 << 20


def split(content: bytes) -> list[bytes]:
    """The chunks of a file. An empty file has one."""
    return [content[at : at + _CHUNK_BYTES] for at in range(0, len(content) or 1, _CHUNK_BYTES)]


async def read_layout(session: Session, layout: Layout) -> Layout:
    if not isinstance(layout, FileLayout):
        check("layout", layout, Layout)
        return layout
    response = await _read(session, to_layout(layout).file)
    return replace(from_layout(response.layout), warnings=tuple(response.warnings))


async def fit_update(session: Session, update: pb.TripUpdate) -> None:
    """Replaces a large file with the layout that it describes, as an update cannot be streamed.

    Only the size decides, so that a retry sends the same request.
    """
    if len(update.layout.file.content) > _MAX_UPDATE_FILE_BYTES:
        update.layout.CopyFrom((await _read(session, update.layout.file)).layout)


async def _read(session: Session, file: LayoutFile) -> pb.ReadLayoutResponse:
    requests = [pb.ReadLayoutRequest(file=LayoutFile(content=it)) for it in split(file.content)]
    requests[0].file.name = file.name
    requests[0].file.columns = file.columns
    return await session.call(
        0,
        _READ_LAYOUT,
        *requests,
        timeout=session.scan_timeout,
        any_replica=True,
        has_layout_file=True,
    )
