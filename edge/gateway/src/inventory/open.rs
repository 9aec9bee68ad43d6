//! Opening a trip from a layout sent over HTTP.

use axum::extract::State;
use base::error::{Error, Result};
use base::http::{Data, IdempotencyKey, Json};
use base::validate;
use client_sdk::layout::{LayoutDocument, Problem};
use client_sdk::{OpenTrip, new_command_id};
use identity::orgs::Org;
use identity::orgs::plans::{self, Resource};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;
use utoipa_axum::routes;

use super::access::{self, Manager};
use super::receipt::Outcome;
use super::views::{Rules, Stop};
use crate::app::{App, Routes};

pub(super) fn routes() -> Routes {
    Routes::new().routes(routes!(open_trip))
}

/// A layout file: its JSON object, or its text. A seat list with a column mapping is
/// `{"seat_list": TEXT, "columns": "Wagon=coach, Note=ignore"}`.
#[derive(Deserialize, ToSchema)]
#[schema(value_type = Value, example = json!({
    "name": "Minibus",
    "zones": [{"name": "Standard"}],
    "rows": [{"from": 1, "to": 5, "pattern": "AB_C"}]
}))]
pub struct LayoutFile(Box<serde_json::value::RawValue>);

/// The text of a layout file, and what its columns mean if it is a seat list.
#[derive(Clone, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct LayoutText {
    #[serde(rename = "seat_list")]
    text: String,
    #[serde(default)]
    columns: String,
}

impl From<String> for LayoutText {
    fn from(text: String) -> Self {
        Self { text, columns: String::new() }
    }
}

impl LayoutText {
    /// Returns the document that was parsed from this, and the text that gives it again later.
    pub async fn into_stored(self, document: LayoutDocument) -> Result<(LayoutDocument, String)> {
        let convert = move || {
            let text = document.text_to_store(&self.text, &self.columns);
            (document, text)
        };
        tokio::task::spawn_blocking(convert).await.map_err(Error::internal)
    }
}

impl LayoutFile {
    pub fn text(&self) -> LayoutText {
        let json = self.0.get();
        let plain = || serde_json::from_str(json).unwrap_or_else(|_| json.to_owned());
        serde_json::from_str(json).unwrap_or_else(|_| LayoutText::from(plain()))
    }

    pub async fn parse(&self, app: &App, org: Option<&Org>) -> Result<LayoutDocument> {
        let form = if self.0.get().starts_with('"') { "text" } else { "object" };
        parse_layout(app, org, form, self.text()).await
    }
}

/// A few lines can expand to 200,000 seats, so this runs on a blocking thread and stops at the
/// first row that exceeds the organisation's plan. `file` names the text in errors.
pub async fn parse_layout(
    app: &App,
    org: Option<&Org>,
    file: &'static str,
    LayoutText { text, columns }: LayoutText,
) -> Result<LayoutDocument> {
    let plan = org.map(|org| plans::of(app, org)).transpose()?.unwrap_or_default();
    let max_seats = plan.places.unwrap_or(u32::MAX) as usize;
    let parse = move || LayoutDocument::parse_mapped(file, &text, &columns, max_seats);
    let parsed = tokio::task::spawn_blocking(parse).await.map_err(Error::internal)?;
    let places = match parsed.as_ref().map_err(|error| &*error.problem) {
        Ok(LayoutDocument { layout, .. }) => {
            layout.seat_count() as i64 + layout.general_admission_capacity().cast_signed()
        }
        Err(Problem::OutOfRange { what: "seats", found, .. }) => *found,
        Err(_) => 0,
    };
    if let Some(org) = org {
        plans::check(app, org, Resource::Places, places)?;
    }
    parsed.map_err(|error| {
        let mut invalid = Error::invalid("layout", &error);
        if let Problem::OpenMapping(open) = &*error.problem {
            invalid = invalid.detail("open_mapping", serde_json::json!(open));
        }
        error.hint().into_iter().fold(invalid, |invalid, hint| invalid.detail("hint", hint))
    })
}

/// The warnings of a layout file, as the `warning` of a response.
pub fn file_warning(warnings: &[String]) -> Option<String> {
    (!warnings.is_empty()).then(|| format!("layout file, {}", warnings.join("; ")))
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
    /// Present if the positions and labels of the layout were not stored, or if parts of a seat
    /// list were not used.
    #[serde(skip_serializing_if = "Option::is_none")]
    warning: Option<String>,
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
    api_key.require_trip(&body.trip_id)?;
    let org = access::org_of(&app, &api_key).await?;
    let document = body.layout.parse(&app, org.as_ref()).await?;
    let mut open = OpenTrip::from_document(&trip, &document)
        .title(validate::line("title", &body.title, 0..=256)?)
        .stops(body.stops.iter().map(Stop::to_wire).collect::<Result<_>>()?)
        .rules(body.rules.into());
    open.id = Some(key.command_id(&api_key.id).unwrap_or_else(new_command_id));
    let open = open.source_key(body.source_key);
    let open = app.cluster.call(&trip, |client| client.send(open));
    let opened = match &org {
        Some(org) => plans::with_trip(&app, org, &trip, open).await?,
        None => open.await?,
    };
    let places = opened.value.places;
    let legs = opened.value.legs;
    let replayed = opened.replayed;
    let warning = file_warning(&document.warnings);
    let opened = OpenedTrip { trip_id: body.trip_id, places, legs, replayed, warning };
    Ok(Outcome::new(replayed, opened).created())
}
