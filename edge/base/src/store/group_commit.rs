//! Group commit: writes that arrive during one fsync share the next.

use std::sync::Arc;

use tokio::sync::{mpsc, oneshot};

use crate::error::{Error, Result};
use crate::progress::Progress;

const MAX_QUEUED: usize = 16_384;
const MAX_BATCH: usize = 1024;

/// Writes a batch in one transaction.
pub trait BatchWrite: Send + Sync + 'static {
    type Item: Send + Sync;
    type Outcome: Send;

    /// Returns one outcome per item, in their order.
    fn write(
        &self,
        items: &[Self::Item],
    ) -> impl Future<Output = Result<Vec<Self::Outcome>>> + Send;

    /// Runs in the request's own task after the item's batch has failed.
    fn recover(
        &self,
        _item: Self::Item,
        error: Error,
    ) -> impl Future<Output = Result<Self::Outcome>> + Send {
        std::future::ready(Err(error))
    }
}

/// A failure returns the item.
type Reply<W> = Result<<W as BatchWrite>::Outcome, (<W as BatchWrite>::Item, Error)>;
type Queued<W> = (<W as BatchWrite>::Item, oneshot::Sender<Reply<W>>);

pub struct GroupCommit<W: BatchWrite> {
    queue: mpsc::Sender<Queued<W>>,
    pub(super) writer: Arc<W>,
    pub progress: Arc<Progress>,
}

/// Room for one item.
pub struct Slot<'a, W: BatchWrite> {
    permit: mpsc::Permit<'a, Queued<W>>,
    group: &'a GroupCommit<W>,
}

impl<W: BatchWrite> GroupCommit<W> {
    pub fn spawn(writer: W) -> Self {
        let (queue, receiver) = mpsc::channel(MAX_QUEUED);
        let writer = Arc::new(writer);
        let progress = Arc::new(Progress::default());
        tokio::spawn(write_batches(writer.clone(), progress.clone(), receiver));
        Self { queue, writer, progress }
    }

    pub fn slot(&self) -> Result<Slot<'_, W>> {
        let permit = self.queue.try_reserve().map_err(|_| Error::overloaded())?;
        Ok(Slot { permit, group: self })
    }
}

impl<W: BatchWrite> Slot<'_, W> {
    /// Completes when the item is durable.
    pub async fn write(self, item: W::Item) -> Result<W::Outcome> {
        let (reply, written) = oneshot::channel();
        self.permit.send((item, reply));
        match written.await.map_err(Error::internal)? {
            Ok(outcome) => Ok(outcome),
            Err((item, error)) => Box::pin(self.group.writer.recover(item, error)).await,
        }
    }
}

async fn write_batches<W: BatchWrite>(
    writer: Arc<W>,
    progress: Arc<Progress>,
    mut queue: mpsc::Receiver<Queued<W>>,
) {
    let mut batch = Vec::new();
    while queue.recv_many(&mut batch, MAX_BATCH).await > 0 {
        let (items, replies): (Vec<_>, Vec<_>) = batch.drain(..).unzip();
        let written = progress.run(writer.write(&items)).await;
        // Sending fails if the request has timed out.
        match written {
            Ok(outcomes) => {
                drop(items);
                for (reply, outcome) in replies.into_iter().zip(outcomes) {
                    drop(reply.send(Ok(outcome)));
                }
            }
            Err(error) => {
                for (reply, item) in replies.into_iter().zip(items) {
                    drop(reply.send(Err((item, error.clone()))));
                }
            }
        }
    }
}
