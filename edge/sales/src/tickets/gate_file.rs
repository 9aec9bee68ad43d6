//! The file that an offline gate fetches: the public keys, and what has changed about tickets.

use std::collections::BTreeMap;

use base::error::Result;
use base::ids;
use base::store::{row, sql};
use base::time::Time;
use jsonwebtoken::jwk::JwkSet;
use serde::{Deserialize, Serialize};

use super::keys;
use crate::app::App;
use crate::ids::TicketId;
use crate::orders::ticket_changes::Changes;

/// 128 bits in hexadecimal.
const DIGEST_CHARS: usize = 32;
/// How long after its last departure a trip's last leg is taken to last.
const LAST_LEG_S: u32 = 86_400;

/// A JWK set with further members, which JWT libraries ignore.
#[derive(Serialize, Deserialize)]
pub(super) struct GateFile {
    #[serde(flatten)]
    pub keys: JwkSet,
    pub fetched_at: Time,
    /// How long after its arrival a ticket expires.
    pub grace_s: u32,
    /// Set if the gate admits only this organisation's tickets.
    pub organisation_id: Option<String>,
    /// By the [`digest`] of the booking's id, so that the public file names no booking.
    pub bookings: BTreeMap<String, Changes>,
}

pub(super) fn digest(id: &str) -> String {
    let mut hash = ids::hash(id);
    hash.truncate(DIGEST_CHARS);
    hash
}

struct Changed {
    booking_id: String,
    changes: Changes,
}
row!(Changed: booking_id, changes);

struct Used {
    id: TicketId,
    checked_in_at: Time,
}
row!(Used: id, checked_in_at);

impl GateFile {
    /// Leaves out check-ins, which would tell anybody how many tickets are sold.
    pub(super) async fn public(app: &App) -> Result<Self> {
        let fetched_at = Time::now();
        let select = sql!("SELECT * FROM ticket_changes WHERE keep_until > $1", fetched_at);
        let rows: Vec<Changed> = select.all(&app.store.reader).await?;
        Ok(Self {
            keys: keys::public(&app.store).await?,
            fetched_at,
            grace_s: app.config.tickets.grace_s,
            organisation_id: None,
            bookings: rows.into_iter().map(|it| (digest(&it.booking_id), it.changes)).collect(),
        })
    }

    /// For a gate of this organisation, or of the whole shop.
    pub(super) async fn for_gate(app: &App, org: Option<&str>) -> Result<Self> {
        let mut file = Self::public(app).await?;
        file.organisation_id = org.map(str::to_owned);
        let select = "WITH recent AS MATERIALIZED (
                SELECT id, tenant_id FROM shows WHERE listed_until > $1
                UNION ALL SELECT id, tenant_id FROM shows WHERE listed_until IS NULL)
            SELECT id, checked_in_at FROM tickets WHERE state = 'used'
                AND show_id IN (SELECT id FROM recent WHERE tenant_id = $2 OR $2 = '')";
        let since = file.fetched_at.minus_s(file.grace_s).minus_s(LAST_LEG_S);
        let used: Vec<Used> =
            sql!(select, since, org.unwrap_or_default()).all(&app.store.reader).await?;
        for Used { id, checked_in_at } in used {
            let changes = file.bookings.entry(digest(&id.booking.to_string())).or_default();
            changes.used.insert(id.number, checked_in_at);
        }
        Ok(file)
    }
}
