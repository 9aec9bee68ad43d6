//! Sends new tickets after their key was revoked, in batches.

use base::error::Result;
use base::jobs::Payload;
use base::store::{Transaction, sql};
use base::time::Time;
use identity::message::Message;
use serde::{Deserialize, Serialize};

use crate::app::App;
use crate::orders::bookings::Booking;
use crate::orders::jobs::RenderTicket;

/// Stands in for a tenant, so that no organisation's other messages wait behind these.
const QUEUE: &str = "ticket reissue";
const BATCH_ROWS: u32 = 100;
/// How long after its last departure a trip is taken to be still under way.
const UNDER_WAY_S: u32 = 86_400;

/// Each batch stores its position in the transaction that enqueues its work.
#[derive(Serialize, Deserialize)]
pub(super) struct Reissue {
    /// Tells this revocation from one that is still being worked off.
    run: String,
    /// Without a show, the job enqueues one for each upcoming show.
    show: Option<String>,
    /// The last id that is done.
    after: String,
}

impl Payload for Reissue {
    const KIND: &'static str = "reissue_tickets";

    fn subject(&self) -> String {
        format!("{}/{}", self.run, self.show.as_deref().unwrap_or("all"))
    }
}

impl Reissue {
    async fn enqueue(self, tx: &mut Transaction) -> Result<()> {
        self.job(QUEUE).unique().enqueue(tx).await
    }
}

pub(super) async fn start(tx: &mut Transaction) -> Result<()> {
    Reissue { run: base::ids::new(), show: None, after: String::new() }.enqueue(tx).await
}

pub(super) async fn run(app: App, job: Reissue) -> Result<()> {
    let Some(show) = &job.show else { return next_shows(&app, job).await };
    let select = "SELECT * FROM bookings WHERE show_id = $1 AND status = 'confirmed' AND id > $2
        ORDER BY id LIMIT $3";
    let batch: Vec<Booking> =
        sql!(select, show, job.after, BATCH_ROWS).all(&app.store.reader).await?;
    let Some(after) = batch.last().map(|last| last.id.to_string()) else { return Ok(()) };
    let mut tx = app.store.begin().await?;
    for booking in batch {
        if !booking.ride.is_over(Time::now()) {
            RenderTicket(booking.id).job(QUEUE).enqueue(&mut tx).await?;
            let message =
                Message::to_user(super::replace::TEMPLATE, &booking.user_id).tenant(QUEUE);
            message.booking(booking.id).enqueue(&app, &mut tx).await?;
        }
    }
    Reissue { after, ..job }.enqueue(&mut tx).await?;
    app.store.commit_jobs(tx).await
}

async fn next_shows(app: &App, job: Reissue) -> Result<()> {
    let select = "WITH upcoming AS MATERIALIZED (SELECT id FROM shows WHERE listed_until > $1
            UNION ALL SELECT id FROM shows WHERE listed_until IS NULL)
        SELECT id FROM upcoming
        WHERE id > $2 AND EXISTS (SELECT 1 FROM tickets WHERE show_id = upcoming.id)
        ORDER BY id LIMIT $3";
    let select = sql!(select, Time::now().minus_s(UNDER_WAY_S), job.after, BATCH_ROWS);
    let batch: Vec<(String,)> = select.all(&app.store.reader).await?;
    let Some((after,)) = batch.last().cloned() else { return Ok(()) };
    let mut tx = app.store.begin().await?;
    for (show,) in batch {
        Reissue { run: job.run.clone(), show: Some(show), after: String::new() }
            .enqueue(&mut tx)
            .await?;
    }
    Reissue { after, ..job }.enqueue(&mut tx).await?;
    app.store.commit_jobs(tx).await
}
