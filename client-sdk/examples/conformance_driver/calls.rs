//! Connections, commands and queries.

use std::collections::BTreeMap;
use std::time::Duration;

use futures::TryStreamExt as _;
use seatgrid_client_sdk::ids::{BuyerId, Fence, HoldId, Legs};
use seatgrid_client_sdk::{
    BeginPayment, Cancel, CancelWith, Client, Confirm, Credentials, Extend, Hold, HoldBest,
    HoldQuantity, HoldWith, OpenTrip, Options, Release, Swap, TripView, pb,
};
use serde_json::{Value, json};

use crate::exchanges::exchange_json;
use crate::protocol::{
    Request, Result, held_json, legs_json, names_json, position_json, segments_json, with_id,
};
use crate::rides::ride_json;
use crate::{layouts, manage};

pub(crate) async fn connect(request: &Request) -> Result<Client> {
    let defaults = Options::default();
    let options = Options {
        deadline: request.deadline_ms.map_or(defaults.deadline, Duration::from_millis),
        attempt_timeout: request
            .attempt_timeout_ms
            .map_or(defaults.attempt_timeout, Duration::from_millis),
        window: request.window.unwrap_or(defaults.window),
        ..defaults
    };
    let mut credentials = request.ca_file.as_ref().map(Credentials::tls).unwrap_or_default();
    if let Some(cert) = &request.cert_file {
        credentials = credentials.certificate(cert, &request.key_file);
    }
    if let Some(token) = &request.token {
        credentials = credentials.token(token);
    }
    let mut client = Client::connect_with(request.endpoints.clone(), options, &credentials).await?;
    if let Some(ms) = request.close_timeout_ms {
        client = client.with_close_timeout(Duration::from_millis(ms));
    }
    Ok(client)
}

pub(crate) fn hold(request: &Request) -> Result<Hold> {
    let hold = Hold::seats(&request.trip()?, &request.seats);
    Ok(Hold {
        id: request.given_hold_id()?.unwrap_or(hold.id),
        buyer: BuyerId::new(&request.buyer)?,
        legs: request.legs.map(|(from, to)| Legs::new(from, to)).transpose()?,
        ttl: request.ttl(),
        ..hold
    })
}

/// Opens a trip or creates a hold.
pub(crate) async fn create(client: &Client, request: &Request) -> Result<Value> {
    let trip = request.trip()?;
    let id = request.hold_id()?;
    let quantity = request.quantity;
    let hold: HoldWith = match request.op.as_str() {
        "open_trip" => {
            let layout = layouts::of(request)?;
            let open = with_id!(request, OpenTrip::with_wire_layout(&trip, layout));
            let Request { whole_units, no_single_gaps, .. } = *request;
            let rules = pb::SaleRules { whole_units, no_single_gaps, ..Default::default() };
            let opened = client.open_trip(open.stop_names(&request.stops).rules(rules)).await?;
            return Ok(json!({ "places": opened.places, "legs": opened.legs }));
        }
        "hold" => {
            let hold = hold(request)?.reference(&request.reference);
            hold.between(&request.from_stop, &request.to_stop)
        }
        "hold_best" => {
            let best =
                HoldBest { id, adjacent: request.adjacent, ..HoldBest::new(&trip, quantity) };
            best.split_seats(request.split_seats)
        }
        "hold_quantity" => HoldQuantity::new(&trip, &request.zone, quantity).id(id).into(),
        _ => return Err(request.unsupported()),
    };
    let hold = hold
        .fare_class(&request.fare_class)
        .cheapest_class(request.cheapest_class)
        .override_rules(request.override_rules)
        .final_refusal(request.final_refusal)
        .if_names(request.if_names);
    let held = client.send(hold).await?.check()?;
    let mut result = held_json(&held.value);
    result["segments"] = segments_json(held.segments());
    result["fare_class"] = held.fare_class.unwrap_or_default().into();
    Ok(result)
}

