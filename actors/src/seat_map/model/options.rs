//! Optional fields of a hold, stored as protobuf.
//!
//! A field added to [`HoldOptions`] is logged, fingerprinted and snapshotted through one codec.
//! Tags are never reused, and each release that adds fields needs a new cluster version.

use std::ops::Deref;
use std::sync::Arc;

use proto::commands::CommandKind;
use proto::ids::HoldId;
use smol_str::SmolStr;

use super::bundle::BundleMark;
use super::exchange::Exchange;
use super::invalid_option::InvalidOption;
use super::limits::{MAX_CHANNEL_NAME_BYTES, MAX_CLASS_NAME_BYTES};
use super::ride::Ride;
use super::ride_note::RideNote;
use super::split::Split;

/// Fits the order ids of payment providers, and bounds the memory per hold.
const MAX_REFERENCE_BYTES: usize = 128;

/// Optional fields of a hold. They stay with it when it is confirmed or ends.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct HoldOptions {
    /// The caller's order number. It need not be unique.
    #[prost(string, tag = "1")]
    pub reference: String,
    /// The sales channel; empty for general sale.
    #[prost(string, tag = "2")]
    pub channel: String,
    /// Bits of the restricted attributes that the buyer is entitled to.
    #[prost(uint32, tag = "3")]
    pub entitlements: u32,
    /// Whether the hold is exempt from the rule `close_at_departure`.
    #[prost(bool, tag = "4")]
    pub after_departure: bool,
    /// The fare class that its places count against; empty for none.
    #[prost(string, tag = "5")]
    pub fare_class: String,
    /// Requests the cheapest open class, which the granted hold then has as `fare_class`.
    #[prost(bool, tag = "6")]
    pub cheapest_class: bool,
    /// Skips the selection rules, and every check of `fare_class`. It is not kept.
    #[prost(bool, tag = "7")]
    pub override_rules: bool,
    /// Lets a best-available hold change seats on the way. It is not kept.
    #[prost(bool, tag = "8")]
    pub split_seats: bool,
    /// Set for a part of a bundle.
    #[prost(message, optional, boxed, tag = "9")]
    pub bundle: Option<Box<BundleMark>>,
    /// Set by the seat map for a segment of a split booking.
    #[prost(message, optional, boxed, tag = "10")]
    pub(crate) split: Option<Box<Split>>,
    /// Grants the hold after `CloseSales`, unless the trip is cancelled. It is not kept.
    #[prost(bool, tag = "11")]
    pub after_close: bool,
    /// Grants the hold although its buyer then has more places than allowed. It is not kept.
    #[prost(bool, tag = "12")]
    pub override_buyer_limit: bool,
    /// Set by the seat map when an update shortens its ride or unseats it.
    #[prost(message, optional, boxed, tag = "13")]
    pub(crate) ride: Option<Box<RideNote>>,
    /// Set for a part of an exchange, and by the seat map for a booking that one replaces.
    #[prost(message, optional, boxed, tag = "14")]
    pub exchange: Option<Box<Exchange>>,
}

impl HoldOptions {
    /// Whether no field is set.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.borrowed().is_empty()
    }

    /// For a later segment of a split booking, the id of the booking.
    pub fn split_of(&self) -> Option<HoldId> {
        self.split.as_ref().filter(|split| split.index > 0).map(|split| split.booking())
    }

    /// If an update has shortened its ride, the name of the stop that it was booked to.
    pub fn booked_to(&self) -> Option<&str> {
        match self.sold_ride() {
            Some(ride) => ride.ends_elsewhere().then(|| ride.to_stop()),
            None => self.ride.as_ref()?.booked_to.as_deref(),
        }
    }

    /// What was sold, if its places differ from that.
    pub fn sold_ride(&self) -> Option<&Ride> {
        self.ride.as_ref()?.sold.as_ref()
    }

    /// Whether it occupies no place in the present layout, because its ride is over or it is
    /// displaced. The places that it lists are the last that it had.
    pub fn is_unseated(&self) -> bool {
        self.ride.as_ref().is_some_and(|note| note.is_unseated)
    }

    /// Checks the lengths and characters of the texts, and that the fields agree.
    pub fn validate(&self) -> Result<(), InvalidOption> {
        self.borrowed().validate()
    }

    #[inline]
    pub(crate) fn borrowed(&self) -> OptionsRef<'_> {
        Options {
            reference: &self.reference,
            channel: &self.channel,
            fare_class: &self.fare_class,
            entitlements: self.entitlements,
            after_departure: self.after_departure,
            cheapest_class: self.cheapest_class,
            override_rules: self.override_rules,
            split_seats: self.split_seats,
            after_close: self.after_close,
            override_buyer_limit: self.override_buyer_limit,
            bundle: self.bundle.clone().map(Arc::from),
            split: self.split.clone().map(Arc::from),
            ride: self.ride.clone().map(Arc::from),
            exchange: self.exchange.clone().map(Arc::from),
        }
    }
}

/// The fields of [`HoldOptions`], with texts of type `T`. It is exhaustive, so that the node's
/// conversion does not compile if it misses one.
#[doc(hidden)]
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Options<T> {
    pub reference: T,
    pub channel: T,
    pub fare_class: T,
    pub entitlements: u32,
    pub after_departure: bool,
    pub cheapest_class: bool,
    pub override_rules: bool,
    pub split_seats: bool,
    pub after_close: bool,
    pub override_buyer_limit: bool,
    pub bundle: Option<Arc<BundleMark>>,
    pub split: Option<Arc<Split>>,
    pub ride: Option<Arc<RideNote>>,
    pub exchange: Option<Arc<Exchange>>,
}

