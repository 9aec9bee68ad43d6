//! How exchanges show in a seat map and in its changes.

use actors::feed::FeedChange;
use actors::ids::{HoldId, TripId};
use actors::seat_map::{ChangeKind, HoldOptions, PartForm, Replacement};

/// A booking that an exchange was asked to replace.
#[derive(Clone, Debug)]
pub struct Replaced {
    pub(crate) trip: TripId,
    pub(crate) hold: HoldId,
    /// How many of its places end; `None` for all.
    pub(crate) places: Option<u32>,
}

/// The form of the unconfirmed part that a record belongs to. Any other record is plain.
pub(super) fn form_of(options: &HoldOptions) -> PartForm {
    options.exchange.as_ref().map_or(PartForm::Plain, |exchange| exchange.form())
}

/// Whether the record is a part that occupies nothing itself, and that no change reports.
pub(super) fn is_unreported(options: &HoldOptions) -> bool {
    form_of(options) != PartForm::Plain && options.split_of().is_none()
}

/// What the confirm of an unconfirmed part will end on its trip.
pub(super) fn ends_of(options: &HoldOptions) -> &[Replacement] {
    options.exchange.as_ref().map_or(&[], |exchange| &exchange.ends)
}

/// How many places end, of the `present` ones of the booking.
pub(super) fn places_ended(end: &Replacement, present: u32) -> u32 {
    match end.quantity + end.seats.len() as u32 {
        0 => present,
        named => named.min(present),
    }
}

/// The exchange whose confirm has made this change, if it is the cancel of a replaced booking.
pub(crate) fn replaced_by(FeedChange { change, options, .. }: &FeedChange) -> Option<HoldId> {
    let successor = options.exchange.as_ref()?.successor.as_ref()?;
    let is_its_cancel =
        change.kind == ChangeKind::Cancelled && successor.position == change.pos.packed();
    is_its_cancel.then(|| HoldId::from_slice(&successor.hold).ok())?
}
