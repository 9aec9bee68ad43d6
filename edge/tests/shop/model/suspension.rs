//! An admin suspends the organisation's sales, which must take nothing from its buyers.

use std::collections::{BTreeMap, BTreeSet};

use anyhow::{Result, ensure};
use client_sdk::TripView;
use client_sdk::pb::{self, HoldState};
use serde_json::Value;

use super::observation::Observation;
use super::steps::{Action, ROUNDS, Step};
use super::world::World;

pub(super) const INVARIANT: &str = "a suspension closes no party and refunds no timely payment";

#[derive(Clone, Copy, Debug)]
pub(super) enum SuspensionAction {
    Suspend,
    Lift,
}

/// The state when the suspension began, or at the last check during it.
pub(super) struct Suspension {
    open_entries: BTreeSet<String>,
    /// The show and the buyer of each.
    parties: BTreeSet<(String, String)>,
    /// The incarnation and the names of each trip that can be sold.
    trips: BTreeMap<usize, (u64, u64)>,
    /// Whether it has lasted since the last check.
    covers_round: bool,
}

/// Suspends the sales for some rounds, which end before or after the holds have expired.
pub(super) fn steps(seed: u64) -> [Step; 2] {
    let start = (seed % 3) as usize;
    let end = (start + 1 + (seed / 3 % 4) as usize).min(ROUNDS.len() - 1);
    let suspend = Action::Suspension(SuspensionAction::Suspend);
    [(start, suspend), (end, Action::Suspension(SuspensionAction::Lift))]
}

impl SuspensionAction {
    pub(super) async fn apply(self, world: &mut World<'_>) -> Result<()> {
        match self {
            Self::Suspend => {
                world.org.suspend(world.app).await?;
                world.suspension = Some(Suspension::read(world, false).await?);
            }
            Self::Lift => {
                world.org.lift_suspension(world.app).await?;
                world.suspension = None;
            }
        }
        Ok(())
    }
}

impl Suspension {
    pub(super) async fn read(world: &World<'_>, covers_round: bool) -> Result<Self> {
        let mut trips = BTreeMap::new();
        for (index, show) in world.shows.iter().enumerate() {
            let trip =
                match world.app.cluster.trip(&show.trip_id.parse()?, TripView::default()).await {
                    Err(error) if error.code() == pb::Code::TripNotFound => continue,
                    trip => trip?,
                };
            let has_left = trip.stops[0].departure_ms.cast_signed() <= world.app.clock.now_ms();
            if !trip.cancelled && !has_left {
                trips.insert(index, (trip.incarnation, trip.names_id));
            }
        }
        let mut open_entries = BTreeSet::new();
        let mut parties = BTreeSet::new();
        for (buyer, entry) in entries(world).await? {
            if entry["status"] == "waiting" || entry["status"] == "joining" {
                open_entries.insert(entry["id"].to_string());
                parties.insert((entry["show_id"].as_str().unwrap_or_default().to_owned(), buyer));
            }
        }
        Ok(Self { open_entries, parties, trips, covers_round })
    }

    pub(super) fn has_party(&self, show: &str, buyer: &str) -> bool {
        self.parties.contains(&(show.to_owned(), buyer.to_owned()))
    }
}

/// Each with the id of its buyer.
async fn entries(world: &World<'_>) -> Result<Vec<(String, Value)>> {
    let mut all = Vec::new();
    for buyer in &world.buyers[..2] {
        let entries: Vec<Value> = buyer.http.get("waitlist").await?.parse()?;
        all.extend(entries.into_iter().map(|entry| (buyer.id.clone(), entry)));
    }
    Ok(all)
}

/// Checks the trips that nothing else has changed. Returns the present state of a suspension.
pub(super) async fn takes_nothing(
    world: &World<'_>,
    now: &Observation,
) -> Result<Option<Suspension>> {
    let Some(before) = &world.suspension else { return Ok(None) };
    let after = Suspension::read(world, true).await?;
    let is_unchanged = |trip: usize| {
        let may_have_lost_places = world.announced.endings.iter().any(|it| it.0.contains(&trip));
        !may_have_lost_places
            && after.trips.get(&trip).is_some_and(|it| before.trips.get(&trip) == Some(it))
    };
    for (_, entry) in entries(world).await? {
        let trip = world.shows.iter().position(|show| entry["show_id"] == *show.id);
        let was_open = before.open_entries.contains(&entry["id"].to_string());
        // An offer from just before the suspension can exceed a limit of the buyer.
        let was_refused = !before.covers_round && !entry["end_reason"].is_null();
        if was_open && !was_refused && trip.is_some_and(is_unchanged) {
            ensure!(entry["status"] != "closed", "{entry} was closed");
        }
    }
    if !before.covers_round {
        return Ok(Some(after));
    }
    for sale in now.sales.iter().filter(|sale| is_unchanged(sale.trip)) {
        let booking = &sale.booking;
        let known = world.before.sale(&booking.id).map_or(0, |old| old.messages);
        let mail = world.app.mail(&world.buyers[sale.buyer])?;
        let mut new = mail.iter().filter(|text| text.contains(&booking.id)).skip(known);
        if !new.any(|text| text.contains("no longer available")) {
            continue;
        }
        let trip = booking.trip_id.parse()?;
        let hold = world.app.cluster.get_hold(&trip, booking.hold_id().parse()?).await;
        let had_expired = hold.is_ok_and(|hold| hold.state() == HoldState::Expired);
        let is_alone = now.order(booking.order_id()).count() == 1;
        let mut holds = world.before.holds.keys().chain(now.holds.keys());
        let has_rival = holds.any(|key| key.0 == sale.trip && *key != sale.hold_key());
        ensure!(
            has_rival || !had_expired || !is_alone,
            "{booking:?} was refunded on an empty trip"
        );
    }
    Ok(Some(after))
}
