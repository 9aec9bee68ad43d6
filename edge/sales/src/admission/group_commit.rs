//! Group commit: writes that arrive during one fsync share the next.

use base::error::{Error, Result};
use tokio::sync::{mpsc, oneshot};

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
}

type Queued<W> = (<W as BatchWrite>::Item, oneshot::Sender<Result<<W as BatchWrite>::Outcome>>);

pub(super) struct GroupCommit<W: BatchWrite>(mpsc::Sender<Queued<W>>);

/// Room for one item.
pub struct Slot<'a, W: BatchWrite>(mpsc::Permit<'a, Queued<W>>);

impl<W: BatchWrite> GroupCommit<W> {
    pub(super) fn spawn(writer: W) -> Self {
        let (sender, queue) = mpsc::channel(MAX_QUEUED);
        tokio::spawn(write_batches(writer, queue));
        Self(sender)
    }

    pub(super) fn slot(&self) -> Result<Slot<'_, W>> {
        self.0.try_reserve().map(Slot).map_err(|_| Error::overloaded())
    }
}

impl<W: BatchWrite> Slot<'_, W> {
    /// Completes when the item is durable.
    pub async fn write(self, item: W::Item) -> Result<W::Outcome> {
        let (reply, written) = oneshot::channel();
        self.0.send((item, reply));
        written.await.map_err(Error::internal)?
    }
}

async fn write_batches<W: BatchWrite>(writer: W, mut queue: mpsc::Receiver<Queued<W>>) {
    let mut batch = Vec::new();
    while queue.recv_many(&mut batch, MAX_BATCH).await > 0 {
        let (items, replies): (Vec<_>, Vec<_>) = batch.drain(..).unzip();
        let written = writer.write(&items).await;
        drop(items);
        // Sending fails if the request has timed out.
        match written {
            Ok(outcomes) => {
                for (reply, outcome) in replies.into_iter().zip(outcomes) {
                    drop(reply.send(Ok(outcome)));
                }
            }
            Err(error) => {
                replies.into_iter().for_each(|reply| drop(reply.send(Err(error.clone()))))
            }
        }
    }
}
