"""Builds commands for `send`, `submit`, `guard` and `batch`.

Each function is also a method of `Client` and `AsyncClient`, which sends the command at once. An
omitted id is generated when the command is built.
"""

from seatgrid.commands._holds import (
    begin_payment,
    cancel,
    confirm,
    extend,
    hold,
    hold_best,
    hold_quantity,
    release,
    swap,
    transfer,
)
from seatgrid.commands._trips import (
    batch,
    block,
    cancel_trip,
    delete_trip,
    open_trip,
    set_channel,
    set_sale,
    unblock,
    update_trip,
)
from seatgrid.commands._waitlist import join_waitlist, leave_waitlist

__all__ = [
    "batch",
    "begin_payment",
    "block",
    "cancel",
    "cancel_trip",
    "confirm",
    "delete_trip",
    "extend",
    "hold",
    "hold_best",
    "hold_quantity",
    "join_waitlist",
    "leave_waitlist",
    "open_trip",
    "release",
    "set_channel",
    "set_sale",
    "swap",
    "transfer",
    "unblock",
    "update_trip",
]
