"""Layout files, whose reading gives the same results with every SDK."""

import pytest

from harness.observer import new_id
from harness.waiting import until

MISSPELLED = """{"name": "Van", "zones": [{"name": "First"}],
"rows": [{"pattern": "AB", "zone": "Frist"}]}"""
#: More than one request can carry.
PADDING = f"# {'x' * 97}\n" * 50_000
each_size = pytest.mark.parametrize("padding", ["", PADDING], ids=["small", "large"])


@pytest.fixture(autouse=True)
def accepts_files(cluster, observer):
    """A new cluster activates version 8 once all its replicas have reported."""

    def is_active(node):
        replicas = observer.call_node(node, "Cluster/GetStatus").replicas
        return all(it.cluster_version >= 8 for it in replicas)

    until(lambda: all(map(is_active, cluster.nodes)))


@pytest.fixture
def write(tmp_path):
    def write(text, encoding="utf-8"):
        (path := tmp_path / new_id()).write_bytes(text.encode(encoding))
        return str(path)

    return write


def seats_of(observer, trip):
    return [seat.name for seat in observer.trip(trip).seats]


@each_size
def test_a_file_opens_and_updates_a_trip_once(client, observer, unique, write, padding):
    # The seats come last, so that a lost chunk shows.
    van, bus = (write(f"name: X\n{padding}zone: Z\n{it}") for it in ("1 _ 2", "7 8 9"))
    for _ in range(2):
        assert client.open_trip(trip=unique, layout_file=van).places == 2
    assert seats_of(observer, unique) == ["1", "2"]

    observer.hold(unique, "1")
    update = {"trip": unique, "layout_file": bus, "command_id": new_id()}
    for _ in range(2):
        assert client.update_trip(**update).moved == 1
    assert seats_of(observer, unique) == ["7", "8", "9"]


@each_size
def test_a_file_is_read_without_a_trip(client, write, padding):
    read = client.read_layout(layout_file=write(f"name: Van\n{padding}zone: Z\n1 _ 2\n3"))
    assert (read.name, read.zones, read.rows) == ("Van", ["Z"], [["1", "2"], ["3"]])
    assert read.warnings == []


@pytest.mark.parametrize("encoding", ["utf-8", "cp1252", "utf-16"])
def test_a_seat_list_keeps_its_encoding_and_has_warnings(client, write, encoding):
    read = client.read_layout(layout_file=write("zone,row,seat,price\nÉté €,A,1,20", encoding))
    assert (read.zones, read.rows) == (["Été €"], [["A-1"]])
    assert ["price" in it for it in read.warnings] == [True]


@each_size
@pytest.mark.parametrize("op", ["open_trip", "update_trip", "read_layout"])
def test_an_invalid_file_is_refused_with_its_location(client, observer, trip, write, op, padding):
    file, line = write(padding + MISSPELLED), padding.count("\n") + 2
    version = observer.trip(trip).version
    error = client.error(op, trip=f"{trip}-new" if op == "open_trip" else trip, layout_file=file)
    assert (error.kind, error.code, error.field) == ("invalid", "INVALID_LAYOUT", "layout")
    assert (error.line, error.column, error.path) == (line, 36, "rows[0].zone")
    assert f"{file}:{line}:36: rows[0].zone: zone `Frist` is not declared" in error.message
    assert observer.trip(trip).version == version
