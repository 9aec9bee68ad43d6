//! The staff assigned to a trip or a schedule.

use base::error::{Error, Result};
use base::store::{Executor, Transaction, row, sql, text_enum};
use sales::catalog::shows::Show;
use serde::{Deserialize, Serialize};
use utoipa::ToSchema;

const MAX_CREW: usize = 20;

#[derive(Clone, Copy, Serialize, Deserialize, ToSchema)]
#[serde(rename_all = "snake_case")]
pub(super) enum Duty {
    Driver,
    Conductor,
    Attendant,
}
text_enum!(Duty);

#[derive(Serialize, Deserialize, ToSchema)]
#[serde(deny_unknown_fields)]
pub(super) struct CrewMember {
    /// A member of the organisation's staff.
    user_id: String,
    duty: Duty,
}
row!(CrewMember: user_id, duty);

/// Leaves out users who are no longer on the staff.
pub(super) async fn of(db: impl Executor, subject: &str) -> Result<Vec<CrewMember>> {
    let select = "SELECT crew.user_id, duty FROM crew
        JOIN staff ON staff.user_id = crew.user_id AND staff.tenant_id = crew.tenant_id
        WHERE subject_id = $1 ORDER BY duty, crew.user_id";
    sql!(select, subject).all(db).await
}

/// Like [`of`]. A trip without a crew of its own has that of its schedule.
pub(super) async fn of_trip(db: impl Executor, show: &Show) -> Result<Vec<CrewMember>> {
    let select = "WITH members AS (
            SELECT subject_id, crew.user_id, duty FROM crew
            JOIN staff ON staff.user_id = crew.user_id AND staff.tenant_id = crew.tenant_id
            WHERE subject_id IN ($1, $2))
        SELECT user_id, duty FROM members
        WHERE subject_id = $1 OR NOT EXISTS (SELECT 1 FROM members WHERE subject_id = $1)
        ORDER BY duty, user_id";
    sql!(select, show.id, show.schedule_id).all(db).await
}

pub(super) async fn replace(
    tx: &mut Transaction,
    org: &str,
    subject: &str,
    crew: &[CrewMember],
) -> Result<()> {
    if crew.len() > MAX_CREW {
        return Err(Error::invalid("crew", format!("has at most {MAX_CREW} members")));
    }
    sql!("DELETE FROM crew WHERE subject_id = $1", subject).execute(&mut **tx).await?;
    let insert = "INSERT INTO crew (subject_id, user_id, tenant_id, duty)
        SELECT $1, user_id, tenant_id, $2 FROM staff WHERE tenant_id = $3 AND user_id = $4
        ON CONFLICT DO NOTHING";
    for CrewMember { user_id, duty } in crew {
        if sql!(insert, subject, duty, org, user_id).execute(&mut **tx).await? == 0 {
            let reason = format!("{user_id:.64} is listed twice, or is not on the staff");
            return Err(Error::invalid("crew", reason));
        }
    }
    Ok(())
}
