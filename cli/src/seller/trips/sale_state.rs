//! The state of a trip's sale, as `trip show` reports it.

use client_sdk::pb;
use jiff::SignedDuration;
use serde::Serialize;

use crate::base::output::Show;
use crate::base::value::unix_ms_text;
use crate::seller::options::rules::Entitlement;

/// Whether a hold would be accepted, and the sale's window.
#[derive(Debug, Serialize)]
pub(crate) struct Sale {
    sale: &'static str,
    sale_opens_at_ms: Option<u64>,
    sale_closes_at_ms: Option<u64>,
    cancelled: bool,
    /// Whether every stop has closed at its departure, or the trip has arrived.
    departed: bool,
    /// The first stop on sale, if earlier ones have closed.
    boarding_from: Option<String>,
    /// Whether `trip restore` has begun and not finished.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    restoring: bool,
    #[serde(skip_serializing_if = "Vec::is_empty")]
    suspensions: Vec<SuspensionView>,
}

#[derive(Debug, Serialize)]
struct SuspensionView {
    owner: String,
    reason: String,
    /// The names of the stops whose rides are off sale. Empty for all.
    stops: Vec<String>,
}

impl SuspensionView {
    fn new(suspension: &pb::Suspension, stops: &[pb::Stop]) -> Self {
        let pb::Suspension { owner, reason, stops: indexes } = suspension.clone();
        let names = indexes.into_iter().map(|index| stops[index as usize].name.clone());
        Self { owner, reason, stops: names.collect() }
    }

    fn text(&self) -> String {
        let Self { owner, reason, stops } = self;
        if stops.is_empty() {
            return format!("suspended by {owner}: {reason}");
        }
        format!("rides from and to {} are suspended by {owner}: {reason}", stops.join(", "))
    }
}

impl Sale {
    /// Applies the checks of a hold, in the same order.
    pub(crate) fn at(trip: &pb::GetTripResponse, now_ms: u64) -> Self {
        let rules = trip.rules.unwrap_or_default();
        let [opens, closes] =
            [rules.sale_opens_at_ms, rules.sale_closes_at_ms].map(|ms| (ms > 0).then_some(ms));
        let first = rules
            .close_at_departure
            .then(|| first_stop_on_sale(trip, rules.close_offset_ms, now_ms));
        let last_stop = trip.stops.len().saturating_sub(1) as u32;
        let arrives_at = trip.progress.as_ref().and_then(|it| it.left_at(last_stop));
        let has_arrived = arrives_at.is_some_and(|ms| ms <= now_ms);
        let departed = first == Some(None) || has_arrived;
        let sale = if trip.closed || departed || closes.is_some_and(|at| at <= now_ms) {
            "closed"
        } else if opens.is_some_and(|at| at > now_ms) {
            "not open"
        } else if trip.suspensions.iter().any(|it| it.stops.is_empty()) {
            "suspended"
        } else if trip.frozen {
            "frozen"
        } else {
            "open"
        };
        let later = first.flatten().filter(|&index| index > 0 && sale != "closed");
        Self {
            sale,
            sale_opens_at_ms: opens,
            sale_closes_at_ms: closes,
            cancelled: trip.cancelled,
            departed,
            suspensions: trip
                .suspensions
                .iter()
                .map(|it| SuspensionView::new(it, &trip.stops))
                .collect(),
            restoring: trip.restore.is_some_and(|restore| restore.running),
            boarding_from: later.map(|index| trip.stops[index].name.clone()),
        }
    }
}

impl Show for Sale {
    fn text(&self) -> String {
        let window =
            match [self.sale_opens_at_ms, self.sale_closes_at_ms].map(|at| at.map(unix_ms_text)) {
                [None, None] => None,
                [Some(opens), None] => Some(format!("window: from {opens}")),
                [None, Some(closes)] => Some(format!("window: until {closes}")),
                [Some(opens), Some(closes)] => Some(format!("window: {opens} to {closes}")),
            };
        let progress = if self.cancelled {
            Some("trip cancelled".to_owned())
        } else if self.restoring {
            Some("`trip restore` has not finished".to_owned())
        } else if self.departed {
            Some("departed".to_owned())
        } else {
            self.boarding_from.as_ref().map(|stop| format!("boarding from {stop}"))
        };
        let suspensions = self.suspensions.iter().map(SuspensionView::text);
        let notes =
            Vec::from_iter(progress.into_iter().chain(suspensions).chain(window)).join("; ");
        if notes.is_empty() { self.sale.to_owned() } else { format!("{} ({notes})", self.sale) }
    }
}

