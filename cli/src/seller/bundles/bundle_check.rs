//! `seatgrid bundle check` and `upgrade`, which search all bookings for bundles.

use std::collections::BTreeMap;

use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, HoldState};
use client_sdk::{Cancel, Client, ConfirmBundle, Error};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::limits::MAX_PAGE_SIZE;
use serde::Serialize;

use crate::base::exchange_links::{BookingLink, links_text};
use crate::base::failure::{Exit, Failure};
use crate::base::output::{Show, table, table_text};
use crate::base::value;
use crate::context::Context;

/// Bundles that are read at once.
const CONCURRENT_READS: usize = 8;

#[derive(Debug, clap::Args)]
pub(crate) struct Args {
    /// Only bundles held since this time, such as a day before the backup. Older ones can lack
    /// parts because those were cancelled or archived.
    #[arg(long, value_name = "TIME")]
    since: jiff::Timestamp,
    /// Only bundles with a confirmed part on a trip whose id starts with this prefix.
    #[arg(long)]
    prefix: Option<String>,
}

#[derive(Debug, Serialize)]
struct Report {
    checked: usize,
    partial: Vec<Partial>,
}

#[derive(Debug, Serialize)]
struct Partial {
    bundle: String,
    /// A trip on which it is confirmed, or else a new trip of an exchange.
    trip: String,
    /// The state of each part that is not confirmed or cancelled, by trip.
    unconfirmed: BTreeMap<String, String>,
    /// For an exchange: the old bookings that it has not cancelled.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    still_booked: Vec<BookingLink>,
}

impl Show for Report {
    fn text(&self) -> String {
        let checked = self.checked;
        let count = self.partial.len();
        let summary = format!("checked {checked} confirmed bundle(s); {count} confirmed in part");
        if self.partial.is_empty() {
            return summary;
        }
        let mut table = table(["TRIP", "BUNDLE", "UNCONFIRMED PARTS"]);
        for Partial { bundle, trip, unconfirmed, still_booked } in &self.partial {
            let parts = unconfirmed.iter().map(|(trip, state)| format!("{trip} {state}"));
            let mut parts = Vec::from_iter(parts);
            if !still_booked.is_empty() {
                parts.push(format!("has not cancelled {}", links_text(still_booked)));
            }
            table.add_row([trip, bundle, &parts.join(", ")]);
        }
        let next = "`seatgrid bundle confirm TRIP BUNDLE` completes the parts whose places are \
                    still free; hold the others again, or cancel the bundle. A part that is \
                    missing because its trip was archived needs nothing. If an exchange still has \
                    not cancelled its old places, cancel those";
        format!("{}\n\n{summary}\n{next}", table_text(&table))
    }
}

pub(crate) async fn run(context: &Context, args: Args) -> Result<(), Failure> {
    let client = context.client().await?;
    let bundles =
        confirmed_bundles(&client, args.prefix.clone(), value::unix_ms(args.since)).await?;
    let mut exchanges = exchanges_of_cancelled(&client, args.prefix).await?;
    for (_, id) in bundles.keys() {
        exchanges.remove(id);
    }
    let checked = bundles.len() + exchanges.len();
    let reads = stream::iter(bundles).map(|((_, id), trip)| partial(&client, trip, id));
    let mut found: Vec<_> = reads.buffered(CONCURRENT_READS).try_collect().await?;
    let reads = stream::iter(exchanges).map(|(id, links)| lost_new_side(&client, id, links));
    found.extend(reads.buffered(CONCURRENT_READS).try_collect::<Vec<_>>().await?);
    let report = Report { checked, partial: found.into_iter().flatten().collect() };
    context.print(&report)?;
    if report.partial.is_empty() { Ok(()) } else { Err(Failure::silent(Exit::Failed)) }
}

pub(crate) async fn upgrade(context: &Context, prefix: Option<String>) -> Result<(), Failure> {
    let client = context.client().await?;
    let bundles = confirmed_bundles(&client, prefix, 0).await?;
    let checked = bundles.len();
    let links = stream::iter(bundles).map(|((_, id), trip)| link(&client, trip, id));
    let found: Vec<_> = links.buffered(CONCURRENT_READS).try_collect().await?;
    let remaining = Vec::from_iter(found.iter().flatten().map(HoldId::to_string));
    let mut text =
        format!("{} of {checked} confirmed bundle(s) are up to date", checked - remaining.len());
    if !remaining.is_empty() {
        text += "; these have lost their lead part: ";
        text += &remaining.join(", ");
    }
    context
        .output
        .done(&text, &serde_json::json!({ "checked": checked, "remaining": remaining }))?;
    if remaining.is_empty() { Ok(()) } else { Err(Failure::silent(Exit::Failed)) }
}

/// A repeated confirm links the parts of a bundle. Returns the id if they are still not linked.
async fn link(client: &Client, trip: String, id: HoldId) -> Result<Option<HoldId>, Error> {
    let trip = TripId::new(&trip)?;
    if client.get_bundle(&trip, id).await?.linked {
        return Ok(None);
    }
    match client.send(ConfirmBundle::new(&trip, id)).await {
        // A date that was given back long ago counts as lost.
        Err(error) if error.code() != pb::Code::HoldLost => Err(error),
        _ => Ok((!client.get_bundle(&trip, id).await?.linked).then_some(id)),
    }
}

