//! Bundles and seasons.

use std::collections::BTreeMap;

use seatgrid_client_sdk::ids::{HoldId, TripId};
use seatgrid_client_sdk::{
    BeginBundlePayment, CancelBundle, Client, ConfirmBundle, ExtendBundle, Hold, HoldBest,
    HoldBundle, HoldSeason, ReleaseBundle, pb,
};
use serde_json::{Value, json};

use crate::exchanges::links_json;
use crate::protocol::{Request, Result, names_json, with_id};

pub(crate) async fn bundle(client: &Client, request: &Request) -> Result<Value> {
    let id = request.hold_id()?;
    if request.op == "hold_bundle" {
        let part = |trip: TripId| Hold::seats(&trip, &request.seats).if_names(request.if_names);
        let parts = request.trips()?.into_iter().map(part);
        let bundle = HoldBundle::new(parts).id(id).final_refusal(request.final_refusal);
        return bundle_json(&client.hold_bundle(bundle).await?);
    }
    let trip = request.trip()?;
    bundle_json(&match request.op.as_str() {
        "extend_bundle" => {
            let extend = ExtendBundle::new(&trip, id).ttl(request.ttl().unwrap_or_default());
            client.extend_bundle(with_id!(request, extend)).await?
        }
        "begin_bundle_payment" => {
            let payment = with_id!(request, BeginBundlePayment::new(&trip, id));
            client.begin_bundle_payment(payment).await?
        }
        "confirm_bundle" => client.confirm_bundle(ConfirmBundle::new(&trip, id)).await?,
        "release_bundle" => client.release_bundle(ReleaseBundle::new(&trip, id)).await?,
        "cancel_bundle" => client.cancel_bundle(CancelBundle::new(&trip, id)).await?,
        "get_bundle" => client.get_bundle(&trip, id).await?,
        _ => return Err(request.unsupported()),
    })
}

pub(crate) async fn season(client: &Client, request: &Request) -> Result<Value> {
    let name = &request.season;
    Ok(match request.op.as_str() {
        "set_season" => client.set_season(name, &request.trips()?).await.map(|()| json!({}))?,
        "extend_season" => {
            let added = client.add_season_trip(name, &request.trip()?).await?;
            let codes =
                added.unserved.iter().map(|it| it.code().as_str_name().replace("CODE_", ""));
            json!({ "served": added.served, "unserved": Vec::from_iter(codes) })
        }
        "delete_season" => client.delete_season(name).await.map(|()| json!({}))?,
        "list_seasons" => {
            let seasons = client.list_seasons(&request.prefix).await?;
            json!({ "seasons": Vec::from_iter(seasons.iter().map(|season| &season.name)) })
        }
        "get_season" => {
            let get =
                pb::GetSeasonRequest { name: name.clone(), seats: true, ..Default::default() };
            let found = client.get_season(get).await?;
            let trips = found.season.unwrap_or_default().trip_ids;
            let names_id = names_json(found.names_id);
            json!({ "trips": trips, "free_seats": found.free_seats, "names_id": names_id })
        }
        "hold_season" => {
            let season = TripId::new(name)?;
            let hold = match request.quantity {
                0 => {
                    HoldSeason::new(Hold::seats(&season, &request.seats).if_names(request.if_names))
                }
                quantity => {
                    HoldSeason::new(HoldBest::new(&season, quantity).if_names(request.if_names))
                }
            };
            let hold = hold.id(request.hold_id()?).final_refusal(request.final_refusal);
            bundle_json(&client.hold_season(hold).await?)?
        }
        _ => return Err(request.unsupported()),
    })
}

pub(crate) fn bundle_json(bundle: &pb::Bundle) -> Result<Value> {
    Ok(json!({
        "bundle_id": HoldId::from_slice(&bundle.bundle_id)?.to_string(),
        "state": bundle.state().as_str_name().trim_start_matches("HOLD_STATE_"),
        "expires_at_ms": bundle.expires_at_ms,
        "parts": BTreeMap::from_iter(bundle.parts.iter().map(|part| (&part.trip_id, &part.seats))),
        "replaces": links_json(&bundle.replaces),
    }))
}
