//! Joining a waitlist.

use std::sync::Arc;

use base::error::{Code, Error, Result};
use base::store::sql;
use base::time::Time;
use base::{crash, ids, validate};
use client_sdk::ids::{CommandId, Legs};
use client_sdk::new_command_id;
use gateway::inventory::holds;
use identity::accounts::users;
use metrics::counter;
use sales::admission::gate::{self, Access};
use sales::admission::incarnation;
use sales::admission::items::{Item, ReserveRequest};
use sales::admission::pass::QueueHeaders;
use sales::catalog::base_fares::BaseFares;
use sales::catalog::names::{self, NamesId};
use sales::catalog::shows::Show;
use sales::catalog::stop_indexes;
use sales::orders::ride::Ride;
use sales::pricing::Passenger;
use serde::Deserialize;
use unicode_normalization::UnicodeNormalization as _;
use utoipa::ToSchema;

use super::entries::{self, Entry, Status};
use super::party::{Party, Stops};
use super::{inventory, sync};
use crate::app::App;
use crate::waiting_room;

const ALREADY_WAITING: Code = Code::new("ALREADY_WAITING", 409);
const TOO_MANY_WAITLISTS: Code = Code::new("TOO_MANY_WAITLISTS", 409);
const MAX_PARTY: u32 = 100;

#[derive(Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct WaitlistRequest {
    show_id: String,
    /// One per ticket.
    #[schema(min_items = 1, max_items = 100)]
    passengers: Vec<Passenger>,
    /// Defaults to any numbered seats, or to the show's only zone.
    zone: Option<String>,
    /// Accepts only seats next to each other.
    #[serde(default)]
    adjacent: bool,
    from_stop: Option<u16>,
    to_stop: Option<u16>,
    /// The `names_id` of the show that the zone and the stops were chosen from.
    if_names: Option<NamesId>,
}

/// Returns the entry, and whether this request created it. A user has one open entry per show, so a
/// repeated request finds the first even without a `key`.
pub(super) async fn join(
    app: &App,
    user: &str,
    key: Option<CommandId>,
    queue: &QueueHeaders,
    request: WaitlistRequest,
) -> Result<(Entry, bool)> {
    let show = app.shows.published(&request.show_id).await?;
    let stops = [request.from_stop, request.to_stop];
    let show = stop_indexes::as_seen(app, show, request.if_names, stops).await?;
    let legs = show.terms.legs(holds::legs(request.from_stop, request.to_stop)?)?;
    let new = new_entry(app, &show, legs, user, key.unwrap_or_else(new_command_id), request)?;
    if let Some(former) = stored(app, &new).await?
        && former.incarnation != new.incarnation
    {
        // Closes an entry for an earlier trip with the same id.
        sync::run(app, &former.id).await?;
    }
    let mut is_new = false;
    if stored(app, &new).await?.is_none() {
        ensure_fare(app, &show, legs, new.party.zone.as_deref()).await?;
        admit(app, &show, legs, &new, queue).await?;
        is_new = insert(app, &new).await?;
        crash::point("waitlist_recorded");
    }
    let entry = stored(app, &new).await?;
    let entry = entry.ok_or_else(|| Code::CONFLICT.error("the entry has just changed; retry"))?;
    if entry.show_id != new.show_id || !entry.party.is_repeated_by(&new.party, &show) {
        if entry.id == new.id {
            return Err(Error::key_reused());
        }
        let error = ALREADY_WAITING.error("you are already on this waitlist");
        return Err(error.detail("entry_id", entry.id));
    }
    // After an update of the trip, the check below joins with the translated stops and zone.
    if is_new
        && let Err(error) = inventory::join(app, &show, &entry, legs).await
        && !names::is_changed(&error)
    {
        // Otherwise the outcome is unknown, and the next check completes the entry.
        if error.status() < 500 {
            let delete = "DELETE FROM waitlist_entries WHERE id = $1 AND status = 'joining'";
            sql!(delete, entry.id).execute(&app.store.writer).await?;
        }
        return Err(error);
    }
    counter!("waitlist_joins_total").increment(is_new.into());
    sync::run(app, &entry.id).await?;
    Ok((entries::get(&app.store, &entry.id).await?, is_new))
}

/// A party must not wait for a place that it could not buy. Without a zone, it can get any seat.
async fn ensure_fare(app: &App, show: &Show, legs: Legs, wanted: Option<&str>) -> Result<()> {
    let fares = BaseFares::load(app, show, legs).await?;
    for zone in &show.terms.zones {
        let Err(cause) = fares.of(zone) else { continue };
        match wanted {
            Some(name) if name == zone.name => return Err(cause.refusal(name)),
            None if !zone.general_admission => {
                let reason = format!("is required, because {} has no price", zone.name);
                return Err(Error::invalid("zone", reason));
            }
            _ => {}
        }
    }
    Ok(())
}

