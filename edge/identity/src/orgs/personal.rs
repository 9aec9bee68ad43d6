//! An organizer's own organisation, which holds the events created through `/events`.

use base::app::App;
use base::error::Result;
use base::ids;
use base::store::{Executor, Transaction, sql};

use super::Org;

/// It has the shop's name, because tickets print it and the organizer's name is personal data.
fn blank(app: &App) -> Result<Org> {
    Org::new(&app.config, format!("u-{}", &ids::secret()[..18]), app.config.shop_name.clone())
}

const SELECT: &str = "SELECT * FROM organisations WHERE organizer_id = $1";

pub async fn find(db: impl Executor, organizer: &str) -> Result<Option<Org>> {
    sql!(SELECT, organizer).optional(db).await
}

#[base::boxed]
pub async fn find_or_create(app: &App, tx: &mut Transaction, organizer: &str) -> Result<Org> {
    Org { organizer_id: Some(organizer.to_owned()), ..blank(app)? }.insert(tx, organizer).await?;
    sql!(SELECT, organizer).one(&mut **tx).await
}

/// Gives the organisations that a migration created the settings that it could not know.
pub async fn complete_migrated(app: &App) -> Result<()> {
    let Org { name, time_zone, has_time_zone, plan, .. } = blank(app)?;
    let update = "UPDATE organisations SET name = $1, time_zone = $2, plan = $3, has_time_zone = $4
        WHERE name = '' AND plan = ''";
    sql!(update, name, time_zone, plan, has_time_zone).execute(&app.store.writer).await.map(drop)
}
