//! Exchanges, rebooking and departures.

use seatgrid_client_sdk::ids::{Fence, HoldId, TripId};
use seatgrid_client_sdk::{Client, Exchange, Hold, ReplacedBooking, pb};
use serde::Deserialize;
use serde_json::{Value, json};

use crate::bundles::bundle_json;
use crate::protocol::{Request, Result, legs_json, names_json};

#[derive(Default, Deserialize)]
#[serde(default)]
pub(crate) struct Replaced {
    trip: String,
    hold_id: String,
    seats: Option<Vec<String>>,
    quantity: Option<u32>,
    fence: u64,
    if_revision: u64,
}

impl Replaced {
    fn to_booking(&self) -> Result<ReplacedBooking> {
        let mut booking = ReplacedBooking::new(&TripId::new(&self.trip)?, self.hold_id.parse()?);
        if let Some(seats) = &self.seats {
            booking = booking.seats(seats);
        }
        if let Some(quantity) = self.quantity {
            booking = booking.quantity(quantity);
        }
        Ok(booking.fence(Fence::new(self.fence)).if_revision(self.if_revision))
    }
}

pub(crate) async fn exchange(client: &Client, request: &Request) -> Result<Value> {
    let replaces: Vec<_> =
        request.replaces.iter().map(Replaced::to_booking).collect::<Result<_>>()?;
    let parts = request.trips()?.into_iter().map(|trip| Hold::seats(&trip, &request.seats));
    let exchange = Exchange::new(replaces, parts)
        .id(request.hold_id()?)
        .take_blocked(request.take_blocked)
        .final_refusal(request.final_refusal);
    bundle_json(&match request.op.as_str() {
        "exchange" => client.exchange(exchange).await?,
        _ => client.hold_exchange(exchange).await?,
    })
}

pub(crate) async fn rebook(client: &Client, request: &Request) -> Result<Value> {
    let mut rebook = pb::RebookRequest {
        trip_id: request.trip()?.to_string(),
        to_trip_ids: request.to_trips.clone(),
        all: request.all,
        dry_run: request.dry_run,
        ..Default::default()
    };
    for id in &request.hold_ids {
        rebook.hold_ids.push(id.parse::<HoldId>()?.as_bytes().to_vec().into());
    }
    let result = client.rebook(rebook).await?;
    Ok(json!({
        "bookings": Vec::from_iter(result.bookings.iter().map(rebooking_json)),
        "suggestions": Vec::from_iter(result.suggestions.iter().map(departure_json)),
        "remaining": result.remaining,
    }))
}

pub(crate) async fn departures(client: &Client, request: &Request) -> Result<Value> {
    let filter = pb::ListDeparturesRequest {
        from_stop: request.from_stop.clone(),
        to_stop: request.to_stop.clone(),
        after_ms: request.after_ms,
        before_ms: request.before_ms,
        prefix: request.prefix.clone(),
        ..Default::default()
    };
    let found = client.list_departures(filter).await?;
    Ok(json!({ "departures": Vec::from_iter(found.iter().map(departure_json)) }))
}

pub(crate) fn links_json(links: &[pb::BookingLink]) -> Value {
    links.iter().map(|it| json!({ "trip": it.trip_id, "hold_id": id_json(&it.hold_id) })).collect()
}

pub(crate) fn exchange_json(links: Option<&pb::ExchangeLinks>) -> Value {
    let Some(links) = links else { return Value::Null };
    json!({
        "replaces": links_json(&links.replaces),
        "replaced_by": links_json(&links.replaced_by),
        "rebooked": links.rebooked,
    })
}

/// Null for an absent id.
fn id_json(bytes: &[u8]) -> Value {
    HoldId::from_slice(bytes).map_or(Value::Null, |id| id.to_string().into())
}

fn departure_json(it: &pb::Departure) -> Value {
    json!({
        "trip": it.trip_id,
        "title": it.title,
        "legs": legs_json(it.legs),
        "from_stop": it.from_stop,
        "to_stop": it.to_stop,
        "departure_ms": it.departure_ms,
        "arrival_ms": it.arrival_ms,
        "names_id": names_json(it.names_id),
    })
}

fn rebooking_json(it: &pb::Rebooking) -> Value {
    let (left, new_ride) = match it.left() {
        pb::LeftReason::Unspecified => (None, new_ride_json(it)),
        reason => (Some(reason.as_str_name().trim_start_matches("LEFT_REASON_")), Value::Null),
    };
    json!({
        "hold_id": id_json(&it.hold_id),
        "buyer": it.buyer_id,
        "reference": it.reference,
        "quantity": it.quantity,
        "from_stop": it.from_stop,
        "to_stop": it.to_stop,
        "left": left,
        "new_ride": new_ride,
    })
}

fn new_ride_json(it: &pb::Rebooking) -> Value {
    json!({
        "trip": it.to_trip_id,
        "hold_id": id_json(&it.new_hold_id),
        "seats": it.places.as_ref().map(|places| &places.seats),
        "other_zones": it.other_zones,
        "departure_ms": it.departure_ms,
        "arrival_ms": it.arrival_ms,
        "later_by_ms": it.later_by_ms,
        "missed_trips": it.missed_trip_ids,
    })
}
