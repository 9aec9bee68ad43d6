"""Enquiries about many rides in one call."""

import pytest

from seatgrid import Client, Code, Enquiry, InvalidRequestError, Layout, RefusedError, SaleStatus


def test_each_item_has_its_own_answer_or_error(client: Client, name: str) -> None:
    client.open_trip(name, Layout.grid(1), stops=["Bonn", "Mainz", "Ulm"])
    held = client.hold_best(name, 3, legs=(0, 1))
    items = [
        Enquiry(name, party_size=2, after=held.position),
        Enquiry("missing"),
        Enquiry(name, from_stop="Mainz"),
    ]
    for max_staleness in (None, 1):
        whole, missing, later = client.enquire(items, max_staleness=max_staleness)
        assert (whole.sale, whole.legs) == (SaleStatus.OPEN, (0, 2))
        assert [(it.available, it.taken, it.together) for it in whole.zones.values()] == [
            (1, 3, False)
        ]
        assert (type(missing), missing.code) == (RefusedError, Code.TRIP_NOT_FOUND)
        assert [(it.available, it.together) for it in later.zones.values()] == [(4, None)]
        assert later.legs == (1, 2)


def test_bad_calls_fail_as_a_whole(client: Client, trip: str) -> None:
    assert client.enquire([]) == []
    with pytest.raises(InvalidRequestError, match="at most 256"):
        client.enquire([Enquiry(trip)] * 257)
    with pytest.raises(InvalidRequestError, match=r"items\[0\]"):
        client.enquire([trip])


@pytest.mark.parametrize(
    ("items", "field"),
    [
        ("", "items"),
        (None, "items"),
        ({Enquiry("a")}, "items"),
        ([Enquiry(None)], "items[0].trip"),
        ([Enquiry("a"), Enquiry("a", legs=3)], "items[1].legs"),
        ([Enquiry("a", from_stop=2)], "items[0].from_stop"),
        ([Enquiry("a", channel=None)], "items[0].channel"),
        ([Enquiry("a", entitlements=-1)], "items[0].entitlements"),
        ([Enquiry("a", cheapest_class="no")], "items[0].cheapest_class"),
        ([Enquiry("a", party_size="2")], "items[0].party_size"),
        ([Enquiry("a", after=7)], "items[0].after"),
    ],
)
def test_an_enquiry_names_its_invalid_field(client, items, field):
    with pytest.raises(InvalidRequestError) as raised:
        client.enquire(items)
    assert raised.value.field == field
