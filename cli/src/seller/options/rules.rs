//! Command-line options for sale rules.

use std::time::Duration;

use clap::ValueEnum;
use client_sdk::pb::{LatePolicy, SaleRules, SeatAttribute};

use crate::base::value;

/// Sale rules of a trip.
#[derive(Clone, Debug, Default, PartialEq, clap::Args)]
#[command(next_help_heading = "Rules")]
pub(crate) struct Rules {
    /// Start of the sale, such as 2026-12-01T10:00:00Z.
    #[arg(long, value_name = "TIME")]
    opens_at: Option<jiff::Timestamp>,
    /// End of the sale.
    #[arg(long, value_name = "TIME")]
    closes_at: Option<jiff::Timestamp>,
    /// Maximum seats per buyer, held and booked combined.
    #[arg(long, value_name = "N")]
    max_per_buyer: Option<u32>,
    /// Maximum seats per hold.
    #[arg(long, value_name = "N")]
    max_per_hold: Option<u32>,
    /// Minimum time to live of a hold.
    #[arg(long, value_name = "DURATION", value_parser = value::lifetime)]
    min_ttl: Option<Duration>,
    /// Default time to live of a hold.
    #[arg(long, value_name = "DURATION", value_parser = value::lifetime)]
    default_ttl: Option<Duration>,
    /// Maximum time to live of a hold.
    #[arg(long, value_name = "DURATION", value_parser = value::lifetime)]
    max_ttl: Option<Duration>,
    /// Maximum payment window.
    #[arg(long, value_name = "DURATION", value_parser = value::lifetime)]
    payment_window: Option<Duration>,
    /// Maximum total lifetime of a hold, including extensions and payment windows.
    #[arg(long, value_name = "DURATION", value_parser = value::lifetime)]
    hold_cap: Option<Duration>,
    /// Policy for confirming an expired hold.
    #[arg(long, value_enum)]
    late: Option<Late>,
    /// Refuse a hold once its boarding stop has been left. Later stops stay on sale.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true")]
    close_at_departure: Option<bool>,
    /// Close each stop this long after its departure; -5m closes it five minutes early. Implies
    /// --close-at-departure.
    #[arg(long, value_name = "DURATION", allow_hyphen_values = true)]
    #[arg(value_parser = value::signed_ms)]
    close_offset: Option<i64>,
    /// Sell these kinds of seats only to holds with --entitled.
    #[arg(long, value_enum, value_delimiter = ',', value_name = "KIND,…")]
    entitlements: Option<Vec<Entitlement>>,
    /// Sell a companion seat only to the buyer of its accessible seat.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true")]
    companion_needs_accessible: Option<bool>,
    /// Sell the seats of a unit, such as a table or compartment, only all together.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true")]
    whole_units: Option<bool>,
    /// Refuse a choice that leaves a single free seat, if another choice would not.
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true)]
    #[arg(default_missing_value = "true")]
    no_single_gaps: Option<bool>,
    /// Archive the trip this long after the last time in its stops; 0 for never.
    #[arg(long, value_name = "DURATION", value_parser = value::duration_with_unit)]
    archive_after: Option<Duration>,
}

impl Rules {
    /// Replaces the rules that were given, and keeps the others.
    pub(crate) fn apply_to(&self, base: SaleRules) -> SaleRules {
        let ms = |time: Duration| u64::try_from(time.as_millis()).unwrap_or(u64::MAX);
        SaleRules {
            sale_opens_at_ms: self.opens_at.map_or(base.sale_opens_at_ms, value::unix_ms),
            sale_closes_at_ms: self.closes_at.map_or(base.sale_closes_at_ms, value::unix_ms),
            max_seats_per_buyer: self.max_per_buyer.unwrap_or(base.max_seats_per_buyer),
            max_seats_per_hold: self.max_per_hold.unwrap_or(base.max_seats_per_hold),
            close_offset_ms: self.close_offset.unwrap_or(base.close_offset_ms),
            companion_needs_accessible: self
                .companion_needs_accessible
                .unwrap_or(base.companion_needs_accessible),
            whole_units: self.whole_units.unwrap_or(base.whole_units),
            no_single_gaps: self.no_single_gaps.unwrap_or(base.no_single_gaps),
            min_hold_ttl_ms: self.min_ttl.map_or(base.min_hold_ttl_ms, ms),
            default_hold_ttl_ms: self.default_ttl.map_or(base.default_hold_ttl_ms, ms),
            max_hold_ttl_ms: self.max_ttl.map_or(base.max_hold_ttl_ms, ms),
            max_payment_window_ms: self.payment_window.map_or(base.max_payment_window_ms, ms),
            hold_cap_ms: self.hold_cap.map_or(base.hold_cap_ms, ms),
            archive_after_ms: self.archive_after.map_or(base.archive_after_ms, ms),
            late: self.late.map_or(base.late, |late| LatePolicy::from(late).into()),
            close_at_departure: self
                .close_at_departure
                .unwrap_or(base.close_at_departure || self.close_offset.is_some()),
            entitlements: self.entitlements.as_deref().map_or(base.entitlements, Entitlement::mask),
        }
    }
}

impl From<Rules> for SaleRules {
    fn from(rules: Rules) -> Self {
        rules.apply_to(Self::default())
    }
}

/// A kind of seat that a trip can restrict.
#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
pub(crate) enum Entitlement {
    Accessible,
    Companion,
    #[value(alias = "women_only")]
    WomenOnly,
    None,
}

impl Entitlement {
    pub(crate) fn mask(kinds: &[Self]) -> u32 {
        kinds.iter().fold(0, |mask, kind| mask | kind.bit())
    }

    pub(crate) fn names(mask: u32) -> Vec<String> {
        let kinds = Self::value_variants().iter().filter(|kind| kind.bit() & mask != 0);
        kinds.filter_map(Self::to_possible_value).map(|kind| kind.get_name().to_owned()).collect()
    }

    fn bit(self) -> u32 {
        let attribute = match self {
            Self::Accessible => SeatAttribute::Accessible,
            Self::Companion => SeatAttribute::Companion,
            Self::WomenOnly => SeatAttribute::WomenOnly,
            Self::None => return 0,
        };
        1 << (attribute as u32 - 1)
    }
}

/// Policy for confirming an expired hold.
#[derive(Clone, Copy, Debug, PartialEq, ValueEnum)]
pub(crate) enum Late {
    /// Refuse the confirmation.
    Refuse,
    /// Reacquire the seats if all are still free.
    Reacquire,
}

impl From<Late> for LatePolicy {
    fn from(late: Late) -> Self {
        match late {
            Late::Refuse => Self::Refuse,
            Late::Reacquire => Self::Reacquire,
        }
    }
}
