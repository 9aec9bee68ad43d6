//! A connection pool in which every wait has a deadline.
//!
//! sqlx's pool pings each returned connection without one, so silent connections fill it for good.

use std::sync::{Arc, OnceLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use sqlx::Connection as _;
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};
use tokio::time::{sleep, timeout};

use super::session::{self, Session, Settings};
use super::statement::Output;
use super::{Fault, Statement, sql};
use crate::error::{Error, Result};

const ABANDONED_POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Clone)]
pub struct Pool {
    shared: Arc<Shared>,
    /// For a handle that writes: its own limit on connections, and then those that it shares.
    write_slots: Arc<[Arc<Semaphore>]>,
}

struct Shared {
    settings: Settings,
    slots: Arc<Semaphore>,
    /// Abandoned sessions can keep all slots but one, which is needed to ask for their state.
    abandoned_slots: Semaphore,
    idle: Mutex<Idle>,
    refusal: OnceLock<Error>,
}

struct Idle {
    sessions: Vec<Session>,
    /// Sessions opened before this are not reused.
    valid_from: Instant,
}

/// What a session in use counts against.
struct Permits {
    write_slots: Vec<OwnedSemaphorePermit>,
    slot: OwnedSemaphorePermit,
}

impl Pool {
    pub(super) fn new(settings: Settings, size: u32) -> Self {
        let idle = Mutex::new(Idle { sessions: Vec::new(), valid_from: Instant::now() });
        let slots = Arc::new(Semaphore::new(size as usize));
        let abandoned_slots = Semaphore::new(size as usize - 1);
        let refusal = OnceLock::new();
        let shared = Arc::new(Shared { settings, slots, abandoned_slots, idle, refusal });
        Self { shared, write_slots: Arc::default() }
    }

    /// A handle that writes on up to `limit` of this handle's connections.
    pub(super) fn writer(&self, limit: u32) -> Self {
        let own = Arc::new(Semaphore::new(limit as usize));
        let write_slots = [own].into_iter().chain(self.write_slots.iter().cloned()).collect();
        Self { shared: self.shared.clone(), write_slots }
    }

    pub(super) fn settings(&self) -> &Settings {
        &self.shared.settings
    }

    /// Fails all further use.
    pub(super) fn refuse(&self, error: &Error) {
        self.shared.refusal.get_or_init(|| error.clone());
    }

    #[crate::boxed]
    pub async fn acquire(&self) -> Result<Connection> {
        if let Some(error) = self.shared.refusal.get() {
            return Err(error.clone());
        }
        let limit = self.settings().timeouts.acquire;
        let held = timeout(limit, self.take()).await.map_err(|_| {
            metrics::counter!("db_pool_timeouts_total").increment(1);
            Fault::Timeout.error(format!("no connection within {limit:?}"))
        })??;
        Ok(Connection {
            pool: self.clone(),
            held: Some(held),
            in_transaction: false,
            is_interrupted: false,
            is_slow: false,
        })
    }

    async fn take(&self) -> Result<(Session, Permits)> {
        let mut limits = self.write_slots.iter().chain([&self.shared.slots]);
        let is_busy = limits.any(|slots| slots.available_permits() == 0);
        let mut write_slots = Vec::new();
        for slots in self.write_slots.iter() {
            write_slots.push(slots.clone().acquire_owned().await.map_err(Error::internal)?);
        }
        let slot = self.shared.slots.clone().acquire_owned().await.map_err(Error::internal)?;
        let idle = self.shared.idle.lock().sessions.pop();
        if let Some(mut session) = idle
            && !session.is_expired()
            && (!session.is_read_only || write_slots.is_empty())
        {
            // Under load a session has just answered, and checking it each time would double the
            // round trips.
            if session.was_just_checked(is_busy)
                || session.is_usable(&self.settings().timeouts).await
            {
                return Ok((session, Permits { write_slots, slot }));
            }
            self.discard_all();
        }
        Ok((Box::pin(Session::open(self.settings())).await?, Permits { write_slots, slot }))
    }

    fn put_back(&self, session: Session) {
        let mut idle = self.shared.idle.lock();
        if session.opened_at >= idle.valid_from {
            idle.sessions.push(session);
        }
    }

    /// What broke one connection has probably broken the others.
    fn discard_all(&self) {
        *self.shared.idle.lock() = Idle { sessions: Vec::new(), valid_from: Instant::now() };
    }

    /// Closes a session that has not answered. It counts against the pool until PostgreSQL has
    /// finished its statement. Neither closing nor a timeout ends the wait for a synchronous
    /// standby, and cancelling it would commit without the standby.
    fn abandon(&self, session: Session, Permits { write_slots, slot }: Permits) {
        let Some(pid) = session.pid else { return };
        let reader = Self { shared: self.shared.clone(), write_slots: Arc::default() };
        tokio::spawn(async move {
            let kept = reader.shared.abandoned_slots.try_acquire().ok().map(|it| (it, slot));
            // Otherwise each check that gets no answer would start another.
            if kept.is_none() && write_slots.is_empty() {
                return;
            }
            while reader.may_be_running(pid).await {
                sleep(ABANDONED_POLL_INTERVAL).await;
            }
            drop((write_slots, kept));
        });
    }

