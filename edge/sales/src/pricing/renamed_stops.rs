//! Remembers the stops that a price rule knows by an earlier name.
//!
//! Rules serve all trips of an organisation, so a new name cannot be written into them. A rename
//! is stored under the stop's id, and so also covers the trips that are opened later.
//!
//! For example, a rule adds 15.00 for rides to Airport, and staff rename that stop to Terminal 1.
//! Rides to it have no price until the rule names Terminal 1, or no longer names Airport.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use base::cache::Cache;
use base::error::Result;
use base::store::{Transaction, row, sql};

use crate::app::App;
use crate::catalog::shows::{Show, Terms};

/// How soon a rename on another trip applies.
const TTL: Duration = Duration::from_secs(2);
const MAX_CACHED_ROWS: u64 = 100_000;

/// A stop of a trip or route.
#[derive(Clone, Copy, PartialEq)]
pub struct StopName<'a> {
    /// The stop's id, or else that of its show.
    pub scope: &'a str,
    pub name: &'a str,
}

impl<'a> StopName<'a> {
    pub(crate) fn of_terms(show_id: &'a str, terms: &'a Terms) -> Vec<Self> {
        let stops = terms.stops.iter();
        stops
            .map(|it| Self { scope: it.id.as_deref().unwrap_or(show_id), name: &it.name })
            .collect()
    }
}

struct Rename {
    scope: String,
    name: String,
    former_name: String,
}
row!(Rename: scope, name, former_name);

#[derive(Default)]
pub struct RenamedStops(Vec<Rename>);

impl RenamedStops {
    /// The renames between two versions of a trip or route that concern a rule.
    #[base::boxed]
    pub async fn between(
        app: &App,
        tenant: &str,
        old: &[StopName<'_>],
        new: &[StopName<'_>],
    ) -> Result<Self> {
        let gone = Vec::from_iter(old.iter().filter(|stop| !new.contains(stop)));
        let added = Vec::from_iter(new.iter().filter(|stop| !old.contains(stop)));
        if gone.is_empty() || added.is_empty() {
            return Ok(Self::default());
        }
        let rules = app.pricing.rules.get(tenant).await?;
        let earlier = Self::read(app, tenant).await?;
        let mut renames = Vec::new();
        for stop in gone {
            let mut names = BTreeSet::from_iter(earlier.former_names(*stop));
            names.insert(stop.name.to_owned());
            names.retain(|name| rules.names_stop(name));
            for successor in successors(stop, &added, old) {
                for former_name in names.iter().filter(|name| *name != successor.name) {
                    renames.push(Rename {
                        scope: successor.scope.to_owned(),
                        name: successor.name.to_owned(),
                        former_name: former_name.clone(),
                    });
                }
            }
        }
        Ok(Self(renames))
    }

    /// Call it in the transaction that stores the new names.
    pub async fn save(&self, tx: &mut Transaction, tenant: &str) -> Result<()> {
        let insert = "INSERT INTO renamed_stops (tenant_id, scope, name, former_name)
            VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
        for Rename { scope, name, former_name } in &self.0 {
            sql!(insert, tenant, scope, name, former_name).execute(&mut **tx).await?;
        }
        Ok(())
    }

    /// Those of the show's organisation. They are at least as new as the show's stops.
    #[base::boxed]
    pub(super) async fn for_show(app: &App, show: &Show) -> Result<Arc<Self>> {
        let load = async { Self::read(app, &show.tenant_id).await.map(Arc::new) };
        let key = format!("{} {}", show.id, show.revision);
        app.pricing.renamed_stops.get_or_load(&key, load).await
    }

    async fn read(app: &App, tenant: &str) -> Result<Self> {
        let select = sql!("SELECT * FROM renamed_stops WHERE tenant_id = $1", tenant);
        select.all(&app.store.reader).await.map(Self)
    }

    pub(super) fn former_names(&self, stop: StopName<'_>) -> Vec<String> {
        let own = self.0.iter().filter(|it| it.scope == stop.scope && it.name == stop.name);
        own.map(|it| it.former_name.clone()).collect()
    }
}

/// The added stops that may be the one that is gone.
fn successors<'a>(
    gone: &StopName<'_>,
    added: &[&'a StopName<'a>],
    old: &[StopName<'_>],
) -> Vec<&'a StopName<'a>> {
    let has_own_id =
        |stop: &StopName<'_>| old.iter().filter(|it| it.scope == stop.scope).count() == 1;
    let same = added.iter().find(|it| it.name == gone.name);
    let renamed = added.iter().find(|it| it.scope == gone.scope && has_own_id(it));
    if let Some(stop) = renamed.or(same) {
        return vec![stop];
    }
    // A stop that was replaced can be any of those that continue no other.
    let continues_other =
        |stop: &StopName<'_>| has_own_id(stop) || old.iter().any(|it| it.name == stop.name);
    added.iter().copied().filter(|stop| !continues_other(stop)).collect()
}

pub(super) fn cache() -> Cache<Arc<RenamedStops>> {
    Cache::weighted(MAX_CACHED_ROWS, Some(TTL), |it: &Arc<RenamedStops>| it.0.len() as u32 + 1)
}
