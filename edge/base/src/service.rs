//! What each service contributes to the router, the background tasks and the layers below it.

use futures::future::BoxFuture;

use crate::error::{Code, Result};
use crate::jobs::Tasks;
use crate::store::{Store, Table, sql};

pub type Routes<A> = utoipa_axum::router::OpenApiRouter<A>;

/// Receives a user's id.
type EraseHook<A> = fn(A, String) -> BoxFuture<'static, Result<()>>;

/// The name of a resource that plans limit, and a function that counts it for an organisation.
pub type Count = (&'static str, for<'a> fn(&'a Store, &'a str) -> BoxFuture<'a, Result<i64>>);

/// A route that accepts a file from staff.
pub struct Upload {
    pub route: &'static str,
    pub max_bytes: usize,
    /// The name of the permission that it needs.
    pub permission: &'static str,
}

/// Rows that keep a user from being erased.
pub struct ErasureBlocker {
    /// The key of their number in the error's details.
    pub name: &'static str,
    pub message: &'static str,
    /// Counts them. `$1` is the user's id and `$2` the present time.
    pub count: &'static str,
}

/// `A` is the state of the service's layer.
pub struct Service<A> {
    /// Routes whose response is stored under a user's `Idempotency-Key`.
    pub routes: fn() -> Routes<A>,
    /// Routes that answer retries themselves, or whose response must not be stored.
    pub direct_routes: fn() -> Routes<A>,
    pub uploads: &'static [Upload],
    /// Prefixes below `/api/v1` whose reads are in the rate limit class `browse`.
    pub browse: &'static [&'static str],
    /// Starts the background tasks.
    pub tasks: fn(&mut Tasks<'_, A>),
    /// The tables that hold personal data.
    pub personal: &'static [Table],
    /// Selects the ids of the bookings of the order `$1`, which limit the export of a guest's link.
    pub bookings_of_order: Option<&'static str>,
    pub erasure_blockers: &'static [ErasureBlocker],
    /// Statements that run as the account `$1` is deleted, while its row still has the address.
    pub erase_at_once: &'static [&'static str],
    /// Erases a user's data outside the database. It runs before the tables are erased, and can
    /// run more than once.
    pub erase: Option<EraseHook<A>>,
    pub counts: &'static [Count],
    /// Queries for what the audit log shows in place of the id `$1` of the organisation `$2`. Each
    /// selects a name, and a start time or 0.
    pub audit_labels: &'static [&'static str],
    /// Statements that run every hour, with the time one day ago as `$1`.
    pub expired: &'static [&'static str],
}

impl<A: Clone + Send + Sync + 'static> Service<A> {
    pub const NONE: Self = Self {
        routes: Routes::new,
        direct_routes: Routes::new,
        uploads: &[],
        browse: &[],
        tasks: |_| {},
        personal: &[],
        bookings_of_order: None,
        erasure_blockers: &[],
        erase_at_once: &[],
        erase: None,
        counts: &[],
        audit_labels: &[],
        expired: &[],
    };
}

/// The declarations of all services in this build, including those that this process does not run.
#[derive(Default)]
pub struct Manifest {
    pub uploads: Vec<&'static Upload>,
    pub browse: Vec<&'static str>,
    pub personal: Vec<&'static Table>,
    pub bookings_of_order: Option<&'static str>,
    pub erasure_blockers: Vec<&'static ErasureBlocker>,
    pub erase_at_once: Vec<&'static str>,
    pub counts: Vec<&'static Count>,
    pub audit_labels: Vec<&'static str>,
    pub expired: Vec<&'static str>,
    /// Set in a build without the shop: a query that counts 0 unless a shop has used the database.
    pub undeclared_data: Option<&'static str>,
}

impl Manifest {
    #[must_use]
    pub fn with<A>(mut self, services: &[Service<A>]) -> Self {
        for service in services {
            self.uploads.extend(service.uploads);
            self.browse.extend(service.browse);
            self.personal.extend(service.personal);
            self.bookings_of_order = self.bookings_of_order.or(service.bookings_of_order);
            self.erasure_blockers.extend(service.erasure_blockers);
            self.erase_at_once.extend(service.erase_at_once);
            self.counts.extend(service.counts);
            self.audit_labels.extend(service.audit_labels);
            self.expired.extend(service.expired);
        }
        self
    }

    /// Whether these declarations describe all the data in the database.
    pub async fn covers(&self, store: &Store) -> Result<bool> {
        let Some(count) = self.undeclared_data else { return Ok(true) };
        Ok(sql!(count).count(&store.reader).await? == 0)
    }

    /// For an operation that must not miss any service's data.
    pub async fn ensure_covers(&self, store: &Store) -> Result<()> {
        let message = "the database has a shop's data, so this needs a build with the shop";
        self.covers(store).await?.then_some(()).ok_or_else(|| Code::CONFLICT.error(message))
    }
}
