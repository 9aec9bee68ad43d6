//! The pause of a sink whose receiver is gone. It applies to all processes and outlasts restarts.

use base::cluster::Cluster;
use base::error::Result;
use base::store::{Store, Transaction, row, sql};
use base::time::Time;
use tokio::sync::watch;

/// How soon a process notices that another has paused or resumed a sink.
pub(super) const POLL_MS: u64 = 1000;

pub(super) struct Pause {
    store: Store,
    cluster: Cluster,
    sink: String,
    /// `None` until the database has been read.
    is_paused: watch::Sender<Option<bool>>,
}

struct Row {
    paused_at: Time,
}
row!(Row: paused_at);

impl Pause {
    pub(super) fn new(store: &Store, cluster: &Cluster, sink: &str) -> Self {
        Self {
            store: store.clone(),
            cluster: cluster.clone(),
            sink: sink.into(),
            is_paused: watch::Sender::new(None),
        }
    }

    pub(super) async fn begin(&self) -> Result<()> {
        let insert = "INSERT INTO sink_pauses (sink, paused_at) VALUES ($1, $2)
            ON CONFLICT DO NOTHING";
        if sql!(insert, self.sink, Time::now()).execute(&self.store.writer).await? > 0 {
            tracing::error!(sink = self.sink, "the receiver answered HTTP 410; the sink is paused");
        }
        self.is_paused.send_replace(Some(true));
        Ok(())
    }

    /// Returns whether the sink was paused.
    pub(super) async fn end(&self, tx: &mut Transaction) -> Result<bool> {
        let delete = sql!("DELETE FROM sink_pauses WHERE sink = $1", self.sink);
        Ok(delete.execute(&mut **tx).await? > 0)
    }

    /// Reads when the sink was paused, and applies the result to this process.
    pub(super) async fn reload(&self) -> Result<Option<Time>> {
        let select = sql!("SELECT paused_at FROM sink_pauses WHERE sink = $1", self.sink);
        let row: Option<Row> = select.optional(&self.store.reader).await?;
        self.is_paused.send_replace(Some(row.is_some()));
        Ok(row.map(|row| row.paused_at))
    }

    pub(super) fn is_paused(&self) -> bool {
        *self.is_paused.borrow() == Some(true)
    }

    /// Also waits while the edge may send nothing.
    pub(super) async fn until_running(&self) {
        drop(self.is_paused.subscribe().wait_for(|&is_paused| is_paused == Some(false)).await);
        self.cluster.until_agreed().await;
    }
}
