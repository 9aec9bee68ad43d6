//! The settings that a timetable keeps from one upload to the next.
//!
//! They are those of the last upload that was applied. Until one is, they are those of the last
//! preview. So a trial without a rule does not put the trips on sale that the rule skips.

use base::error::Result;
use base::store::{Store, Transaction, row, sql};

use super::imports::{Import, ImportSettings, ImportState};

pub(super) struct Timetable {
    pub(super) time_zone: Option<String>,
    pub(super) settings: ImportSettings,
}
row!(Timetable: time_zone, settings);

pub(super) async fn find(store: &Store, org: &str, name: &str) -> Result<Option<Timetable>> {
    let select = "SELECT time_zone, settings FROM timetables WHERE tenant_id = $1 AND name = $2";
    if let Some(timetable) = sql!(select, org, name).optional(&store.reader).await? {
        return Ok(Some(timetable));
    }
    // Release 0.5.0 has stored the settings only with the uploads.
    let select = "SELECT time_zone, settings FROM imports
        WHERE tenant_id = $1 AND name = $2 AND state IN ('applying', 'applied')
        ORDER BY id DESC LIMIT 1";
    sql!(select, org, name).optional(&store.reader).await
}

/// The timetable's settings, unless the upload is being previewed with settings of its own.
pub(super) async fn inherited(store: &Store, import: &Import) -> Result<Option<ImportSettings>> {
    if !matches!(import.state, ImportState::Uploaded | ImportState::Applied) {
        return Ok(None);
    }
    Ok(find(store, &import.tenant_id, &import.name).await?.map(|it| it.settings))
}

/// Stores the settings of an upload that has begun its preview, or is being applied.
pub(super) async fn save(tx: &mut Transaction, import: &Import) -> Result<()> {
    let upsert = "INSERT INTO timetables (tenant_id, name, time_zone, settings, applied)
        VALUES ($1, $2, $3, $4, $5)
        ON CONFLICT (tenant_id, name) DO UPDATE SET time_zone = excluded.time_zone,
            settings = excluded.settings, applied = excluded.applied
        WHERE timetables.applied <= excluded.applied";
    let applied = u32::from(import.state == ImportState::Applying);
    let Import { tenant_id, name, time_zone, settings, .. } = import;
    sql!(upsert, tenant_id, name, time_zone, settings, applied).execute(&mut **tx).await?;
    Ok(())
}