/// The first stop that can still be boarded.
fn first_stop_on_sale(trip: &pb::GetTripResponse, offset_ms: i64, now_ms: u64) -> Option<usize> {
    (0..trip.stops.len().saturating_sub(1)).find(|&index| {
        let left_at = trip.progress.as_ref().and_then(|it| it.left_at(index as u32));
        !trip.stops[index].no_boarding
            && left_at.is_none_or(|ms| ms.saturating_add_signed(offset_ms) > now_ms)
    })
}

/// The rules that are off by default.
#[derive(Debug, Serialize)]
pub(crate) struct RulesView {
    max_per_buyer: u32,
    close_at_departure: bool,
    close_offset_ms: i64,
    entitlements: Vec<String>,
    companion_needs_accessible: bool,
    archive_after_ms: u64,
    whole_units: bool,
    no_single_gaps: bool,
}

impl From<pb::SaleRules> for RulesView {
    fn from(rules: pb::SaleRules) -> Self {
        Self {
            max_per_buyer: rules.max_seats_per_buyer,
            close_at_departure: rules.close_at_departure,
            close_offset_ms: rules.close_offset_ms,
            entitlements: Entitlement::names(rules.entitlements),
            companion_needs_accessible: rules.companion_needs_accessible,
            archive_after_ms: rules.archive_after_ms,
            whole_units: rules.whole_units,
            no_single_gaps: rules.no_single_gaps,
        }
    }
}

impl Show for RulesView {
    fn text(&self) -> String {
        let length = |ms: u64| SignedDuration::from_millis(ms.try_into().unwrap_or(i64::MAX));
        let offset = length(self.close_offset_ms.unsigned_abs());
        let when = match self.close_offset_ms {
            0 => "at".to_owned(),
            ..0 => format!("{offset:#} before"),
            1.. => format!("{offset:#} after"),
        };
        let kinds = self.entitlements.join(", ");
        let archive = length(self.archive_after_ms);
        let rules = [
            (self.max_per_buyer > 0, format!("at most {} per buyer", self.max_per_buyer)),
            (self.close_at_departure, format!("stops close {when} departure")),
            (!kinds.is_empty(), format!("entitlement needed for {kinds}")),
            (self.companion_needs_accessible, "companion seats need their accessible seat".into()),
            (self.whole_units, "units are sold whole".into()),
            (self.no_single_gaps, "no single gaps".into()),
            (!archive.is_zero(), format!("archived {archive:#} after the last stop")),
        ];
        Vec::from_iter(rules.into_iter().filter_map(|(is_on, text)| is_on.then_some(text)))
            .join("; ")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stops_close_one_after_another() {
        let stop = |(name, departure_ms): (&str, u64)| pb::Stop {
            name: name.into(),
            departure_ms,
            ..Default::default()
        };
        let trip = pb::GetTripResponse {
            stops: [("A", 100), ("B", 0), ("C", 300)].map(stop).into(),
            progress: Some(pb::TripProgress {
                left_at_ms: vec![100, 300, 300],
                ..Default::default()
            }),
            rules: Some(pb::SaleRules {
                close_at_departure: true,
                close_offset_ms: -10,
                ..Default::default()
            }),
            ..Default::default()
        };
        assert_eq!(
            [89, 90, 290].map(|ms| Sale::at(&trip, ms).text()),
            ["open", "open (boarding from B)", "closed (departed)"]
        );
    }

    #[test]
    fn the_sale_state_follows_its_window() {
        let rules = Some(pb::SaleRules {
            sale_opens_at_ms: 1_000,
            sale_closes_at_ms: 2_000,
            ..Default::default()
        });
        for (frozen, closed, expected) in [
            (false, false, ["not open", "open", "open", "closed"]),
            (true, false, ["not open", "frozen", "frozen", "closed"]),
            (true, true, ["closed"; 4]),
        ] {
            let trip = pb::GetTripResponse { rules, frozen, closed, ..Default::default() };
            assert_eq!([999, 1_000, 1_999, 2_000].map(|ms| Sale::at(&trip, ms).sale), expected);
            let text = Sale::at(&trip, 2_000).text();
            let line = "closed (window: 1970-01-01T00:00:01Z to 1970-01-01T00:00:02Z)";
            assert!(text.contains(line), "{text}");
        }
    }
}
