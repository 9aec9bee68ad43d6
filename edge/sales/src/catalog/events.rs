//! Events: an organisation's group of shows with common sale rules.

use base::error::{Code, Error, Result};
use base::jobs::Payload as _;
use base::store::{Store, Transaction, row, sql, text_enum};
use base::time::Time;
use base::version::Version;
use base::{ids, validate};
use client_sdk::pb;
use identity::accounts::users::Role;
use identity::audit::{self, Actor};
use identity::auth::Principal;
use identity::orgs::{self, Org, personal};
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::performances;
use super::shows::{RECENT_S, search_text};
use super::sync::FollowShow;
use crate::app::App;

const DEFAULT_MAX_PER_USER: u32 = 4;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = EventStatus)]
pub enum Status {
    Draft,
    Published,
    Cancelled,
}
text_enum!(Status);

#[derive(Clone, Serialize, ToSchema)]
pub struct Event {
    pub id: String,
    #[serde(rename = "organisation_id")]
    pub tenant_id: String,
    pub organizer_id: String,
    pub(super) slug: String,
    pub(super) name: String,
    pub(super) description: String,
    venue: String,
    pub(super) status: Status,
    pub(super) sale_start_at: Option<Time>,
    /// Tickets that one user may have for each show.
    pub(super) max_per_user: u32,
    /// Tickets that one user may have for all shows together. Null sets no limit.
    max_total_per_user: Option<u32>,
}
row!(Event: id, tenant_id, organizer_id, slug, name, description, venue, status, sale_start_at,
    max_per_user, max_total_per_user);

/// Creating an event needs `slug` and `name`. In an update, omitted fields keep their value.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub struct EventRequest {
    #[schema(pattern = "^[a-z0-9-]{1,64}$")]
    pub slug: Option<String>,
    pub name: Option<String>,
    pub description: Option<String>,
    pub venue: Option<String>,
    pub status: Option<Status>,
    pub sale_start_at: Option<Time>,
    #[schema(minimum = 1, maximum = 1000)]
    pub max_per_user: Option<u32>,
    /// Tickets that one user may have for all shows together. Null removes the limit.
    #[serde(default, deserialize_with = "present")]
    #[schema(value_type = Option<u32>, minimum = 1, maximum = 10000)]
    pub max_total_per_user: Option<Option<u32>>,
    pub if_version: Option<Version>,
}

/// Tells null from an omitted field.
fn present<'de, D: Deserializer<'de>>(value: D) -> Result<Option<Option<u32>>, D::Error> {
    Option::deserialize(value).map(Some)
}

impl Event {
    pub(super) fn rules(&self, base: pb::SaleRules) -> pb::SaleRules {
        pb::SaleRules {
            sale_opens_at_ms: Time::to_wire(self.sale_start_at),
            max_seats_per_buyer: self.max_per_user,
            ..base
        }
    }

    fn updated(self, request: EventRequest) -> Result<Self> {
        if request.slug.is_some_and(|slug| slug != self.slug) {
            return Err(Error::invalid("slug", "cannot be changed"));
        }
        if request.status == Some(Status::Cancelled) {
            return Err(Error::invalid(
                "status",
                "must be draft or published; use DELETE to cancel",
            ));
        }
        let description = request.description.unwrap_or(self.description);
        let max_per_user = request.max_per_user.unwrap_or(self.max_per_user);
        let max_total_per_user = request.max_total_per_user.unwrap_or(self.max_total_per_user);
        validate::number("max_total_per_user", max_total_per_user.unwrap_or(1), 1..=10_000)?;
        Ok(Self {
            name: validate::line("name", &request.name.unwrap_or(self.name), 1..=200)?,
            description: validate::paragraphs("description", &description, 0..=10_000)?,
            venue: validate::line("venue", &request.venue.unwrap_or(self.venue), 0..=200)?,
            status: request.status.unwrap_or(self.status),
            sale_start_at: request.sale_start_at.or(self.sale_start_at),
            max_per_user: validate::number("max_per_user", max_per_user, 1..=1000)?,
            max_total_per_user,
            ..self
        })
    }

