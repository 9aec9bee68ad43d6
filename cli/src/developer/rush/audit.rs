//! Compares the cluster, the tickets, the provider's ledger and what the buyers were told.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use client_sdk::ids::TripId;
use client_sdk::{Client, pb};
use edge::rehearsal::{Rehearsal, Ticket};
use futures::TryStreamExt as _;
use serde::Serialize;

use super::buyer::Purchase;
use crate::base::failure::Failure;
use crate::base::value;
use crate::operator::check;

const REPLICA_TIMEOUT: Duration = Duration::from_secs(30);
const MAX_LISTED: usize = 20;

/// Amounts are in minor units.
#[derive(Default, Serialize)]
pub(super) struct Audit {
    pub(super) seats_sold: usize,
    pub(super) tickets: usize,
    pub(super) ticket_value: i64,
    pub(super) captured: i64,
    pub(super) replicas_compared: usize,
    pub(super) violation_count: usize,
    /// The first few.
    pub(super) violations: Vec<String>,
    /// Replicas that did not answer.
    pub(super) unchecked: Vec<String>,
}

/// A seat, its booking and its buyer.
type Place<'a> = (&'a str, &'a str, &'a str);

pub(super) async fn run(
    rehearsal: &Rehearsal,
    client: &Client,
    trip: &TripId,
    show: &str,
    told: &[Purchase],
    dead_jobs_before: i64,
) -> Result<Audit, Failure> {
    let request =
        pb::ListHoldsRequest { trip_id: trip.to_string(), page_size: 1000, ..Default::default() };
    let holds: Vec<pb::GetHoldResponse> = client.list_holds(request).try_collect().await?;
    let sold = holds.into_iter().filter(|hold| hold.state() == pb::HoldState::Confirmed);
    let sold = Vec::from_iter(sold.map(|hold| Purchase {
        booking: value::id_text(&hold.hold_id),
        buyer: hold.buyer_id,
        seats: hold.seats,
    }));
    let mut audit =
        compare(&sold, told, &rehearsal.tickets(show).await?, &rehearsal.captures(show).await?);
    if let dead @ 1.. = rehearsal.dead_jobs().await? - dead_jobs_before {
        audit.violation(format!("{dead} jobs ran out of retries; see `seatgrid saga list`"));
    }
    for shard in check::audit::audit(client, REPLICA_TIMEOUT).await? {
        let named = |text: &String| format!("shard {}: {text}", shard.shard);
        shard.violations.iter().for_each(|text| audit.violation(named(text)));
        audit.unchecked.extend(shard.unchecked.iter().map(named));
        audit.replicas_compared += shard.replicas;
    }
    Ok(audit)
}

impl Audit {
    fn violation(&mut self, text: String) {
        self.violation_count += 1;
        if self.violations.len() < MAX_LISTED {
            self.violations.push(text);
        }
    }
}

fn places(purchases: &[Purchase]) -> BTreeSet<Place<'_>> {
    BTreeSet::from_iter(purchases.iter().flat_map(|Purchase { buyer, booking, seats }| {
        seats.iter().map(move |seat| (seat.as_str(), booking.as_str(), buyer.as_str()))
    }))
}

fn compare(
    sold: &[Purchase],
    told: &[Purchase],
    tickets: &[Ticket],
    captures: &[(String, i64)],
) -> Audit {
    let sold = places(sold);
    let told = places(told);
    let mut audit = Audit { seats_sold: sold.len(), tickets: tickets.len(), ..Audit::default() };
    let issued =
        BTreeSet::from_iter(tickets.iter().map(|it| (&*it.seat, &*it.booking_id, &*it.holder_id)));
    for (missing, problem) in [
        (sold.difference(&issued), "is sold but has no ticket"),
        (issued.difference(&sold), "has a ticket but is not sold to its holder"),
        (told.difference(&issued), "was confirmed to a buyer who has no ticket for it"),
    ] {
        for (seat, booking, _) in missing {
            audit.violation(format!("seat {seat} of booking {booking} {problem}"));
        }
    }
    let mut seats = BTreeSet::new();
    let mut money = BTreeMap::<&str, (i64, i64)>::new();
    for ticket in tickets {
        if !seats.insert(&ticket.seat) {
            audit.violation(format!("seat {} has more than one ticket", ticket.seat));
        }
        money.entry(&ticket.booking_id).or_default().0 += ticket.price;
    }
    for (booking, amount) in captures {
        money.entry(booking).or_default().1 += amount;
    }
    for (booking, (value, captured)) in money {
        audit.ticket_value += value;
        audit.captured += captured;
        if value != captured {
            audit.violation(format!("booking {booking} paid {captured} for tickets worth {value}"));
        }
    }
    audit
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `sold` and `told` list the buyers of the only seat.
    fn violations(sold: &[&str], told: &[&str], tickets: usize, captured: i64) -> String {
        let purchase = |buyer: &&str| Purchase {
            buyer: (*buyer).into(),
            booking: "b".into(),
            seats: vec!["1".into()],
        };
        let [sold, told] = [sold, told].map(|buyers| Vec::from_iter(buyers.iter().map(purchase)));
        let ticket =
            Ticket { booking_id: "b".into(), holder_id: "ann".into(), seat: "1".into(), price: 10 };
        compare(&sold, &told, &vec![ticket; tickets], &[("b".into(), captured)])
            .violations
            .join("; ")
    }

    #[test]
    fn each_kind_of_mismatch_is_found() {
        assert_eq!(violations(&["ann"], &["ann"], 1, 10), "");
        assert!(violations(&["ann"], &[], 0, 0).contains("sold but has no ticket"));
        assert!(violations(&["bob"], &[], 1, 10).contains("not sold to its holder"));
        assert!(violations(&["ann"], &["ann", "bob"], 1, 10).contains("was confirmed to a buyer"));
        assert!(violations(&["ann"], &[], 2, 20).contains("more than one ticket"));
        assert!(violations(&[], &[], 0, 10).contains("paid 10 for tickets worth 0"));
    }
}
