//! Erases the machine's type, so that openraft is compiled once for all machines.

use std::time::Duration;

use bytes::Bytes;
use futures::future::BoxFuture;

use super::{Committed, Machine, MachineFailed, Repair};
use crate::snapshot::{SnapshotView, SnapshotWriter};

type Call<'a, T> = BoxFuture<'a, Result<T, MachineFailed>>;

/// The object-safe form of [`Machine`].
pub(super) trait ErasedMachine: Send + Sync {
    fn apply(&self, entries: Vec<Committed>) -> Call<'_, ()>;
    fn apply_age(&self) -> Duration;
    fn settle(&self) -> Call<'_, ()>;
    fn write_snapshot(&self, writer: SnapshotWriter) -> Call<'_, SnapshotWriter>;
    fn snapshot_done(&self, committed: bool);
    fn restore(&self, view: Option<SnapshotView>) -> Call<'_, ()>;
    fn repair<'a>(&'a self, repair: Repair<'a>) -> BoxFuture<'a, bool>;
    fn serve_piece(&self, request: Bytes) -> BoxFuture<'_, Option<Bytes>>;
}

impl<M: Machine> ErasedMachine for M {
    fn apply(&self, entries: Vec<Committed>) -> Call<'_, ()> {
        Box::pin(Machine::apply(self, entries))
    }

    fn apply_age(&self) -> Duration {
        Machine::apply_age(self)
    }

    fn settle(&self) -> Call<'_, ()> {
        Box::pin(Machine::settle(self))
    }

    fn write_snapshot(&self, writer: SnapshotWriter) -> Call<'_, SnapshotWriter> {
        Box::pin(Machine::write_snapshot(self, writer))
    }

    fn snapshot_done(&self, committed: bool) {
        Machine::snapshot_done(self, committed);
    }

    fn restore(&self, view: Option<SnapshotView>) -> Call<'_, ()> {
        Box::pin(Machine::restore(self, view))
    }

    fn repair<'a>(&'a self, repair: Repair<'a>) -> BoxFuture<'a, bool> {
        Box::pin(Machine::repair(self, repair))
    }

    fn serve_piece(&self, request: Bytes) -> BoxFuture<'_, Option<Bytes>> {
        Box::pin(Machine::serve_piece(self, request))
    }
}
