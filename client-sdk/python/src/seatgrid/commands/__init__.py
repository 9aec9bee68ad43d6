"""Builds commands for `send`, `submit`, `guard`, `batch` and `hold_bundle`.

Each function is also a method of `Client` and `AsyncClient`, which sends the command at once. An
omitted id is generated when the command is built.
"""

from seatgrid.commands._bundles import (
    begin_bundle_payment,
    cancel_bundle,
    confirm_bundle,
    delete_season,
    extend_bundle,
    hold_bundle,
    hold_season,
    release_bundle,
    set_season,
)
from seatgrid.commands._exchanges import exchange, hold_exchange, rebook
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
    set_class,
    set_classes,
    set_sale,
    unblock,
    update_trip,
)
from seatgrid.commands._waitlist import join_waitlist, leave_waitlist

__all__ = [
    "batch",
    "begin_bundle_payment",
    "begin_payment",
    "block",
    "cancel",
    "cancel_bundle",
    "cancel_trip",
    "confirm",
    "confirm_bundle",
    "delete_season",
    "delete_trip",
    "exchange",
    "extend",
    "extend_bundle",
    "hold",
    "hold_best",
    "hold_bundle",
    "hold_exchange",
    "hold_quantity",
    "hold_season",
    "join_waitlist",
    "leave_waitlist",
    "open_trip",
    "rebook",
    "release",
    "release_bundle",
    "set_channel",
    "set_class",
    "set_classes",
    "set_sale",
    "set_season",
    "swap",
    "transfer",
    "unblock",
    "update_trip",
]
