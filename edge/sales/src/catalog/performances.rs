//! The trips behind an event's shows: one leg, from the start of the show to its end.

use std::collections::HashMap;

use base::error::{Error, Result};
use base::store::sql;
use base::time::Time;
use client_sdk::ids::{CommandId, HoldId};
use client_sdk::{OpenTrip, UpdateTrip, pb};
use gateway::inventory::open::{LayoutFile, file_warning};
use identity::audit::{self, Actor};
use identity::orgs::{Member, Org, plans};
use serde::Deserialize;
use serde_json::json;
use utoipa::ToSchema;

use super::events::Event;
use super::facilities::{self, Facility, Need};
use super::known_prices::{self, Siblings};
use super::pricing::{self, Price};
use super::show_view::ShowView;
use super::shows::{self, Offer, Show};
use super::time_zones::{self, TimeZones};
use super::{edit, halls, publish};
use crate::app::App;

/// How long an organisation's trip stays in the cluster, and counts towards its plan, once it is
/// over.
pub const ARCHIVE_AFTER_MS: u64 = 7 * 86_400_000;

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct ShowRequest {
    starts_at: Time,
    ends_at: Option<Time>,
    /// Give this or `hall_id`.
    layout: Option<LayoutFile>,
    /// The show gets a copy of this hall's layout.
    hall_id: Option<String>,
    /// Fails with `HALL_BUSY` if the hall has another show at the same time.
    /// False allows that.
    #[schema(default = true)]
    if_hall_free: Option<bool>,
    /// The default is the organisation's. It is required if that has none.
    #[schema(example = "Europe/Berlin")]
    time_zone: Option<String>,
    #[schema(example = "EUR")]
    currency: String,
    prices: Vec<Price>,
    #[serde(default)]
    waiting_room: bool,
}

/// `unique` names the trip, so that a retry finds it again. An organizer is no `staff`.
pub(super) async fn create(
    app: &App,
    actor: Actor<'_>,
    staff: Option<&Member>,
    event: &Event,
    org: &Org,
    unique: CommandId,
    body: ShowRequest,
) -> Result<ShowView> {
    let zone = time_zones::chosen(app, org, "time_zone", body.time_zone.as_deref())?;
    let mut offer = Offer::new(&body.currency, body.prices, body.waiting_room)?
        .time_zones(TimeZones::all(&zone));
    let (document, hall) = match (&body.layout, &body.hall_id) {
        (Some(file), None) => (file.parse(app, Some(org)).await?, None),
        (None, Some(id)) => halls::layout(app, org, id).await.map(|it| (it.0, Some(it.1)))?,
        _ => return Err(Error::invalid("layout", "give either a layout or a hall_id")),
    };
    // Checked first, so that invalid prices leave no trip behind.
    pricing::check_payable(&app.config, &offer.currency, &offer.prices)?;
    let zones = Vec::from_iter(document.layout.zones.iter().map(|zone| &*zone.name));
    pricing::check(&offer.prices, &zones)?;
    if let Some(staff) = staff {
        let zones = Vec::from_iter(zones.into_iter().map(str::to_owned));
        let siblings = Siblings::Event(&event.id);
        offer.prices = known_prices::for_new(app, staff, siblings, &offer, &zones).await?;
    }
    let stops = stops(event, body.starts_at, body.ends_at)?;
    let mut rules = event.rules(pb::SaleRules {
        close_at_departure: true,
        archive_after_ms: ARCHIVE_AFTER_MS,
        ..Default::default()
    });
    if let Some(hall) = &hall {
        rules = hall.sale_rules(rules)?;
    }
    let trip = org.trip_id(&format!("{}/{unique}", event.slug))?;
    // The cluster limits titles to 256 bytes. The shop shows the event's full name.
    let title = &event.name[..event.name.floor_char_boundary(256)];
    let id = shows::id_of(trip.as_str());
    let mut need = None;
    // A retry must not be refused for what has happened since.
    if let Some(hall) = &body.hall_id
        && body.if_hall_free != Some(false)
        && shows::find(&app.store, &id).await?.is_none()
    {
        need = Some(Need::of_new_trip(Facility::Hall(hall), &org.id, &id, &event.name, &stops));
    }
    let open = OpenTrip::from_document(&trip, &document).title(title).stops(stops).rules(rules);
    let create = async {
        let open = app.cluster.call(&trip, |client| client.open_trip(open));
        plans::with_trip(app, org, &trip, open).await?;
        if publish::run(app, &trip, &offer, Some(&event.id)).await?.is_some() {
            let details =
                json!({"event": event.slug, "prices": offer.prices, "hall_id": body.hall_id});
            audit::submit(&app.store, actor, "show.create", &id, details).await?;
        }
        match &hall {
            Some(hall) => hall.assign(app, &id).await,
            None => Ok(()),
        }
    };
    facilities::if_free(app, need, Box::pin(create)).await?;
    let mut view = ShowView::load(app, &shows::get(&app.store, &id).await?).await?;
    if body.layout.is_some() {
        view.warning = file_warning(&document.warnings);
    }
    Ok(view)
}

