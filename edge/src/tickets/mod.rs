//! PDF tickets and check-in.
//!
//! A ticket is a function of its booking, so no copy can be out of date: a stored PDF is named by a
//! hash of its content, and a download that finds none renders it.

mod admission;
pub mod check_in;
mod check_in_routes;
mod code;
mod content;
mod keys;
mod link;
mod pdf;
mod routes;
mod storage;

use std::sync::Arc;

use bytes::Bytes;
use client_sdk::ids::HoldId;
use tokio::sync::Semaphore;
use tokio::task::spawn_blocking;

pub(crate) use self::admission::ensure_unused;
use self::content::Content;
pub(crate) use self::content::are_issued;
pub(crate) use self::link::Link;
use self::pdf::Fonts;
use self::storage::Storage;
use crate::app::App;
use crate::checkout::bookings;
use crate::config::Config;
use crate::crash;
use crate::error::{Error, Result};
use crate::service::Service;
use crate::store::jobs::{Job, JobKind, Progress};
use crate::store::{Store, Transaction};
use crate::workers::Tasks;

pub(crate) const SERVICE: Service = Service {
    direct_routes: || routes::routes().merge(check_in_routes::routes()),
    tasks,
    personal: &[keys::TABLE, admission::TABLE],
    erase: Some(|app, user| Box::pin(erase(app, user))),
    ..Service::NONE
};

/// Leaves the other cores to requests when many bookings are confirmed at once.
const CONCURRENT_RENDERS: usize = 2;

pub(crate) struct Tickets {
    fonts: Arc<Fonts>,
    storage: Option<Storage>,
    renders: Arc<Semaphore>,
}

impl Tickets {
    pub(crate) async fn new(config: &Config, store: &Store) -> Result<Self> {
        keys::ensure(store).await?;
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

    async fn render(&self, content: Content) -> Result<Bytes> {
        let permit = self.renders.clone().acquire_owned().await;
        let fonts = self.fonts.clone();
        let render = move || {
            let _permit = permit;
            pdf::render(&content, &fonts)
        };
        spawn_blocking(render).await.map_err(Error::internal)?.map(Bytes::from)
    }
}

/// Enqueues the job that brings the booking's stored PDF up to date, or deletes it.
pub(crate) async fn refresh(tx: &mut Transaction, booking: HoldId) -> Result<()> {
    Job::new(JobKind::RenderTicket, booking).enqueue(tx).await
}

fn tasks(tasks: &mut Tasks) {
    if tasks.app.tickets.storage.is_none() {
        tracing::warn!("edge.tickets.storage is not set; every download renders its ticket");
    }
    let retries = tasks.app.config.tickets.max_retries;
    tasks.jobs(JobKind::RenderTicket, retries, |app: App, job: Job| async move {
        store(&app, job.subject.parse()?).await.map(|()| Progress::Done)
    });
}

/// Repeats until the booking is unchanged, because a concurrent job may be storing another version.
async fn store(app: &App, id: HoldId) -> Result<()> {
    let Some(storage) = &app.tickets.storage else { return Ok(()) };
    loop {
        let booking = bookings::get(&app.store, id).await?;
        let content = Content::load(app, &booking).await?;
        let wanted = content.as_ref().map(|content| app.tickets.file_of(content));
        let stored = storage.list(&[&booking.user_id, &id.to_string()]).await?;
        if stored.as_slice() == wanted.as_slice() {
            return Ok(());
        }
        if let Some((content, file)) = content.zip(wanted.as_ref())
            && !stored.contains(file)
        {
            storage.put(file, app.tickets.render(content).await?).await?;
            crash::point("ticket_stored");
        }
        for file in stored.iter().filter(|&file| Some(file) != wanted.as_ref()) {
            storage.delete(file).await?;
        }
    }
}

async fn erase(app: App, user: String) -> Result<()> {
    let Some(storage) = &app.tickets.storage else { return Ok(()) };
    for file in storage.list(&[&user]).await? {
        storage.delete(&file).await?;
    }
    Ok(())
}