    /// Gives these shows of the event its name, venue, status and total limit.
    pub(super) async fn copy_to(&self, tx: &mut Transaction, shows: &[&str]) -> Result<()> {
        let update = "UPDATE shows SET title = $2, venue = $3, status = $4, search_text = $5,
            max_total_per_user = $7 WHERE event_id = $1 AND id = $6";
        let search = search_text([&self.name, &self.venue]);
        for show in shows {
            let update = sql!(update, self.id, self.name, self.venue, self.status, search, show);
            update.bind(&self.max_total_per_user).execute(&mut **tx).await?;
        }
        Ok(())
    }

    async fn copy_to_shows(&self, tx: &mut Transaction) -> Result<()> {
        let select = "SELECT id FROM shows WHERE event_id = $1 AND (title <> $2 OR venue <> $3)
            AND trip_state IN ('open', 'unpriced') AND (listed_until IS NULL OR listed_until > $4)
            AND EXISTS (SELECT 1 FROM bookings WHERE show_id = shows.id)";
        let changed = sql!(select, self.id, self.name, self.venue, Time::now().minus_s(RECENT_S));
        for (show,) in changed.all(&mut **tx).await? {
            FollowShow(show).job(&self.tenant_id).unique().enqueue(tx).await?;
        }
        let select = "SELECT id FROM shows WHERE event_id = $1
            AND trip_state IN ('open', 'unpriced') AND (title <> $2 OR venue <> $3 OR status <> $4
                OR COALESCE(max_total_per_user, 0) <> $5)";
        let limit = self.max_total_per_user.unwrap_or(0);
        let shows: Vec<(String,)> =
            sql!(select, self.id, self.name, self.venue, self.status, limit).all(&mut **tx).await?;
        self.copy_to(tx, &Vec::from_iter(shows.iter().map(|(id,)| id.as_str()))).await
    }

    /// Writes the event and its shows.
    async fn save(&self, tx: &mut Transaction) -> Result<()> {
        let update = "UPDATE events SET name = $2, description = $3, venue = $4, status = $5,
            sale_start_at = $6, max_per_user = $7, max_total_per_user = $8 WHERE id = $1";
        let Self { id, name, description, venue, status, sale_start_at, max_per_user, .. } = self;
        sql!(update, id, name, description, venue, status, sale_start_at, max_per_user)
            .bind(&self.max_total_per_user)
            .execute(&mut **tx)
            .await?;
        self.copy_to_shows(tx).await
    }
}

pub(super) fn slug_taken() -> Error {
    Code::CONFLICT.error("an event with this slug exists").detail("field", "slug")
}

/// Whether the user manages the organisation's events and shows through `/events` and `/shows`.
pub(super) async fn manages(store: &Store, user: &Principal, tenant: &str) -> Result<bool> {
    Ok(user.role == Role::Admin
        || personal::find(&store.reader, &user.id).await?.is_some_and(|own| own.id == tenant))
}

/// The organisation, if the user may change its events and shows through those routes.
pub(super) async fn managed_org(store: &Store, user: &Principal, tenant: &str) -> Result<Org> {
    if !manages(store, user, tenant).await? {
        return Err(Code::FORBIDDEN.error("this belongs to another organizer"));
    }
    let org = orgs::get(store, tenant).await?;
    if user.role != Role::Admin {
        org.ensure_active()?;
    }
    Ok(org)
}

/// Creates an event in the organizer's own organisation. Returns `None` if the slug is taken.
#[base::boxed]
pub async fn create(
    app: &base::app::App,
    organizer: &str,
    request: EventRequest,
) -> Result<Option<Event>> {
    let mut tx = app.store.begin().await?;
    let org = personal::find_or_create(app, &mut tx, organizer).await?;
    org.ensure_active()?;
    create_in(tx, &org.id, organizer, request).await
}

