//! A show's waiting room settings. They are in its row, so reserving reads them from the cache.

use base::error::Result;
use base::store::{row, sql};
use base::time::Time;
use base::version::Version;
use identity::audit::{self, Actor};
use serde::{Deserialize, Serialize};
use serde_json::json;
use utoipa::ToSchema;

use super::shows::Show;
use crate::app::App;

/// Added to the cooldown. It outlasts the shows' cache, and spaces the writes out.
const MARGIN_S: u32 = 3;

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
#[schema(as = WaitingRoomSettings)]
pub struct Settings {
    /// The most buyers admitted per minute. Null sets no limit.
    #[schema(minimum = 1)]
    pub admit_per_minute: Option<u32>,
    /// The requests per minute above which the room switches itself on. Null selects the shop's
    /// default, and 0 never.
    pub auto_per_minute: Option<u32>,
}
row!(Settings: admit_per_minute, auto_per_minute);

/// Settings without a threshold also switch off a room that has switched itself on.
pub async fn configure(
    app: &App,
    actor: Actor<'_>,
    show: &Show,
    settings: Settings,
    if_version: Option<Version>,
) -> Result<()> {
    let Settings { admit_per_minute, auto_per_minute } = settings;
    base::validate::number("admit_per_minute", admit_per_minute.unwrap_or(1), 1..=u32::MAX)?;
    let threshold = auto_per_minute.unwrap_or(app.config.waiting_room.auto_per_minute);
    let update = "UPDATE shows SET admit_per_minute = $2, auto_per_minute = $3,
        auto_until = CASE WHEN $4 > 0 THEN auto_until END WHERE id = $1";
    let lock = "UPDATE shows SET auto_until = auto_until WHERE id = $1
        RETURNING admit_per_minute, auto_per_minute";
    let mut tx = app.store.begin().await?;
    let stored: Settings = sql!(lock, show.id).one(&mut *tx).await?;
    Version::of(&stored).require(if_version)?;
    sql!(update, show.id, admit_per_minute, auto_per_minute, threshold).execute(&mut *tx).await?;
    audit::record(&mut tx, actor, "queue.configure", &show.id, json!(settings)).await?;
    tx.commit().await?;
    app.shows.invalidate_show(&show.id).await;
    Ok(())
}

/// Switches the room on for at least the cooldown, unless its threshold has just been removed.
#[base::boxed]
pub async fn keep_on(app: &App, show: &Show) -> Result<()> {
    let settings = &app.config.waiting_room;
    let until = Time::now().plus_s(settings.auto_cooldown_s.get());
    if show.auto_until < Some(until) {
        let update =
            "UPDATE shows SET auto_until = $2 WHERE id = $1 AND COALESCE(auto_per_minute, $3) > 0";
        let update = sql!(update, show.id, until.plus_s(MARGIN_S), settings.auto_per_minute);
        update.execute(&app.store.batched).await?;
        app.shows.invalidate_show(&show.id).await;
    }
    Ok(())
}
