//! Closes pending reviews.

use base::crash;
use base::error::Result;
use identity::audit::{self, Actor};
use sales::orders::locked::Locked;
use serde_json::json;

use super::checks::{self, Check, ExpireReview, Status};
use crate::app::App;

/// Changes nothing if the review is not pending.
pub(super) async fn close(
    app: &App,
    check: &Check,
    status: Status,
    actor: Actor<'_>,
) -> Result<()> {
    let booking = check.booking(&app.store).await?;
    let mut locked = Locked::begin(app, booking.order_id()).await?;
    if !checks::close(&mut locked.tx, &check.id, status).await? {
        return Ok(());
    }
    let action = match status {
        Status::Approved => "review.approve",
        Status::TimedOut => "review.time_out",
        _ => "review.reject",
    };
    let details = json!({"order_id": booking.order_id().to_string()});
    audit::record(&mut locked.tx, actor, action, &check.id, details).await?;
    if status != Status::Approved {
        locked.change.deny(booking.purchase());
    } else if !checks::is_pending(&mut locked.tx, check.order_id).await? {
        locked.change.approve(booking.purchase());
    }
    locked.commit().await?;
    crash::point("review_closed");
    Ok(())
}

/// Refunds an order whose review was not decided in time.
pub(super) async fn expire(app: App, ExpireReview(id): ExpireReview) -> Result<()> {
    let check = match checks::get(&app.store, &id).await {
        // It was decided and has been purged.
        Err(error) if error.status() == 404 => return Ok(()),
        check => check?,
    };
    if check.status == Status::Pending {
        close(&app, &check, Status::TimedOut, Actor::system(&check.tenant_id)).await?;
    }
    Ok(())
}
