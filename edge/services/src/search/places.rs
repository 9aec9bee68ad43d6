//! Reads the free places of all rides of a search with enquiries, which load no bookings.

use std::time::Duration;

use client_sdk::ids::{Legs, TripId};
use client_sdk::{Enquiry, pb};
use sales::catalog::shows::Show;

use crate::app::App;

/// What the cluster says about one ride.
pub(super) enum Places {
    Known(pb::EnquiryAnswer),
    /// The cluster did not answer.
    Unknown,
    /// The trip was cancelled or deleted, or no longer has the ride.
    Gone,
}

/// In the order of the rides.
pub(super) async fn read(app: &App, rides: Vec<(TripId, Legs)>) -> Vec<Places> {
    let enquiry = |(trip, legs): (TripId, Legs)| {
        let enquiry = Enquiry::new(&trip).legs(legs);
        (trip, enquiry)
    };
    let items = Vec::from_iter(rides.into_iter().map(enquiry));
    let answers = app.cluster.enquire(items, Duration::ZERO).await;
    Vec::from_iter(answers.into_iter().map(|answer| match answer {
        Ok(answer) if answer.sale() == pb::SaleStatus::Cancelled => Places::Gone,
        Ok(answer) => Places::Known(answer),
        Err(error) if error.status() < 429 => Places::Gone,
        Err(_) => Places::Unknown,
    }))
}

/// The answer as the totals that prices are computed from. Places that are kept for other sellers
/// count as blocked, and all that are taken as sold.
pub(super) fn as_totals(show: &Show, answer: &pb::EnquiryAnswer) -> pb::GetTripResponse {
    let mut all = pb::Totals::default();
    let mut zones = Vec::new();
    for zone in &answer.zones {
        // `zone.free` would reveal the places of other sellers.
        let free = zone.available;
        let totals = pb::Totals {
            capacity: zone.free + zone.taken,
            free,
            sold: zone.taken,
            blocked: zone.free.saturating_sub(free),
            ..Default::default()
        };
        all.capacity += totals.capacity;
        all.free += totals.free;
        all.sold += totals.sold;
        all.blocked += totals.blocked;
        let general_admission =
            show.terms.zones.iter().any(|it| it.general_admission && it.name == zone.zone);
        zones.push(pb::ZoneTotals {
            zone: zone.zone.clone(),
            general_admission,
            totals: Some(totals),
        });
    }
    let classes = answer.classes.iter().map(|class| pb::FareClass {
        name: class.name.clone(),
        zone: class.zone.clone(),
        rank: class.rank,
        available: class.available,
        ..Default::default()
    });
    pb::GetTripResponse {
        version: answer.version,
        totals: Some(all),
        zones,
        classes: classes.collect(),
        ..Default::default()
    }
}
