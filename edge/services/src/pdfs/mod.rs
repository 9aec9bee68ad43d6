//! PDF tickets.
//!
//! No copy can be out of date: a stored PDF is named by a hash of its content, and a download that
//! finds none renders it.

mod qr_codes;
mod render;
mod routes;
mod storage;
pub mod testing;

use std::sync::Arc;

use base::config::Config;
use base::config::retention::cutoff;
use base::crash;
use base::error::{Error, Result};
use base::jobs::{Policy, UnderLoad};
use bytes::Bytes;
use client_sdk::ids::HoldId;
use sales::orders::jobs::RenderTicket;
use sales::orders::retention::Sweep;
use sales::tickets::BookingDetails;
use sales::tickets::content::Content;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

use self::render::Fonts;
use self::storage::Storage;
use crate::app::{App, Service, Tasks};

pub(crate) const SERVICE: Service = Service {
    direct_routes: routes::routes,
    tasks,
    erase: Some(|app, user| Box::pin(erase(app, user))),
    ..Service::NONE
};

/// Leaves the other cores to requests when many bookings are confirmed at once.
const CONCURRENT_RENDERS: usize = 2;
const PURGED: Sweep = Sweep("PDFs");

pub struct Pdfs {
    fonts: Arc<Fonts>,
    storage: Option<Storage>,
    renders: Arc<Semaphore>,
}

impl Pdfs {
    pub fn new(config: &Config) -> Result<Self> {
        Ok(Self {
            fonts: Arc::new(Fonts::load(&config.tickets)?),
            storage: Storage::open(config)?,
            renders: Arc::new(Semaphore::new(CONCURRENT_RENDERS)),
        })
    }

    /// Where this content's PDF is stored. Other fonts make another file.
    fn file_of(&self, content: &Content) -> storage::File {
        storage::File::new(content, &self.fonts.fingerprint)
    }

    pub(crate) async fn render(&self, content: Content) -> Result<Bytes> {
        let permit = self.renders.clone().acquire_owned().await;
        let fonts = self.fonts.clone();
        let render = move || {
            let _permit = permit;
            render::render(&content, &fonts)
        };
        spawn_blocking(render).await.map_err(Error::internal)?.map(Bytes::from)
    }
}

fn tasks(tasks: &mut Tasks<'_>) {
    let retries = tasks.app.config.tickets.max_retries;
    let policy = Policy { under_load: UnderLoad::Yield, ..Policy::retries(retries) };
    tasks.jobs(policy, async |app: App, RenderTicket(id)| store(&app, id).await);
}

/// Repeats until the booking is unchanged, because a concurrent job may be storing another version.
async fn store(app: &App, id: HoldId) -> Result<()> {
    let Some(storage) = &app.pdfs.storage else { return Ok(()) };
    loop {
        let details = BookingDetails::load(app, id).await?;
        let booking = &details.booking;
        // The purge visits each booking once, so an older booking must not get a file again.
        let is_kept = booking.expires_at >= cutoff(app.config.retention.pdfs_days);
        let content = if is_kept { Content::new(app, &details).await? } else { None };
        let wanted = content.as_ref().map(|content| app.pdfs.file_of(content));
        let stored = storage.list(&[&booking.user_id, &id.to_string()]).await?;
        if stored.as_slice() == wanted.as_slice() {
            return Ok(());
        }
        if let Some((content, file)) = content.zip(wanted.as_ref())
            && !stored.contains(file)
        {
            storage.put(file, app.pdfs.render(content).await?).await?;
            crash::point("ticket_stored");
        }
        for file in stored.iter().filter(|&file| Some(file) != wanted.as_ref()) {
            storage.delete(file).await?;
        }
    }
}

/// Deletes the files of one batch of old bookings. Returns false if none was due.
pub(crate) async fn purge(app: &App) -> Result<bool> {
    let Some(storage) = &app.pdfs.storage else { return Ok(false) };
    let batch = PURGED.next(&app.store, cutoff(app.config.retention.pdfs_days)).await?;
    let Some(last) = batch.last() else { return Ok(false) };
    for booking in &batch {
        if booking.tickets > 0 {
            storage.clear(&[&booking.user_id, &booking.id.to_string()]).await?;
        }
    }
    PURGED.advance(&app.store, last).await.map(|()| true)
}

async fn erase(app: App, user: String) -> Result<()> {
    let Some(storage) = &app.pdfs.storage else { return Ok(()) };
    storage.clear(&[&user]).await
}
