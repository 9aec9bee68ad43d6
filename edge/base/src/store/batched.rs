//! Single statements that share a commit on SQLite. PostgreSQL groups commits by itself.

use std::sync::Arc;

use futures::future::BoxFuture;
use parking_lot::Mutex;

use super::group_commit::{BatchWrite, GroupCommit};
use super::statement::Output;
use super::{Executor, Pool, Statement, Transaction};
use crate::error::Result;

/// Answers after the commit, as the pool does. An error fails the whole batch, so use it only for
/// short statements that cannot violate a constraint.
#[derive(Clone)]
pub struct Batched {
    writer: Pool,
    group: Option<Arc<GroupCommit<Statements>>>,
}

impl Batched {
    pub(super) fn new(writer: Pool) -> Self {
        let spawn = || Arc::new(GroupCommit::spawn(Statements(writer.clone())));
        Self { group: writer.settings().is_sqlite.then(spawn), writer }
    }
}

impl Executor for &Batched {
    fn submit(&mut self, statement: Statement) -> BoxFuture<'_, Result<Output>> {
        Box::pin(async move {
            match &self.group {
                Some(group) => group.slot()?.write(Mutex::new(Some(statement))).await,
                None => (&self.writer).submit(statement).await,
            }
        })
    }
}

struct Statements(Pool);

impl BatchWrite for Statements {
    /// Running a statement consumes it.
    type Item = Mutex<Option<Statement>>;
    type Outcome = Output;

    async fn write(&self, batch: &[Self::Item]) -> Result<Vec<Output>> {
        let take = |item: &Self::Item| item.lock().take().expect("a batch is written once");
        if let [only] = batch {
            return Ok(vec![(&self.0).submit(take(only)).await?]);
        }
        let mut tx = Transaction::begin(&self.0, self.0.settings().timeouts.lock).await?;
        let mut outputs = Vec::with_capacity(batch.len());
        for item in batch {
            outputs.push(tx.run(take(item)).await?);
        }
        tx.commit().await?;
        Ok(outputs)
    }
}
