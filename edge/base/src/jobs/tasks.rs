//! How services register job handlers and background tasks.

use std::num::NonZeroU32;
use std::sync::Arc;
use std::time::Duration;

use futures::FutureExt as _;
use futures::future::BoxFuture;
use tokio::task::JoinSet;

use super::worker::{self, Handler, Worker};
use super::{Job, Payload, Progress, timers};
use crate::app::App;
use crate::error::Result;

/// How the jobs of one kind run in each process.
#[derive(Clone, Copy)]
pub struct Policy {
    pub max_retries: u32,
    /// A limit on the jobs started per second.
    pub per_second: Option<NonZeroU32>,
    pub in_flight: u32,
    /// Below `in_flight`, so that one organisation's slow jobs leave room for the others.
    pub in_flight_per_tenant: usize,
    /// Renews the lease instead of applying the step timeout. A shutdown interrupts such a job.
    pub long: bool,
    pub under_load: UnderLoad,
}

/// What a worker does while checkouts queue for the database.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum UnderLoad {
    Run,
    /// Starts each job a little late, because a request is likely to do its work.
    Wait,
    /// Starts only a few jobs per second.
    Yield,
}

impl Policy {
    pub const UNTIL_DONE: Self = Self::retries(u32::MAX);
    pub const LONG: Self =
        Self { long: true, in_flight: 4, in_flight_per_tenant: 2, ..Self::UNTIL_DONE };

    pub const fn retries(max_retries: u32) -> Self {
        Self {
            max_retries,
            per_second: None,
            in_flight: 24,
            in_flight_per_tenant: 16,
            long: false,
            under_load: UnderLoad::Run,
        }
    }
}

/// Finds the trace context that a job continues.
pub(super) type FindTrace = for<'a> fn(&'a App, &'a Job) -> BoxFuture<'a, Option<String>>;

/// The background tasks of a process. They end after `app.shutdown` is cancelled.
pub struct Runner {
    app: App,
    running: JoinSet<()>,
    workers: Vec<Arc<Worker>>,
}

impl Runner {
    pub fn new(app: &App) -> Self {
        let mut runner = Self { app: app.clone(), running: JoinSet::new(), workers: Vec::new() };
        runner.tasks(app).every("maintenance", 1000, timers::purge);
        runner
    }

    pub fn tasks<A: Clone>(&mut self, app: &A) -> Tasks<'_, A> {
        Tasks { app: app.clone(), runner: self }
    }

    pub fn start(mut self, find_trace: FindTrace) -> JoinSet<()> {
        for worker in &self.workers {
            self.running.spawn(worker::work(self.app.clone(), worker.clone(), find_trace));
        }
        if !self.workers.is_empty() {
            self.running.spawn(worker::dispatch(self.app, self.workers));
        }
        self.running
    }
}

/// Registers tasks that get the state `A`.
pub struct Tasks<'a, A> {
    pub app: A,
    runner: &'a mut Runner,
}

impl<A: Clone + Send + Sync + 'static> Tasks<'_, A> {
    /// Starts a task that ends by itself once `app.shutdown` is cancelled.
    pub fn spawn(&mut self, task: impl Future<Output = ()> + Send + 'static) {
        self.runner.running.spawn(task.boxed());
    }

    /// Repeats `task` in this process, with a pause after each run. Errors are logged.
    pub fn every<F>(
        &mut self,
        name: &'static str,
        interval_ms: u64,
        task: impl Fn(A) -> F + Send + 'static,
    ) where
        F: Future<Output = Result<()>> + Send + 'static,
    {
        let app = self.app.clone();
        let shutdown = self.runner.app.shutdown.clone();
        let repeat = async move {
            loop {
                let run = task(app.clone()).boxed();
                if let Err(error) = run.await {
                    tracing::warn!(%error, "{name} failed");
                }
                tokio::time::sleep(Duration::from_millis(interval_ms)).await;
            }
        };
        self.spawn(shutdown.run_until_cancelled_owned(repeat).map(drop));
    }

    /// Runs the jobs with the payload `P`. Each kind has its own worker, so that a slow provider
    /// cannot delay confirmations.
    pub fn jobs<P: Payload, R: Into<Progress>, F>(
        &mut self,
        policy: Policy,
        run: impl Fn(A, P) -> F + Send + Sync + 'static,
    ) where
        F: Future<Output = Result<R>> + Send + 'static,
    {
        self.jobs_with_row(policy, move |app, payload, _| run(app, payload));
    }

    /// Like [`Self::jobs`], for a handler that needs the job's id or its number of attempts.
    pub fn jobs_with_row<P: Payload, R: Into<Progress>, F>(
        &mut self,
        policy: Policy,
        run: impl Fn(A, P, Job) -> F + Send + Sync + 'static,
    ) where
        F: Future<Output = Result<R>> + Send + 'static,
    {
        let app = self.app.clone();
        let run: Box<Handler> = Box::new(move |lease| {
            let started = lease.payload().map(|it| run(app.clone(), it, lease.job.clone()));
            async { started?.await.map(Into::into) }.boxed()
        });
        self.runner.workers.push(Arc::new(Worker::new(P::KIND, policy, run)));
    }
}
