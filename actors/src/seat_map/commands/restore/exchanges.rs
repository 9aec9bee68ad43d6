//! Decides what a restore makes of exchanges.
//!
//! 1. It does not begin while one is being confirmed. It releases the others when it begins, so
//!    their old bookings stay valid.
//! 2. The copies of the trip therefore lack the unconfirmed parts, and the ledger skips their
//!    changes. A new booking counts as sold at its confirm.
//! 3. What an exchange has replaced was cancelled by its buyer, and stays so.
//!
//! # Example
//! The backup has Ann on 1A, and her unconfirmed exchange for 2A. She confirms it, and the trip is
//! deleted. The booking of 2A returns, and still names the one of 1A, which stays cancelled.

use std::borrow::Cow;

use crate::seat_map::model::{ChangeKind, Exchange, HoldOptions, TripChange};

/// The changes of one command, with each exchange as a hold that is confirmed at once.
pub(super) fn as_sales(command: &[TripChange]) -> Cow<'_, [TripChange]> {
    if command.iter().all(|one| one.options.exchange.is_none()) {
        return Cow::Borrowed(command);
    }
    let mut sales = Vec::new();
    for one in command {
        if one.options.exchange.as_deref().is_some_and(Exchange::is_in_progress) {
            continue;
        }
        match (one.change.kind, is_new_booking(&one.options)) {
            // Only a part that has shared places has this change, just before its confirm.
            (ChangeKind::Held, true) => {}
            (ChangeKind::Confirmed, true) => {
                let mut held = one.clone();
                held.change.kind = ChangeKind::Held;
                sales.extend([held, one.clone()]);
            }
            _ => sales.push(one.clone()),
        }
    }
    Cow::Owned(sales)
}

/// Whether these are the options of a booking that an exchange has made.
pub(super) fn is_new_booking(options: &HoldOptions) -> bool {
    options.exchange.as_deref().is_some_and(Exchange::is_new_booking)
}