fn new_entry(
    app: &App,
    show: &Show,
    legs: Legs,
    user: &str,
    key: CommandId,
    request: WaitlistRequest,
) -> Result<Entry> {
    let quantity = validate::number("passengers", request.passengers.len() as u32, 1..=MAX_PARTY)?;
    let zones = &show.terms.zones;
    let numbered = Vec::from_iter(zones.iter().filter(|zone| !zone.general_admission));
    // Without a zone, the cluster chooses among all seats.
    let sells_all_seats = show.terms.off_sale.iter().all(|zone| zone.general_admission);
    let zone = match (request.zone, zones.as_slice()) {
        (Some(name), _) => {
            show.terms.ensure_for_sale(&name)?;
            let zone = zones.iter().find(|zone| zone.name.nfc().eq(name.nfc()));
            Some(zone.ok_or_else(|| Error::invalid("zone", "is not a zone of this show"))?)
        }
        (None, _) if !numbered.is_empty() && sells_all_seats => None,
        (None, _) if numbered.len() == 1 => Some(numbered[0]),
        (None, [only]) => Some(only),
        (None, _) => return Err(Error::invalid("zone", "is required for this show")),
    };
    Ok(Entry {
        id: ids::derive(&["waitlist", &key.to_string()]).to_string(),
        tenant_id: show.tenant_id.clone(),
        user_id: user.to_owned(),
        show_id: show.id.clone(),
        hold_id: new_command_id().into(),
        party: Party {
            stops: Stops::new(show, legs),
            zone: zone.map(|zone| zone.name.clone()),
            adjacent: request.adjacent && zone.is_none_or(|zone| !zone.general_admission),
            passengers: request.passengers,
            names_id: show.terms.names_id,
        },
        quantity,
        status: Status::Joining,
        created_at: Time::now(),
        incarnation: incarnation::of(show),
        ride: Some(Ride::new(show, legs.from(), legs.to(), &app.config)),
        end_reason: None,
        revision: 0,
    })
}

/// The entry with the same id, or else the user's open entry for the show.
async fn stored(app: &App, new: &Entry) -> Result<Option<Entry>> {
    let select = "SELECT * FROM waitlist_entries
        WHERE user_id = $2 AND (id = $1 OR show_id = $3 AND ended_at IS NULL)
        ORDER BY id = $1 DESC LIMIT 1";
    sql!(select, new.id, new.user_id, new.show_id).optional(&app.store.reader).await
}

/// Joining holds free places at once, so it passes the same checks as reserving them.
async fn admit(
    app: &App,
    show: &Arc<Show>,
    legs: Legs,
    new: &Entry,
    queue: &QueueHeaders,
) -> Result<()> {
    let request = ReserveRequest {
        quantity: Some(new.quantity),
        from_stop: Some(legs.from()),
        to_stop: Some(legs.to()),
        ..ReserveRequest::default()
    };
    let items = [Item::new(show.clone(), request)?];
    // The waitlist gets the places of an unpaid hold before the buyers that wait for them.
    let needs_pass = waiting_room::is_waiting(app, show).await?;
    let access = if needs_pass { Access::Pass(queue) } else { Access::Waitlist };
    let admitted = gate::admit(app, &new.user_id, &items, access).await?;
    admitted.refusal(app).await?.map_or(Ok(()), Err)
}

/// Returns false if a concurrent request was first.
async fn insert(app: &App, entry: &Entry) -> Result<bool> {
    let Entry { id, tenant_id, user_id, show_id, hold_id, party, quantity, created_at, .. } = entry;
    let mut tx = app.store.begin().await?;
    // Locks the user's row, so that concurrent requests cannot exceed the limit.
    users::lock(&mut tx, user_id).await?;
    let count = "SELECT COUNT(*) FROM waitlist_entries
        WHERE user_id = $1 AND show_id <> $2 AND ended_at IS NULL";
    let limit = app.config.waitlist.max_entries_per_user.get();
    if sql!(count, user_id, show_id).count(&mut *tx).await? >= i64::from(limit) {
        return Err(TOO_MANY_WAITLISTS.error(format!("you can be on at most {limit} waitlists")));
    }
    let insert = "INSERT INTO waitlist_entries
        (id, tenant_id, user_id, show_id, hold_id, party, quantity, status, check_at, created_at,
            incarnation, ride)
        VALUES ($1, $2, $3, $4, $5, $6, $7, 'joining', $8, $9, $10, $11) ON CONFLICT DO NOTHING";
    let insert = sql!(insert, id, tenant_id, user_id, show_id, hold_id, party, quantity);
    // A job takes over if this request has not finished by then.
    let check_at = created_at.plus_ms(app.config.saga.step_timeout_ms.get().into());
    let insert = insert.bind(&check_at).bind(created_at).bind(&entry.incarnation).bind(&entry.ride);
    let inserted = insert.execute(&mut *tx).await?;
    tx.commit().await?;
    Ok(inserted == 1)
}