/// The options of a command. Their texts stay in the request or log entry.
#[doc(hidden)]
pub type OptionsRef<'a> = Options<&'a str>;

/// The options of a record. Short texts are inline.
pub(crate) type KeptOptions = Options<SmolStr>;

impl<T: Deref<Target = str>> Options<T> {
    /// The same options with another type of text.
    #[inline]
    pub(crate) fn convert<'a, U: From<&'a str>>(&'a self) -> Options<U> {
        Options {
            reference: U::from(&self.reference),
            channel: U::from(&self.channel),
            fare_class: U::from(&self.fare_class),
            entitlements: self.entitlements,
            after_departure: self.after_departure,
            cheapest_class: self.cheapest_class,
            override_rules: self.override_rules,
            split_seats: self.split_seats,
            after_close: self.after_close,
            override_buyer_limit: self.override_buyer_limit,
            bundle: self.bundle.clone(),
            split: self.split.clone(),
            ride: self.ride.clone(),
            exchange: self.exchange.clone(),
        }
    }

    /// The same options with owned texts.
    pub fn to_hold_options(&self) -> HoldOptions {
        HoldOptions {
            reference: self.reference.to_owned(),
            channel: self.channel.to_owned(),
            fare_class: self.fare_class.to_owned(),
            entitlements: self.entitlements,
            after_departure: self.after_departure,
            cheapest_class: self.cheapest_class,
            override_rules: self.override_rules,
            split_seats: self.split_seats,
            after_close: self.after_close,
            override_buyer_limit: self.override_buyer_limit,
            bundle: self.bundle.as_deref().cloned().map(Box::new),
            split: self.split.as_deref().cloned().map(Box::new),
            ride: self.ride.as_deref().cloned().map(Box::new),
            exchange: self.exchange.as_deref().cloned().map(Box::new),
        }
    }

    /// Whether no field is set.
    #[inline]
    pub(crate) fn is_empty(&self) -> bool {
        let Self {
            reference,
            channel,
            fare_class,
            entitlements,
            after_departure,
            cheapest_class,
            override_rules,
            split_seats,
            after_close,
            override_buyer_limit,
            bundle,
            split,
            ride,
            exchange,
        } = self;
        // Without short-circuiting, this compiles to one branch.
        (reference.len() | channel.len() | fare_class.len() | *entitlements as usize == 0)
            & !(after_departure | cheapest_class | override_rules | split_seats)
            & !(after_close | override_buyer_limit)
            & bundle.is_none()
            & split.is_none()
            & ride.is_none()
            & exchange.is_none()
    }

    /// Whether it names a fare class or asks for the cheapest.
    #[inline]
    pub(crate) fn wants_class(&self) -> bool {
        self.cheapest_class || !self.fare_class.is_empty()
    }

    /// Checks the lengths and characters of the texts, and that the fields agree.
    pub(crate) fn validate(&self) -> Result<(), InvalidOption> {
        InvalidOption::check_text("reference", &self.reference, MAX_REFERENCE_BYTES)?;
        InvalidOption::check_text("channel", &self.channel, MAX_CHANNEL_NAME_BYTES)?;
        InvalidOption::check_text("fare_class", &self.fare_class, MAX_CLASS_NAME_BYTES)?;
        if self.cheapest_class && !self.fare_class.is_empty() {
            let reason = "cannot be combined with fare_class".into();
            return Err(InvalidOption { field: "cheapest_class", reason });
        }
        if self.split.as_ref().is_some_and(|split| !split.is_valid()) {
            return Err(InvalidOption { field: "split", reason: "is malformed".into() });
        }
        if self.ride.as_ref().is_some_and(|note| !note.is_valid()) {
            return Err(InvalidOption { field: "ride", reason: "is malformed".into() });
        }
        if self.exchange.as_ref().is_some_and(|exchange| !exchange.is_valid()) {
            return Err(InvalidOption { field: "replaces", reason: "is malformed".into() });
        }
        self.bundle.as_ref().map_or(Ok(()), |mark| mark.validate())
    }

    /// Like [`Options::validate`], and refuses the fields that only the seat map sets.
    pub(crate) fn validate_request(&self) -> Result<(), InvalidOption> {
        let has_own_state = self.split.is_some() || self.ride.is_some();
        if has_own_state || self.bundle.as_ref().is_some_and(|mark| !mark.is_new()) {
            let reason = "contain the state of an existing hold".into();
            return Err(InvalidOption { field: "options", reason });
        }
        if let Some(exchange) = &self.exchange
            && (self.bundle.is_none() || !exchange.is_new())
        {
            let reason = "must be the request for a part of a bundle".into();
            return Err(InvalidOption { field: "exchange", reason });
        }
        self.validate()
    }

    /// Checks options that are not empty for a kind of command.
    #[inline]
    pub(crate) fn validate_for(&self, kind: CommandKind) -> Result<(), InvalidOption> {
        let applies = match kind {
            CommandKind::Hold | CommandKind::HoldBest | CommandKind::HoldQuantity => true,
            CommandKind::Swap => OptionsRef { override_rules: false, ..self.convert() }.is_empty(),
            _ => false,
        };
        if !applies {
            return Err(InvalidOption::not_a_hold());
        }
        if self.split_seats && kind != CommandKind::HoldBest {
            let reason = "applies only to best-available holds".into();
            return Err(InvalidOption { field: "split_seats", reason });
        }
        self.validate_request()
    }
}