/// By lead trip and id, a trip on which the bundle is confirmed.
async fn confirmed_bundles(
    client: &Client,
    prefix: Option<String>,
    since_ms: u64,
) -> Result<BTreeMap<(String, HoldId), String>, Error> {
    let mut bookings = std::pin::pin!(client.list_holds(all_bookings(prefix)));
    let mut bundles = BTreeMap::new();
    while let Some(part) = bookings.try_next().await? {
        if !part.bundle_trip_id.is_empty() && part.granted_at_ms >= since_ms {
            let id = HoldId::from_slice(&part.hold_id)?;
            bundles.entry((part.bundle_trip_id, id)).or_insert(part.trip_id);
        }
    }
    Ok(bundles)
}

/// By their id, the new bookings of the exchanges that have recently cancelled a booking. The old
/// side is all that a restore may have left of them.
async fn exchanges_of_cancelled(
    client: &Client,
    prefix: Option<String>,
) -> Result<BTreeMap<HoldId, Vec<pb::BookingLink>>, Error> {
    let states = vec![HoldState::Cancelled.into()];
    let mut cancelled =
        std::pin::pin!(client.list_holds(pb::ListHoldsRequest { states, ..all_bookings(prefix) }));
    let mut exchanges = BTreeMap::new();
    while let Some(old) = cancelled.try_next().await? {
        let links = old.exchange.unwrap_or_default().replaced_by;
        if let Some(first) = links.first() {
            exchanges.insert(HoldId::from_slice(&first.hold_id)?, links);
        }
    }
    Ok(exchanges)
}

fn all_bookings(prefix: Option<String>) -> pb::ListHoldsRequest {
    pb::ListHoldsRequest {
        trip_prefix: prefix.unwrap_or_default(),
        states: vec![HoldState::Confirmed.into()],
        page_size: MAX_PAGE_SIZE,
        ..Default::default()
    }
}

/// Cancels a bundle from before cluster version 5 that has lost its lead part, and with it the list
/// of its trips. Parts stay if they have another buyer than the one on `trip`.
pub(crate) async fn cancel_parts(
    client: &Client,
    trip: &TripId,
    mut bundle: pb::Bundle,
) -> Result<pb::Bundle, Error> {
    let id = HoldId::from_slice(&bundle.bundle_id)?;
    let named = bundle.parts.iter().find(|part| part.trip_id == trip.as_str());
    let buyer = named.map(|part| part.buyer_id.clone()).unwrap_or_default();
    bundle.set_state(HoldState::Cancelled);
    let mut bookings = std::pin::pin!(client.list_holds(all_bookings(None)));
    while let Some(mut part) = bookings.try_next().await? {
        if part.hold_id == bundle.bundle_id && part.bundle_trip_id == bundle.lead_trip_id {
            if part.buyer_id == buyer {
                client.cancel(Cancel::all(&TripId::new(&part.trip_id)?, id)).await?;
                part.set_state(HoldState::Cancelled);
            } else {
                bundle.set_state(HoldState::Confirmed);
            }
            bundle.parts.retain(|known| known.trip_id != part.trip_id);
            bundle.parts.push(part);
        }
    }
    Ok(bundle)
}

/// `None` if every part is confirmed or cancelled, and every booking that it replaces has changed.
async fn partial(client: &Client, trip: String, id: HoldId) -> Result<Option<Partial>, Error> {
    let bundle = client.get_bundle(&TripId::new(&trip)?, id).await?;
    let mut still_booked = Vec::new();
    for link in &bundle.replaces {
        let old = linked_booking(client, link).await?;
        let is_replaced = old.exchange.as_ref().is_some_and(|it| !it.replaced_by.is_empty());
        if old.state() == HoldState::Confirmed && !is_replaced {
            still_booked.push(link.into());
        }
    }
    let unconfirmed = unconfirmed(&bundle.parts);
    let is_partial = !unconfirmed.is_empty() || !still_booked.is_empty();
    Ok(is_partial.then(|| Partial { bundle: id.to_string(), trip, unconfirmed, still_booked }))
}

/// `None` if each of an exchange's new bookings is confirmed or cancelled.
async fn lost_new_side(
    client: &Client,
    id: HoldId,
    links: Vec<pb::BookingLink>,
) -> Result<Option<Partial>, Error> {
    let mut parts = Vec::new();
    for link in &links {
        parts.push(linked_booking(client, link).await?);
    }
    let unconfirmed = unconfirmed(&parts);
    let Some(trip) = unconfirmed.keys().next().cloned() else { return Ok(None) };
    Ok(Some(Partial { bundle: id.to_string(), trip, unconfirmed, still_booked: Vec::new() }))
}

/// A booking that does not exist has only its trip, like such a part of a bundle.
async fn linked_booking(
    client: &Client,
    link: &pb::BookingLink,
) -> Result<pb::GetHoldResponse, Error> {
    let trip = TripId::new(&link.trip_id)?;
    match client.get_hold(&trip, HoldId::from_slice(&link.hold_id)?).await {
        Err(error) if matches!(error.code(), pb::Code::UnknownHold | pb::Code::TripNotFound) => {
            Ok(pb::GetHoldResponse { trip_id: link.trip_id.clone(), ..Default::default() })
        }
        found => found,
    }
}

fn unconfirmed(parts: &[pb::GetHoldResponse]) -> BTreeMap<String, String> {
    parts
        .iter()
        .filter(|part| !matches!(part.state(), HoldState::Confirmed | HoldState::Cancelled))
        .map(|part| (part.trip_id.clone(), part_state(part)))
        .collect()
}

pub(crate) fn part_state(part: &pb::GetHoldResponse) -> String {
    match part.state() {
        HoldState::Unspecified => "missing".to_owned(),
        state => value::state_text(state),
    }
}
