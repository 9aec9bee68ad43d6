//! The aspects in which a trip was edited by itself, and no longer follows its schedule.

use base::error::Result;
use base::store::{Store, sql};
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

use crate::catalog::shows::Show;

// The values are the stored bits.
#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
#[schema(as = TripAspect)]
pub enum Aspect {
    Title = 1,
    Stops = 2,
    Times = 4,
    Vehicle = 8,
    Prices = 16,
    WaitingRoom = 32,
}

impl Aspect {
    pub const ALL: [Self; 6] =
        [Self::Title, Self::Stops, Self::Times, Self::Vehicle, Self::Prices, Self::WaitingRoom];

    /// The aspects whose condition holds.
    pub fn select(conditions: impl IntoIterator<Item = (Self, bool)>) -> Vec<Self> {
        conditions.into_iter().filter_map(|(aspect, holds)| holds.then_some(aspect)).collect()
    }
}

fn bits(aspects: &[Aspect]) -> i64 {
    aspects.iter().fold(0, |bits, aspect| bits | *aspect as i64)
}

/// A trip without a schedule revision has all aspects, until its schedule has compared them.
pub async fn of(store: &Store, show: &Show) -> Result<Vec<Aspect>> {
    if show.schedule_id.is_none() {
        return Ok(Vec::new());
    }
    let select = "SELECT CASE WHEN schedule_revision IS NULL THEN $2 ELSE overrides END
        FROM shows WHERE id = $1";
    let stored = sql!(select, show.id, bits(&Aspect::ALL)).count(&store.reader).await?;
    Ok(Aspect::select(Aspect::ALL.map(|aspect| (aspect, stored & aspect as i64 != 0))))
}

pub async fn add(store: &Store, show: &Show, aspects: &[Aspect]) -> Result<()> {
    if show.schedule_id.is_none() || aspects.is_empty() {
        return Ok(());
    }
    let update = "UPDATE shows SET overrides = overrides | $2 WHERE id = $1";
    sql!(update, show.id, bits(aspects)).execute(&store.writer).await.map(drop)
}

pub async fn remove(store: &Store, show: &Show, aspects: &[Aspect]) -> Result<()> {
    let update = "UPDATE shows SET overrides = overrides & $2 WHERE id = $1";
    sql!(update, show.id, !bits(aspects)).execute(&store.writer).await.map(drop)
}

/// Records the revision of the schedule that the other aspects match. 0 means none.
pub async fn set_revision(store: &Store, show: &Show, revision: i64) -> Result<()> {
    let update = "UPDATE shows SET schedule_revision = $2 WHERE id = $1";
    sql!(update, show.id, revision).execute(&store.writer).await.map(drop)
}