/// Changes a hold or booking, or passes the request on.
pub(crate) async fn change(client: &Client, request: &Request) -> Result<Value> {
    let trip = request.trip()?;
    let hold = request.hold_id()?;
    let revision = request.if_revision;
    Ok(match request.op.as_str() {
        "extend" => {
            let extend =
                with_id!(request, Extend::new(&trip, hold, request.ttl().unwrap_or_default()));
            let extended = client.extend_if(extend.if_revision(revision)).await?;
            json!({ "expires_at_ms": extended.expires_at.as_unix_ms() })
        }
        "begin_payment" => {
            let begin = with_id!(request, BeginPayment::new(&trip, hold));
            let payment = client.begin_payment_if(begin.if_revision(revision)).await?;
            json!({ "pinned_until_ms": payment.pinned_until.as_unix_ms() })
        }
        "confirm" => {
            let confirm =
                Confirm { fence: request.fence.map(Fence::new), ..Confirm::new(&trip, hold) };
            let outcome =
                client.send(with_id!(request, confirm).if_revision(revision)).await?.check()?;
            let ride = ride_json(outcome.ride());
            let places = outcome.places.map(|places| {
                let legs = legs_json(places.legs);
                json!({ "seats": places.seats, "legs": legs, "moved": places.moved })
            });
            let position = position_json(outcome.value.position);
            let fence = outcome.value.fence.get();
            json!({ "fence": fence, "places": places, "ride": ride, "position": position })
        }
        "release" => {
            client.release_if(Release::new(&trip, hold).if_revision(revision)).await?;
            json!({})
        }
        "cancel" => {
            let cancel = match (request.seats.is_empty(), request.quantity) {
                (true, 0) => Cancel::all(&trip, hold),
                (true, quantity) => Cancel::quantity(&trip, hold, quantity),
                (false, _) => Cancel::seats(&trip, hold, &request.seats),
            };
            let mut cancel = CancelWith::from(with_id!(request, cancel)).if_names(request.if_names);
            cancel.fence = request.fence.map(Fence::new);
            json!({ "left": client.cancel(cancel.if_revision(revision)).await?.left })
        }
        "swap" => {
            let swap = with_id!(request, Swap::new(&trip, hold, &request.give, &request.take));
            let swap = swap.if_names(request.if_names).if_revision(revision);
            json!({ "fence": client.swap_with(swap).await?.fence.get() })
        }
        _ => manage::run(client, request).await?,
    })
}

pub(crate) async fn query(client: &Client, request: &Request) -> Result<Value> {
    Ok(match request.op.as_str() {
        "shard_of" => json!({ "shard": client.shard_of(&request.trip()?).get() }),
        "get_trip" => {
            let id = request.trip()?;
            let view = TripView::with_seats();
            let trip = match request.after() {
                Some(after) => client.trip_after(&id, view, after).await?,
                None => client.trip(&id, view).await?,
            };
            let pb::Totals { free, held, sold, .. } = trip.totals.unwrap_or_default();
            let seats = BTreeMap::from_iter(trip.seats.iter().map(|seat| {
                (&seat.name, seat.state().as_str_name().trim_start_matches("SEAT_STATE_"))
            }));
            let classes =
                BTreeMap::from_iter(trip.classes.iter().map(|it| (&it.name, it.available)));
            let displaced = trip.displaced.unwrap_or_default();
            json!({
                "version": trip.version, "free": free, "held": held, "sold": sold, "seats": seats,
                "classes": classes, "names_id": names_json(trip.names_id),
                "departed_stops": trip.progress.as_ref().map(|it| it.departed_stops),
                "displaced": [displaced.bookings, displaced.passengers],
            })
        }
        "get_hold" => {
            let trip = request.trip()?;
            let id = request.hold_id()?;
            let hold = match request.after() {
                Some(after) => client.get_hold_after(&trip, id, after).await?,
                None => client.get_hold(&trip, id).await?,
            };
            json!({
                "state": hold.state().as_str_name().trim_start_matches("HOLD_STATE_"),
                "seats": hold.seats,
                "buyer": hold.buyer_id,
                "reference": hold.reference,
                "fence": hold.fence,
                "fare_class": hold.fare_class,
                "segments": segments_json(&hold.segments),
                "booked_to_stop": hold.booked_to_stop,
                "former_places": hold.former_places,
                "ride": ride_json(hold.ride.as_deref()),
                "revision": hold.revision,
                "exchange": exchange_json(hold.exchange.as_deref()),
            })
        }
        "map_names" => {
            let mapping = client.map_names(&request.trip()?, request.if_names).await?;
            let (from, to) = request.legs.unwrap_or_default();
            let legs = mapping.legs(Legs::new(from, to)?).map(|legs| [legs.from(), legs.to()]);
            let names_id = names_json(mapping.names_id());
            let zone = mapping.zone(&request.zone);
            json!({ "names_id": names_id, "legs": legs, "zone": zone })
        }
        "list_trips" => {
            let trips = client.list_trips(&request.prefix, 10_000).await?;
            json!({ "trips": Vec::from_iter(trips.iter().map(|trip| &trip.trip_id)) })
        }
        "list_holds" => {
            let trip_id = request.trip()?.as_str().to_owned();
            let filter = pb::ListHoldsRequest {
                trip_id,
                displaced: request.displaced,
                ..Default::default()
            };
            let mut holds = client.list_holds(filter);
            let mut ids = Vec::new();
            while let Some(hold) = holds.try_next().await? {
                ids.push(HoldId::from_slice(&hold.hold_id)?.to_string());
            }
            json!({ "hold_ids": ids })
        }
        _ => return Err(request.unsupported()),
    })
}
