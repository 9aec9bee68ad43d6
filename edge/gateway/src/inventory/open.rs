//! Opening a trip from a layout sent over HTTP.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, IdempotencyKey, Json};
use base::validate;
use client_sdk::layout::Layout;
use client_sdk::{OpenTrip, new_command_id};
use identity::auth::Manager;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::receipt::Outcome;
use super::views::{Rules, Stop};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(open_trip))
}

/// A layout file: its JSON object, or its text.
#[derive(Deserialize, ToSchema)]
#[schema(value_type = Value, example = json!({
    "name": "Minibus",
    "zones": [{"name": "Standard"}],
    "rows": [{"from": 1, "to": 5, "pattern": "AB_C"}]
}))]
pub struct LayoutFile(Box<serde_json::value::RawValue>);

impl LayoutFile {
    /// The file's text, in the form that [`Layout::parse`] reads.
    pub fn text(&self) -> String {
        serde_json::from_str(self.0.get()).unwrap_or_else(|_| self.0.get().to_owned())
    }

    /// Runs on a blocking thread, because a few lines can expand to 200,000 seats.
    pub async fn parse(self) -> Result<Layout> {
        let parsed =
            tokio::task::spawn_blocking(move || match serde_json::from_str(self.0.get()) {
                Ok(Value::String(text)) => Layout::parse("text", &text),
                _ => Layout::parse("object", self.0.get()),
            });
        parsed.await.map_err(Error::internal)?.map_err(|error| Error::invalid("layout", error))
    }
}

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
struct OpenTripRequest {
    #[schema(min_length = 1, max_length = 128)]
    trip_id: String,
    layout: LayoutFile,
    #[serde(default)]
    title: String,
    /// At least two. None means a single leg.
    #[serde(default)]
    stops: Vec<Stop>,
    #[serde(default)]
    rules: Rules,
    /// Identifies the trip in the timetable that it comes from.
    #[serde(default)]
    source_key: String,
}

#[derive(Serialize, ToSchema)]
struct OpenedTrip {
    trip_id: String,
    places: u32,
    legs: u32,
    replayed: bool,
}

/// Open a trip for sale
#[utoipa::path(post, path = "/api/v1/trips",
    security(("api_key" = ["manage"])), responses((status = 201, body = Data<OpenedTrip>)))]
async fn open_trip(
    State(app): State<App>,
    Manager(api_key): Manager,
    key: IdempotencyKey,
    Json(body): Json<OpenTripRequest>,
) -> Result<Outcome<OpenedTrip>> {
    let trip = body.trip_id.parse()?;
    let mut open = OpenTrip::new(&trip, &body.layout.parse().await?)
        .title(validate::line("title", &body.title, 0..=256)?)
        .stops(body.stops.iter().map(Stop::to_wire).collect::<Result<_>>()?)
        .rules(body.rules.into());
    open.id = Some(key.command_id(&api_key.id).unwrap_or_else(new_command_id));
    let open = open.source_key(body.source_key);
    let opened = app.cluster.call(&trip, |client| client.send(open)).await?;
    let (places, legs, replayed) = (opened.value.places, opened.value.legs, opened.replayed);
    Ok(Outcome::new(replayed, OpenedTrip { trip_id: body.trip_id, places, legs, replayed })
        .created())
}
