//! The show on sale, and the limits that all buyers share.

use std::sync::Arc;
use std::time::Duration;

use serde::Deserialize;
use tokio::sync::{Semaphore, SemaphorePermit, watch};
use tokio::time::sleep;

use super::Args;
use super::crowd::Crowd;
use super::http::Shop;
use crate::base::failure::Failure;

/// What all buyers share.
pub(super) struct Sale {
    pub(super) shop: Shop,
    pub(super) crowd: Crowd,
    pub(super) show: String,
    pub(super) layout_id: String,
    pub(super) seats: Vec<Seat>,
    /// The layout's path, if each buyer downloads it.
    pub(super) uncached_layout: Option<String>,
    /// Each stage has its own limit, so that arrivals cannot hold up admitted buyers here.
    pub(super) arrivals: Arc<Semaphore>,
    polls: Semaphore,
    pub(super) checkouts: Semaphore,
    pub(super) sold_out: watch::Sender<bool>,
}

#[derive(Deserialize)]
pub(super) struct Seat {
    pub(super) name: String,
    pub(super) zone: String,
}

#[derive(Deserialize)]
pub(super) struct Availability {
    pub(super) layout_id: String,
    pub(super) states: String,
}

impl Sale {
    pub(super) async fn open(shop: Shop, show: &str, args: &Args) -> Result<Arc<Self>, Failure> {
        let Availability { layout_id, .. } =
            shop.read(0, &format!("shows/{show}/availability")).await?;
        let path = format!("shows/{show}/layouts/{layout_id}");
        let limit = || Semaphore::new(args.concurrency as usize);
        Ok(Arc::new(Self {
            seats: shop.read(0, &path).await?,
            shop,
            crowd: args.crowd,
            show: show.to_owned(),
            layout_id,
            uncached_layout: args.no_cdn.then_some(path),
            arrivals: Arc::new(limit()),
            polls: limit(),
            checkouts: limit(),
            sold_out: watch::Sender::new(false),
        }))
    }

    /// Waits for a buyer's next poll. `None` as soon as every seat is sold.
    pub(super) async fn next_poll(&self, pause: Duration) -> Option<SemaphorePermit<'_>> {
        let mut sold_out = self.sold_out.subscribe();
        let turn = async {
            sleep(pause).await;
            self.polls.acquire().await.ok()
        };
        tokio::select! {
            slot = turn => slot,
            _ = sold_out.wait_for(|&sold_out| sold_out) => None,
        }
    }
}
