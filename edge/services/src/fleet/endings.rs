//! The bookings that lose places in a change of a route or schedule, and the consent to that.
//!
//! They are displaced if their trip changes, and end if it is withdrawn.

use std::collections::BTreeSet;

use base::error::{Code, Error, Result};
use base::ids;
use base::store::columns::{from_json, stored_as, to_json};
use base::store::{Store, Transaction, row, sql};
use base::time::Time;
use client_sdk::pb;
use identity::orgs::Member;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use utoipa::ToSchema;

/// Each entry is a hash that includes the trip and its incarnation.
#[derive(Clone, Default, Serialize, Deserialize)]
#[serde(default)]
pub(super) struct Endings {
    bookings: BTreeSet<String>,
    /// Blocks and channels that lose places, and lost classes, units and waiting parties.
    allocations: BTreeSet<String>,
    /// For a forced change that an earlier release stored without a list: it covers the bookings
    /// that the withdrawn trips had at this time.
    pub(super) granted_until_ms: u64,
}
stored_as!(Endings, String, to_json, from_json);

fn entry(trip: &pb::GetTripResponse, what: &str) -> String {
    ids::derive(&[&trip.trip_id, &trip.incarnation.to_string(), what]).to_string()
}

impl Endings {
    pub(super) fn of_holds<'a>(
        trip: &pb::GetTripResponse,
        holds: impl IntoIterator<Item = &'a pb::GetHoldResponse>,
    ) -> Self {
        let mut endings = Self::default();
        // The first segment stands for a split booking.
        for hold in holds.into_iter().filter(|hold| hold.split_of.is_empty()) {
            let is_block = hold.state() == pb::HoldState::Unspecified;
            let set = if is_block { &mut endings.allocations } else { &mut endings.bookings };
            set.insert(entry(trip, &hex::encode(&hold.hold_id)));
        }
        endings
    }

    pub(super) fn of_plan(trip: &pb::GetTripResponse, plan: &pb::PreviewUpdateResponse) -> Self {
        let unfit = plan.moves.iter().filter(|one| !one.unfit_reason.is_empty());
        let mut endings = Self::of_holds(trip, unfit.filter_map(|one| one.hold.as_ref()));
        for one in plan.allocations.iter().filter(|one| one.new_places < one.places) {
            let name = format!("{}/{}", one.channel, hex::encode(&one.block_id));
            endings.allocations.insert(entry(trip, &name));
        }
        let classes =
            plan.classes.iter().filter(|one| one.needs_force).flat_map(|one| &one.old_class);
        let units = plan.units.iter().filter(|one| one.needs_force).flat_map(|one| &one.hold);
        let parties = plan.waitlist.iter().filter(|one| one.needs_force);
        let names = classes
            .map(|class| format!("class\n{}\n{}", class.name, class.zone))
            .chain(units.map(|hold| format!("unit\n{}", hex::encode(&hold.hold_id))))
            .chain(parties.map(|party| format!("party\n{}", hex::encode(&party.hold_id))));
        endings.allocations.extend(names.map(|name| entry(trip, &name)));
        endings
    }

    pub(super) fn add(&mut self, other: Self) {
        self.bookings.extend(other.bookings);
        self.allocations.extend(other.allocations);
    }

    pub(super) fn is_empty(&self) -> bool {
        self.bookings.is_empty() && self.allocations.is_empty()
    }

    /// Fails unless all of them are in `consent`.
    pub(super) fn check(&self, consent: &Self) -> Result<()> {
        let bookings = self.bookings.difference(&consent.bookings).count();
        let what = match (bookings, self.allocations.difference(&consent.allocations).count()) {
            (0, 0) => return Ok(()),
            (0, allocations) => format!("shrink allocations ({allocations})"),
            _ => format!("take places from bookings ({bookings})"),
        };
        let message = format!("the change would {what} without confirmation");
        Err(Code::from(pb::Code::BookingsAffected).error(message))
    }
}

/// What would lose places in a change of a route or schedule.
#[derive(Serialize, ToSchema)]
pub(super) struct TimetablePlan {
    /// Pass it with `force` to consent for exactly these.
    plan_id: String,
    /// Holds and bookings that lose places, whichever interface sold them. The bookings of a
    /// withdrawn trip end, and the others are kept.
    bookings: usize,
    /// Blocks and channels that lose places, and lost classes, units and waiting parties.
    shrunk: usize,
}

impl TimetablePlan {
    fn new(endings: &Endings) -> Self {
        Self {
            plan_id: format!("{:.16}", ids::hash(to_json(endings))),
            bookings: endings.bookings.len(),
            shrunk: endings.allocations.len(),
        }
    }

    pub(super) fn into_refusal(self) -> Error {
        Code::from(pb::Code::BookingsAffected)
            .error(format!("this change takes places from bookings: {} in all", self.bookings))
            .detail("bookings", self.bookings)
            .detail("shrunk", self.shrunk)
            .detail("plan_id", self.plan_id)
    }
}

/// What one user was told about one change. It binds a forced request that has no `plan_id`.
pub(super) struct Announcement<'a> {
    store: &'a Store,
    org: &'a str,
    id: String,
}

struct Announced {
    endings: Endings,
}
row!(Announced: endings);

impl<'a> Announcement<'a> {
    pub(super) fn new(store: &'a Store, staff: &'a Member, change: &Value) -> Self {
        Self { store, org: &staff.org.id, id: ids::hash(format!("{}{change}", staff.user.id)) }
    }

    pub(super) async fn record(&self, endings: &Endings) -> Result<TimetablePlan> {
        let upsert = "INSERT INTO announced_endings (id, tenant_id, endings, created_at)
            VALUES ($1, $2, $3, $4) ON CONFLICT (id) DO UPDATE SET endings = $3, created_at = $4";
        sql!(upsert, self.id, self.org, endings, Time::now()).execute(&self.store.writer).await?;
        Ok(TimetablePlan::new(endings))
    }

    /// Accepts a forced change, or refuses it with a new announcement if the last one is outdated.
    pub(super) async fn confirm(&self, endings: &Endings, plan_id: Option<&str>) -> Result<()> {
        let is_announced = if let Some(plan_id) = plan_id {
            endings.is_empty() || plan_id == TimetablePlan::new(endings).plan_id
        } else {
            let select = sql!("SELECT endings FROM announced_endings WHERE id = $1", self.id);
            let last: Option<Announced> = select.optional(&self.store.reader).await?;
            last.is_none_or(|last| endings.check(&last.endings).is_ok())
        };
        if is_announced { Ok(()) } else { Err(self.record(endings).await?.into_refusal()) }
    }

    /// Call it in the transaction that saves the change.
    pub(super) async fn delete(&self, tx: &mut Transaction) -> Result<()> {
        let delete = sql!("DELETE FROM announced_endings WHERE id = $1", self.id);
        delete.execute(&mut **tx).await.map(drop)
    }
}
