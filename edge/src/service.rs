//! What each service contributes to the router, the background tasks and the privacy routes.

use futures::future::BoxFuture;

use crate::app::App;
use crate::error::Result;
use crate::http::Routes;
use crate::personal_data::Table;
use crate::workers::Tasks;

pub(crate) const ALL: &[Service] = &[
    crate::audit::SERVICE,
    crate::auth::SERVICE,
    crate::catalog::SERVICE,
    crate::checkout::SERVICE,
    crate::fleet::SERVICE,
    crate::fraud::SERVICE,
    crate::inventory::SERVICE,
    crate::journeys::SERVICE,
    crate::notifications::SERVICE,
    crate::orgs::SERVICE,
    crate::personal_data::SERVICE,
    crate::pricing::SERVICE,
    crate::reports::SERVICE,
    crate::search::SERVICE,
    crate::sinks::SERVICE,
    crate::tickets::SERVICE,
    crate::waiting_room::SERVICE,
    crate::waitlist::SERVICE,
];

/// Receives a user's id.
pub(crate) type EraseHook = fn(App, String) -> BoxFuture<'static, Result<()>>;

pub(crate) struct Service {
    /// Routes whose response is stored under a user's `Idempotency-Key`.
    pub(crate) routes: fn() -> Routes,
    /// Routes that answer retries themselves, or whose response must not be stored.
    pub(crate) direct_routes: fn() -> Routes,
    /// Routes that accept a file from staff, with its largest size in bytes.
    pub(crate) uploads: &'static [(&'static str, usize)],
    /// Prefixes below `/api/v1` whose reads are in the rate limit class `browse`.
    pub(crate) browse: &'static [&'static str],
    /// Starts the background tasks.
    pub(crate) tasks: fn(&mut Tasks),
    /// The tables that hold personal data.
    pub(crate) personal: &'static [Table],
    /// Erases a user's data outside the database. It runs before the tables are erased, and can
    /// run more than once.
    pub(crate) erase: Option<EraseHook>,
}

impl Service {
    pub(crate) const NONE: Self = Self {
        routes: Routes::new,
        direct_routes: Routes::new,
        uploads: &[],
        browse: &[],
        tasks: |_| {},
        personal: &[],
        erase: None,
    };
}
