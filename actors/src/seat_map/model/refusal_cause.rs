//! The causes of the refusals that are stored as data.

/// Why a command was rejected, as data. `refusal_text.rs` words it when a reply is sent, so the
/// wording is not replicated state and can change at any time.
///
/// A new refusal is a variant here. Its tag is stored and must be listed on `Rejection::cause`.
#[derive(Clone, PartialEq, Eq, prost::Oneof)]
pub(crate) enum Cause {
    /// The command requires a names id that is not the trip's.
    #[prost(message, tag = "8")]
    NamesChanged(()),
    /// A step of a restore does not fit the trip, or its run is no longer the current one.
    #[prost(message, tag = "9")]
    RestoreOutdated(()),
    /// A step of a restore is invalid whatever the trip's state.
    #[prost(message, tag = "10")]
    RestoreMalformed(()),
    /// A correction counts more stops as left than the trip has. It has this many.
    #[prost(uint32, tag = "11")]
    TooManyDepartedStops(u32),
    /// The command names places of an unseated record.
    #[prost(message, tag = "12")]
    Unseated(()),
    /// The command has only stop indexes, and an update has changed what those mean.
    #[prost(message, tag = "13")]
    BareLegs(()),
    /// An update leaves out rules that the trip has set. These are the bits of their `RuleSet`.
    #[prost(uint32, tag = "14")]
    ResetsRules(u32),
    /// The command requires another revision than its booking has. It has this one.
    #[prost(uint64, tag = "15")]
    RevisionDiffers(u64),
    /// An update lacks the consent for the holds, bookings or blocks that do not fit.
    #[prost(message, tag = "16")]
    DoNotFit(Misfits),
    /// The times of a trip have passed, and its cancellation does not say whether it ran.
    #[prost(message, tag = "17")]
    MayHaveRun(()),
    /// A command of a batch takes places, although an earlier one has freed some for a displaced
    /// booking.
    #[prost(message, tag = "18")]
    DisplacedFirst(()),
    /// The patch of a stop is invalid.
    #[prost(message, tag = "19")]
    InvalidPatch(PatchFault),
    /// The update names more other zones than allowed.
    #[prost(message, tag = "20")]
    TooManyOtherZones(()),
    /// The block of an update has both seats and a quantity or neither, or only past legs.
    #[prost(message, tag = "21")]
    InvalidBlock(()),
    /// The command would change the seats of a booking that has none.
    #[prost(message, tag = "22")]
    NoPlaces(()),
    /// Another exchange of the booking is being confirmed.
    #[prost(message, tag = "23")]
    BeingExchanged(()),
    /// An exchange names single seats of a displaced booking, whose segments can change at any time.
    #[prost(message, tag = "24")]
    SeatsOfDisplaced(()),
    /// An exchange would need more records than a part can have, or end too many blocks.
    #[prost(message, tag = "25")]
    ExchangeTooLarge(()),
    /// The command would change the seats of an exchange that does not have them yet.
    #[prost(message, tag = "26")]
    SharesPlaces(()),
    /// Passengers are being rebooked onto the trip.
    #[prost(message, tag = "27")]
    SalesPaused(()),
    /// An exchange would move places into a quota while their old owner still has them.
    #[prost(message, tag = "28")]
    SharesIntoQuota(()),
    /// The ride is suspended, for this reason.
    #[prost(string, tag = "29")]
    Suspended(String),
}

/// The holds, bookings and blocks for which an update lacks consent.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub(crate) struct Misfits {
    #[prost(uint32, tag = "1")]
    pub(crate) count: u32,
    /// How many of them only get a shorter ride.
    #[prost(uint32, tag = "2")]
    pub(crate) only_shortened: u32,
    /// The id of the first, and why it does not fit.
    #[prost(string, tag = "3")]
    pub(crate) first: String,
    #[prost(string, tag = "4")]
    pub(crate) reason: String,
}

/// What is wrong with the patch of a stop.
#[derive(Clone, PartialEq, Eq, prost::Message)]
pub(crate) struct PatchFault {
    /// Its place among the patches, from 0.
    #[prost(uint32, tag = "1")]
    pub(crate) place: u32,
    #[prost(enumeration = "PatchFaultKind", tag = "2")]
    pub(crate) kind: i32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, prost::Enumeration)]
pub(crate) enum PatchFaultKind {
    /// The trip does not call at the stop, or not at that index.
    UnknownStop = 0,
    /// The trip calls there more than once.
    AmbiguousStop = 1,
    /// The update also replaces all stops.
    WithStops = 2,
    /// An earlier patch is for the same stop.
    Repeated = 3,
    /// Its expected times are before those of an earlier stop, or it departs before it arrives.
    OutOfOrder = 4,
}