fn stops(event: &Event, start: Time, end: Option<Time>) -> Result<Vec<pb::Stop>> {
    if start.has_passed() || event.sale_start_at >= Some(start) {
        return Err(Error::invalid("starts_at", "must be in the future and after the sale starts"));
    }
    if end.is_some_and(|end| end <= start) {
        return Err(Error::invalid("ends_at", "must be after starts_at"));
    }
    let departure_ms = Time::to_wire(Some(start));
    let arrival_ms = Time::to_wire(end);
    Ok(vec![
        pb::Stop { name: "start".into(), departure_ms, ..Default::default() },
        pb::Stop { name: "end".into(), arrival_ms, ..Default::default() },
    ])
}

/// Gives the event's upcoming shows its present sale rules.
pub(super) async fn update_rules(app: &App, event: &Event) -> Result<()> {
    let select = "SELECT * FROM shows WHERE event_id = $1 AND trip_state IN ('open', 'unpriced')
        AND (listed_until IS NULL OR listed_until > $2)";
    for show in sql!(select, event.id, Time::now()).all::<Show>(&app.store.reader).await? {
        let present = edit::live_trip(app, &show).await?.rules.unwrap_or_default();
        let rules = event.rules(present);
        if rules != present {
            let change = pb::TripUpdate::of_all_rules(rules);
            edit::update(app, UpdateTrip::new(&show.trip_id, change), None).await?;
        }
    }
    Ok(())
}

/// Counts the cluster's live holds and bookings that were made through another interface or
/// transferred. It stops at the first of the event's shows that has any.
pub(super) async fn bookings_outside_shop(app: &App, event: &str) -> Result<i64> {
    let select = "SELECT * FROM shows WHERE event_id = $1 AND trip_state IN ('open', 'unpriced')";
    for show in sql!(select, event).all::<Show>(&app.store.reader).await? {
        let holds = match app.cluster.trip_with_holds(&show.trip_id).await {
            Ok((trip, holds)) if show.terms.describe(&trip) && !holds.is_empty() => holds,
            Err(error) if !error.is(pb::Code::TripNotFound) => return Err(error),
            _ => continue,
        };
        let select = "SELECT COALESCE(hold_id, id), user_id FROM bookings WHERE show_id = $1";
        let buyers: Vec<(String, String)> = sql!(select, show.id).all(&app.store.reader).await?;
        let buyers: HashMap<_, _> = buyers.into_iter().collect();
        let mut count = 0;
        for hold in holds.into_iter().filter(|hold| hold.split_of.is_empty()) {
            let id = HoldId::from_slice(&hold.hold_id)?.to_string();
            count += i64::from(buyers.get(&id) != Some(&hold.buyer_id));
        }
        if count > 0 {
            return Ok(count);
        }
    }
    Ok(0)
}