    /// A pooler can run a statement in another process than `pid`, so any of the role's commits
    /// that is stuck counts too.
    async fn may_be_running(&self, pid: i64) -> bool {
        let select = "SELECT COUNT(*) FROM pg_stat_activity
            WHERE state = 'active' AND pid <> pg_backend_pid() AND usename = session_user
                AND (pid = $1 AND wait_event_type IS DISTINCT FROM 'Client'
                    OR wait_event = 'SyncRep' AND query_start < now() - interval '1 second')";
        match sql!(select, pid).count(self).await {
            Ok(running) => running > 0,
            Err(error) => {
                matches!(Fault::of(&error), Some(Fault::Timeout | Fault::Connection | Fault::Busy))
            }
        }
    }
}

/// Dropping it rolls back an open transaction and returns it to the pool.
pub struct Connection {
    pub(super) pool: Pool,
    /// `None` once it is closed.
    held: Option<(Session, Permits)>,
    pub(super) in_transaction: bool,
    /// Whether the last statement failed or was cancelled.
    is_interrupted: bool,
    /// Set by a slow statement, and kept for its commit.
    is_slow: bool,
}

impl Connection {
    pub fn is_sqlite(&self) -> bool {
        self.pool.settings().is_sqlite
    }

    pub(super) async fn run(&mut self, statement: Statement) -> Result<Output> {
        // The database may have rolled back, and PostgreSQL would still answer COMMIT with success.
        if self.in_transaction && self.is_interrupted {
            return Err(Error::unavailable("the database", "the transaction has failed"));
        }
        if statement.is_slow && !self.is_sqlite() {
            return Box::pin(self.run_slow(statement)).await;
        }
        self.send(statement).await
    }

    /// Raises PostgreSQL's timeout only within a transaction. Outside one, a pooler can run the
    /// statement in another session, and leave the raised timeout to other clients.
    async fn run_slow(&mut self, statement: Statement) -> Result<Output> {
        let timeouts = self.pool.settings().timeouts;
        let raise = format!(
            "SET LOCAL enable_seqscan = on; SET LOCAL statement_timeout = {}",
            timeouts.maintenance.as_millis()
        );
        if self.in_transaction {
            self.send(Statement::script(raise)).await?;
            return self.send(statement).await;
        }
        self.in_transaction = true;
        let begin = session::postgres_begin(&timeouts, timeouts.lock);
        self.send(Statement::script(format!("{begin}; {raise}"))).await?;
        let output = self.send(statement).await?;
        self.send(Statement::script("COMMIT")).await?;
        self.in_transaction = false;
        Ok(output)
    }

    async fn send(&mut self, statement: Statement) -> Result<Output> {
        self.is_slow |= statement.is_slow;
        let timeouts = &self.pool.settings().timeouts;
        let limit = if self.is_slow { timeouts.maintenance } else { timeouts.reply };
        let Some((session, _)) = &mut self.held else {
            return Err(Fault::Connection.error("the connection is closed"));
        };
        self.is_interrupted = true;
        let result = timeout(limit, statement.send(&mut session.raw))
            .await
            .unwrap_or_else(|_| Err(Fault::Timeout.error(format!("no reply within {limit:?}"))));
        self.is_interrupted = result.is_err();
        if result.as_ref().err().and_then(Fault::of).is_some_and(Fault::needs_reconnect)
            && let Some((session, permits)) = self.held.take()
        {
            self.pool.discard_all();
            self.pool.abandon(session, permits);
        }
        result
    }
}

impl Drop for Connection {
    fn drop(&mut self) {
        let Some((mut session, permits)) = self.held.take() else { return };
        if !self.in_transaction && !self.is_interrupted {
            return self.pool.put_back(session);
        }
        let Ok(runtime) = Handle::try_current() else { return };
        let pool = self.pool.clone();
        let in_transaction = self.in_transaction;
        runtime.spawn(async move {
            let limit = pool.settings().timeouts.reply;
            if matches!(timeout(limit, reset(&mut session, in_transaction)).await, Ok(Ok(()))) {
                pool.put_back(session);
                drop(permits);
            } else {
                pool.abandon(session, permits);
            }
        });
    }
}

/// Both calls first wait for a statement that is still running.
async fn reset(session: &mut Session, in_transaction: bool) -> Result<()> {
    if in_transaction {
        return Statement::script("ROLLBACK").send(&mut session.raw).await.map(drop);
    }
    Ok(session.raw.ping().await?)
}
