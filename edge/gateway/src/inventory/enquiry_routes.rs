//! The route that counts the free places of many rides.

use std::time::Duration;

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, Json};
use client_sdk::ids::TripId;
use client_sdk::{Enquiry, MAX_ENQUIRY_ITEMS, pb};
use identity::auth::Reader;
use identity::auth::api_keys::ApiKey;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::holds::legs;
use super::names::NamesId;
use super::views::Entitlement;
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(enquire))
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct EnquiryRequest {
    #[schema(min_items = 1, max_items = 256)]
    items: Vec<EnquiryItem>,
    /// Lets any replica answer whose state is at most this old. The default is linearizable.
    max_staleness_ms: Option<u32>,
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct EnquiryItem {
    trip_id: String,
    /// Index of the boarding stop.
    from_stop: Option<u16>,
    /// Index of the alighting stop.
    to_stop: Option<u16>,
    /// The boarding stop by id, station or name.
    origin: Option<String>,
    /// The alighting stop by id, station or name.
    destination: Option<String>,
    /// Counts this channel's places instead of those on general sale.
    channel: Option<String>,
    /// Counts only the places that this fare class can sell.
    fare_class: Option<String>,
    /// Counts only the places that some fare class can sell to one party.
    #[serde(default)]
    cheapest_class: bool,
    /// Also counts these restricted seats.
    #[serde(default)]
    entitlements: Vec<Entitlement>,
    /// Asks for `together`, for this many passengers.
    #[schema(maximum = 100)]
    party_size: Option<u32>,
}

impl EnquiryItem {
    fn into_enquiry(self, key: &ApiKey) -> Result<(TripId, Enquiry)> {
        key.require_trip(&self.trip_id)?;
        let trip: TripId = self.trip_id.parse()?;
        let seller = pb::Seller {
            channel: self.channel.unwrap_or_default(),
            entitlements: Entitlement::to_wire(&self.entitlements),
            fare_class: self.fare_class.unwrap_or_default(),
            cheapest_class: self.cheapest_class,
            override_rules: false,
        };
        let mut enquiry = Enquiry::new(&trip)
            .between(self.origin.unwrap_or_default(), self.destination.unwrap_or_default())
            .seller(seller)
            .party_size(self.party_size.unwrap_or(0));
        if let Some(legs) = legs(self.from_stop, self.to_stop)? {
            enquiry = enquiry.legs(legs);
        }
        Ok((trip, enquiry))
    }
}

/// Has either `answer` or `error`.
#[derive(Serialize, ToSchema)]
struct EnquiryResult {
    trip_id: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    answer: Option<EnquiryAnswer>,
    #[serde(skip_serializing_if = "Option::is_none")]
    error: Option<EnquiryError>,
}

#[derive(Serialize, ToSchema)]
struct EnquiryError {
    #[schema(example = "TRIP_NOT_FOUND")]
    code: String,
    message: String,
    /// As in other errors. `field` names an invalid field.
    #[schema(value_type = Object)]
    details: Map<String, Value>,
}

#[derive(Serialize, ToSchema)]
struct EnquiryAnswer {
    /// `open`, `not_yet_open`, `frozen`, `closed` or `cancelled`.
    sale: String,
    version: u64,
    names_id: Option<NamesId>,
    from_stop: u32,
    to_stop: u32,
    zones: Vec<EnquiryZone>,
    /// Ordered by zone, then cheapest first.
    classes: Vec<EnquiryClass>,
}

#[derive(Serialize, ToSchema)]
struct EnquiryZone {
    name: String,
    /// The most that the seller can hold. 0 once the sale has closed.
    available: u32,
    /// Including the places that are kept for other sellers.
    free: u32,
    /// Held or booked.
    taken: u32,
    /// Whether the party can sit together. Null without `party_size`.
    together: Option<bool>,
}

#[derive(Serialize, ToSchema)]
struct EnquiryClass {
    name: String,
    /// Null for all zones.
    zone: Option<String>,
    available: u32,
}

impl From<pb::EnquiryAnswer> for EnquiryAnswer {
    fn from(answer: pb::EnquiryAnswer) -> Self {
        let sale = answer.sale().as_str_name().trim_start_matches("SALE_STATUS_").to_lowercase();
        let zones = answer.zones.into_iter().map(|it| EnquiryZone {
            name: it.zone,
            available: it.available,
            free: it.free,
            taken: it.taken,
            together: it.together,
        });
        let classes = answer.classes.into_iter().map(|it| EnquiryClass {
            name: it.name,
            zone: Some(it.zone).filter(|zone| !zone.is_empty()),
            available: it.available,
        });
        let legs = answer.legs.unwrap_or_default();
        Self {
            sale,
            version: answer.version,
            names_id: NamesId::from_wire(answer.names_id),
            from_stop: legs.from,
            to_stop: legs.to,
            zones: zones.collect(),
            classes: classes.collect(),
        }
    }
}

impl EnquiryResult {
    fn new(trip_id: String, result: Result<pb::EnquiryAnswer>) -> Self {
        match result {
            Ok(answer) => Self { trip_id, answer: Some(answer.into()), error: None },
            Err(Error { code, message, details, .. }) => {
                let error = EnquiryError { code: code.name.into(), message, details };
                Self { trip_id, answer: None, error: Some(error) }
            }
        }
    }
}

/// Count the free places of many rides
///
/// The results are in the order of the items, and each item fails on its own.
#[utoipa::path(post, path = "/api/v1/enquiries", security(("api_key" = ["read"])),
    responses((status = 200, body = Data<Vec<EnquiryResult>>)))]
async fn enquire(
    State(app): State<App>,
    Reader(key): Reader,
    Json(body): Json<EnquiryRequest>,
) -> Result<Data<Vec<EnquiryResult>>> {
    if !(1..=MAX_ENQUIRY_ITEMS).contains(&body.items.len()) {
        return Err(Error::invalid("items", format!("must have 1 to {MAX_ENQUIRY_ITEMS} entries")));
    }
    let mut valid = Vec::new();
    let mut checked = Vec::new();
    for item in body.items {
        let trip_id = item.trip_id.clone();
        match item.into_enquiry(&key) {
            Ok(enquiry) => {
                valid.push(enquiry);
                checked.push((trip_id, None));
            }
            Err(error) => checked.push((trip_id, Some(error))),
        }
    }
    let max_staleness = Duration::from_millis(body.max_staleness_ms.unwrap_or(0).into());
    let mut answers = app.cluster.enquire(valid, max_staleness).await.into_iter();
    let mut results = Vec::new();
    for (trip_id, error) in checked {
        let result = match error {
            Some(error) => Err(error),
            None => answers.next().expect("every valid item has a result"),
        };
        results.push(EnquiryResult::new(trip_id, result));
    }
    Ok(results.into())
}