pub(super) async fn create_in(
    mut tx: Transaction,
    tenant: &str,
    organizer: &str,
    request: EventRequest,
) -> Result<Option<Event>> {
    let slug = request.slug.clone().unwrap_or_default();
    let allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    if !(1..=64).contains(&slug.len()) || !slug.bytes().all(allowed) {
        return Err(Error::invalid("slug", "must be 1 to 64 lowercase letters, digits or hyphens"));
    }
    let insert = "INSERT INTO events
        (id, tenant_id, organizer_id, slug, name, description, venue, status, max_per_user,
            created_at)
        VALUES ($1, $2, $3, $4, '', '', '', 'published', $5, $6) ON CONFLICT DO NOTHING RETURNING *";
    let insert =
        sql!(insert, ids::new(), tenant, organizer, slug, DEFAULT_MAX_PER_USER, Time::now());
    let Some(blank) = insert.optional::<Event>(&mut *tx).await? else { return Ok(None) };
    let event = blank.updated(request)?;
    event.save(&mut tx).await?;
    let actor = Actor::user(tenant, organizer);
    audit::record(&mut tx, actor, "event.create", &event.id, json!({"slug": slug})).await?;
    tx.commit().await?;
    Ok(Some(event))
}

/// New sale rules reach the shows after the commit. If that fails, the same request completes it.
pub(super) async fn update(
    app: &App,
    actor: Actor<'_>,
    id: &str,
    request: EventRequest,
) -> Result<Event> {
    let sets_rules = request.sale_start_at.is_some() || request.max_per_user.is_some();
    let sets_total = request.max_total_per_user.is_some();
    let mut tx = app.store.begin().await?;
    let old = lock(&mut tx, id).await?;
    Version::of(&old).require(request.if_version)?;
    let event = old.updated(request)?;
    event.save(&mut tx).await?;
    let Event { slug, status, sale_start_at, max_per_user, .. } = &event;
    let mut details = json!({
        "slug": slug, "status": status, "sale_start_at": sale_start_at, "max_per_user": max_per_user
    });
    if sets_total {
        details["max_total_per_user"] = json!(event.max_total_per_user);
    }
    audit::record(&mut tx, actor, "event.update", id, details).await?;
    app.store.commit_jobs(tx).await?;
    app.shows.invalidate();
    if sets_rules {
        performances::update_rules(app, &event).await?;
    }
    Ok(event)
}

/// Takes the event and its shows off sale. The rows stay, because past bookings refer to them.
pub(super) async fn cancel(app: &App, actor: Actor<'_>, id: &str) -> Result<Event> {
    let select = "SELECT COUNT(*) FROM bookings b JOIN shows ON shows.id = b.show_id
        WHERE event_id = $1 AND (b.status IN ('confirming', 'review', 'confirmed')
            OR b.status IN ('reserved', 'paying') AND expires_at > $2)";
    let sold_elsewhere = performances::bookings_outside_shop(app, id).await?;
    let mut tx = app.store.begin().await?;
    let event = Event { status: Status::Cancelled, ..lock(&mut tx, id).await? };
    let live = sql!(select, id, Time::now()).count(&mut *tx).await? + sold_elsewhere;
    if live > 0 {
        return Err(Code::CONFLICT.error("the event has live bookings").detail("bookings", live));
    }
    event.save(&mut tx).await?;
    audit::record(&mut tx, actor, "event.delete", id, json!({"slug": event.slug})).await?;
    tx.commit().await?;
    app.shows.invalidate();
    Ok(event)
}

pub(super) async fn lock(tx: &mut Transaction, id: &str) -> Result<Event> {
    let lock = "UPDATE events SET name = name WHERE id = $1 AND status <> 'cancelled' RETURNING *";
    sql!(lock, id).optional(&mut **tx).await?.ok_or_else(|| Error::not_found("event"))
}

pub async fn by_slug(store: &Store, slug: &str) -> Result<Event> {
    let select = sql!("SELECT * FROM events WHERE slug = $1 AND status <> 'cancelled'", slug);
    select.optional(&store.reader).await?.ok_or_else(|| Error::not_found("event"))
}

pub async fn of_org(store: &Store, org: &str, slug: &str) -> Result<Event> {
    let event = by_slug(store, slug).await?;
    if event.tenant_id == org { Ok(event) } else { Err(Error::not_found("event")) }
}

pub async fn get(store: &Store, id: &str) -> Result<Event> {
    sql!("SELECT * FROM events WHERE id = $1", id).one(&store.reader).await
}
