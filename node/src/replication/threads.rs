//! A dedicated runtime that isolates replication from client load.
//!
//! On a shared runtime, heartbeats queue behind shard and connection tasks. Under overload that
//! delay exceeds the election timeout and causes needless elections.

use std::future::Future;
use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::task::Poll;

use raft::wal::Wal;
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::sync::oneshot;

/// Thread name.
const NAME: &str = "replication";

/// The runtime for openraft and peer connections. Dropping it stops its threads.
pub(crate) struct ReplicationThreads {
    handle: Handle,
    _guard: RuntimeGuard,
}

/// Stops the runtime when dropped.
enum RuntimeGuard {
    /// A single thread that also flushes the WAL.
    SingleThread(#[expect(dead_code, reason = "only dropped")] oneshot::Sender<()>),
    /// A multi-threaded runtime.
    MultiThread(Option<Runtime>),
}

impl ReplicationThreads {
    /// Starts half as many threads as the current runtime has, rounded up. If that is one, it also
    /// flushes the WAL.
    ///
    /// # Errors
    /// If the runtime or a thread cannot be created.
    pub(crate) fn start(wal: Wal) -> io::Result<Self> {
        match Handle::current().metrics().num_workers().div_ceil(2) {
            1 => Self::single_thread(wal),
            threads => {
                let mut builder = Builder::new_multi_thread();
                let runtime =
                    builder.worker_threads(threads).thread_name(NAME).enable_all().build()?;
                let handle = runtime.handle().clone();
                Ok(Self { handle, _guard: RuntimeGuard::MultiThread(Some(runtime)) })
            }
        }
    }

    fn single_thread(wal: Wal) -> io::Result<Self> {
        let runtime = Arc::new(Builder::new_current_thread().enable_all().build()?);
        let handle = runtime.handle().clone();
        let (ends, ended) = oneshot::channel();
        // Dropping the sender is the stop signal.
        let run = move || wal.host(runtime, async { drop(ended.await) });
        std::thread::Builder::new().name(NAME.to_owned()).spawn(run)?;
        Ok(Self { handle, _guard: RuntimeGuard::SingleThread(ends) })
    }

    /// The runtime's handle.
    pub(crate) fn handle(&self) -> &Handle {
        &self.handle
    }
}

/// Polls `work` in the context of `runtime`, so that the tasks it spawns run there.
pub(crate) async fn within<T>(runtime: &Handle, work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    std::future::poll_fn(|cx| -> Poll<T> {
        let _there = runtime.enter();
        work.as_mut().poll(cx)
    })
    .await
}

impl Drop for RuntimeGuard {
    fn drop(&mut self) {
        // A blocking shutdown panics inside another runtime.
        if let Self::MultiThread(runtime) = self
            && let Some(runtime) = runtime.take()
        {
            runtime.shutdown_background();
        }
    }
}
