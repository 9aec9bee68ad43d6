//! Events: an organizer's group of shows with common sale rules.

use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use super::shows::search_text;
use crate::error::{Code, Error, Result};
use crate::store::{Store, Transaction, row, sql, text_enum};
use crate::time::Time;
use crate::{ids, validate};

const DEFAULT_MAX_PER_USER: u32 = 4;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = EventStatus)]
pub(crate) enum Status {
    Draft,
    Published,
    Cancelled,
}
text_enum!(Status);

#[derive(Clone, Serialize, ToSchema)]
pub(crate) struct Event {
    pub(crate) id: String,
    pub(crate) organizer_id: String,
    pub(super) slug: String,
    pub(super) name: String,
    description: String,
    venue: String,
    pub(super) status: Status,
    pub(super) sale_start_at: Option<Time>,
    /// Tickets that one user may have for each show.
    pub(super) max_per_user: u32,
}
row!(Event: id, organizer_id, slug, name, description, venue, status, sale_start_at, max_per_user);

/// Creating an event needs `slug` and `name`. In an update, omitted fields keep their value.
#[derive(Default, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(crate) struct EventRequest {
    #[schema(pattern = "^[a-z0-9-]{1,64}$")]
    pub(crate) slug: Option<String>,
    pub(crate) name: Option<String>,
    pub(crate) description: Option<String>,
    pub(crate) venue: Option<String>,
    pub(crate) status: Option<Status>,
    pub(crate) sale_start_at: Option<Time>,
    #[schema(minimum = 1, maximum = 1000)]
    pub(crate) max_per_user: Option<u32>,
}

impl Event {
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
        Ok(Self {
            name: validate::line("name", &request.name.unwrap_or(self.name), 1..=200)?,
            description: validate::paragraphs("description", &description, 0..=10_000)?,
            venue: validate::line("venue", &request.venue.unwrap_or(self.venue), 0..=200)?,
            status: request.status.unwrap_or(self.status),
            sale_start_at: request.sale_start_at.or(self.sale_start_at),
            max_per_user: validate::number("max_per_user", max_per_user, 1..=1000)?,
            ..self
        })
    }

    /// Returns the number of shows.
    pub(super) async fn copy_to_shows(&self, tx: &mut Transaction) -> Result<u64> {
        let update = "UPDATE shows SET title = $2, venue = $3, status = $4, search_text = $5
            WHERE event_id = $1";
        let search = search_text([&self.name, &self.venue]);
        sql!(update, self.id, self.name, self.venue, self.status, search).execute(&mut **tx).await
    }

    /// Writes the event and its shows, and returns the number of shows.
    async fn save(&self, tx: &mut Transaction) -> Result<u64> {
        let update = "UPDATE events SET name = $2, description = $3, venue = $4, status = $5,
            sale_start_at = $6, max_per_user = $7 WHERE id = $1";
        let Self { id, name, description, venue, status, sale_start_at, max_per_user, .. } = self;
        sql!(update, id, name, description, venue, status, sale_start_at, max_per_user)
            .execute(&mut **tx)
            .await?;
        self.copy_to_shows(tx).await
    }
}

/// Returns `None` if the slug is taken.
pub(crate) async fn create(
    store: &Store,
    organizer: &str,
    request: EventRequest,
) -> Result<Option<Event>> {
    let slug = request.slug.clone().unwrap_or_default();
    let allowed = |byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-');
    if !(1..=64).contains(&slug.len()) || !slug.bytes().all(allowed) {
        return Err(Error::invalid("slug", "must be 1 to 64 lowercase letters, digits or hyphens"));
    }
    let insert = "INSERT INTO events
        (id, organizer_id, slug, name, description, venue, status, max_per_user, created_at)
        VALUES ($1, $2, $3, '', '', '', 'published', $4, $5) ON CONFLICT DO NOTHING RETURNING *";
    let insert = sql!(insert, ids::new(), organizer, slug, DEFAULT_MAX_PER_USER, Time::now());
    let mut tx = store.begin().await?;
    let Some(blank) = insert.optional::<Event>(&mut *tx).await? else { return Ok(None) };
    let event = blank.updated(request)?;
    event.save(&mut tx).await?;
    tx.commit().await?;
    Ok(Some(event))
}

pub(super) async fn update(store: &Store, id: &str, request: EventRequest) -> Result<Event> {
    let mut tx = store.begin().await?;
    let old = lock(&mut tx, id).await?;
    let old_rules = (old.sale_start_at, old.max_per_user);
    let event = old.updated(request)?;
    if event.save(&mut tx).await? > 0 && old_rules != (event.sale_start_at, event.max_per_user) {
        let message = "sale_start_at and max_per_user are fixed once the event has shows";
        return Err(Code::CONFLICT.error(message));
    }
    tx.commit().await?;
    Ok(event)
}

/// Takes the event and its shows off sale. The rows stay, because past bookings refer to them.
pub(super) async fn cancel(store: &Store, id: &str) -> Result<Event> {
    let select = "SELECT COUNT(*) FROM bookings b JOIN shows ON shows.id = b.show_id
        WHERE event_id = $1 AND (b.status IN ('confirming', 'review', 'confirmed')
            OR b.status IN ('reserved', 'paying') AND expires_at > $2)";
    let mut tx = store.begin().await?;
    let event = Event { status: Status::Cancelled, ..lock(&mut tx, id).await? };
    let live = sql!(select, id, Time::now()).count(&mut *tx).await?;
    if live > 0 {
        return Err(Code::CONFLICT.error("the event has live bookings").detail("bookings", live));
    }
    event.save(&mut tx).await?;
    tx.commit().await?;
    Ok(event)
}

pub(super) async fn lock(tx: &mut Transaction, id: &str) -> Result<Event> {
    let lock = "UPDATE events SET name = name WHERE id = $1 AND status <> 'cancelled' RETURNING *";
    sql!(lock, id).optional(&mut **tx).await?.ok_or_else(|| Error::not_found("event"))
}

pub(crate) async fn by_slug(store: &Store, slug: &str) -> Result<Event> {
    let select = sql!("SELECT * FROM events WHERE slug = $1 AND status <> 'cancelled'", slug);
    select.optional(&store.reader).await?.ok_or_else(|| Error::not_found("event"))
}

pub(crate) async fn get(store: &Store, id: &str) -> Result<Event> {
    sql!("SELECT * FROM events WHERE id = $1", id).one(&store.reader).await
}
