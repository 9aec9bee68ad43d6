//! What this process knows of a cluster that a restore has closed.
//!
//! The cluster refuses sales by itself. This serves the few steps that send it no command. It lags
//! behind the cluster by up to a second.

use std::sync::atomic::{AtomicBool, AtomicI64, Ordering};

use client_sdk::pb;

use crate::error::{Code, Result};
use crate::time::Time;

#[derive(Default)]
pub struct Closure {
    is_closed: AtomicBool,
    last_seen_ms: AtomicI64,
}

impl Closure {
    /// Stores what the cluster has just reported.
    pub fn record(&self, is_closed: bool) {
        if is_closed {
            self.last_seen_ms.store(Time::now().0, Ordering::Relaxed);
        }
        self.is_closed.store(is_closed, Ordering::Relaxed);
        // 1 while a restore or unsafe recovery has closed the cluster.
        metrics::gauge!("cluster_closed").set(u8::from(is_closed));
    }

    pub fn is_closed(&self) -> bool {
        self.is_closed.load(Ordering::Relaxed)
    }

    /// When this process last saw the cluster closed. The Unix epoch if it never has.
    pub fn last_seen(&self) -> Time {
        Time(self.last_seen_ms.load(Ordering::Relaxed))
    }

    pub fn ensure_open(&self) -> Result<()> {
        if self.is_closed() {
            let message = "the cluster is closed after a restore, until an operator reopens it";
            return Err(Code::from(pb::Code::ClusterClosed).error(message));
        }
        Ok(())
    }
}
