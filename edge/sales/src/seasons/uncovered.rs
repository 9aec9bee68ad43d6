//! The dates of a new season that the holders of earlier season tickets do not have.
//!
//! A ticket is paid for fixed dates, so it gains none. Staff are told which seats stay on sale.

use std::collections::{BTreeMap, BTreeSet};

use base::error::Result;
use base::store::{row, sql};
use serde::Serialize;
use utoipa::ToSchema;

use crate::app::App;
use crate::catalog::shows::Show;
use crate::orders::bookings::BookingStatus;

#[derive(Serialize, ToSchema)]
pub(super) struct UncoveredDate {
    show_id: String,
    /// The orders with a season ticket for another of the dates, but not for this one.
    order_ids: Vec<String>,
    /// Their seats, which other buyers can take on this date unless they are blocked.
    seats: Vec<String>,
}

struct TicketDate {
    journey_id: String,
    seats: Vec<String>,
    status: BookingStatus,
}
row!(TicketDate: journey_id, seats, status);

pub(super) async fn find(app: &App, shows: &[Show]) -> Result<Vec<UncoveredDate>> {
    let select = "SELECT COALESCE(journey_id, id) AS journey_id, seats, status FROM bookings
        WHERE show_id = $1 AND season_title IS NOT NULL";
    // By order, the positions of its dates, and its seats if any date is still booked.
    let mut tickets = BTreeMap::<String, (Vec<usize>, Option<Vec<String>>)>::new();
    for (position, show) in shows.iter().enumerate() {
        for date in sql!(select, show.id).all::<TicketDate>(&app.store.reader).await? {
            let (dates, seats) = tickets.entry(date.journey_id).or_default();
            dates.push(position);
            if date.status == BookingStatus::Confirmed {
                *seats = Some(date.seats);
            }
        }
    }
    let uncovered = |(position, show): (usize, &Show)| {
        let mut order_ids = Vec::new();
        let mut all_seats = BTreeSet::new();
        for (order, (dates, seats)) in &tickets {
            if let Some(seats) = seats.as_ref().filter(|_| !dates.contains(&position)) {
                order_ids.push(order.clone());
                all_seats.extend(seats.iter().cloned());
            }
        }
        let show_id = show.id.clone();
        let seats = Vec::from_iter(all_seats);
        (!order_ids.is_empty()).then_some(UncoveredDate { show_id, order_ids, seats })
    };
    Ok(shows.iter().enumerate().filter_map(uncovered).collect())
}
