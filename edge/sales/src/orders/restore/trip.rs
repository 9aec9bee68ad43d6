//! A trip under repair, and the commands that bring it to its target.
//!
//! The trip is frozen meanwhile, which stops other clients and the waitlist from taking places.
//! Its sale rules, channels and class limits are suspended, because the bookings have passed them
//! before.

use base::cluster::Gate;
use base::error::{Error, Result};
use base::store::columns::to_json;
use base::{crash, ids};
use client_sdk::ids::{HoldId, TripId};
use client_sdk::pb::{self, SaleAction};
use client_sdk::{
    Batch, CancelTrip, Client, DeleteTrip, OpenTrip, SetChannel, SetSale, TripView, UpdateTrip,
    new_command_id,
};
use gateway::history::blocked;
use gateway::inventory::progress::departed_stops;

use super::findings::Findings;
use super::target::Target;
use crate::app::App;
use crate::catalog::definitions::{self, Definition};
use crate::catalog::progress;

/// The year 9000. Keeps a new trip off sale until it is frozen.
const NEVER_MS: u64 = 221_845_392_000_000;

#[derive(Clone, Copy)]
pub(super) struct Trip<'a> {
    pub(super) app: &'a App,
    pub(super) gate: &'a Gate,
    pub(super) id: &'a TripId,
}

impl<'a> Trip<'a> {
    pub(super) async fn call<T, F>(self, call: impl FnOnce(&'a Client) -> F) -> Result<T>
    where
        F: Future<Output = Result<T, client_sdk::Error>>,
    {
        self.app.cluster.call(self.id, call).await
    }

    pub(super) async fn read(self, view: TripView) -> Result<pb::GetTripResponse> {
        self.call(|client| client.trip(self.id, view)).await
    }

    pub(super) async fn definition(self) -> Result<Definition> {
        Ok(Definition::new(self.gate.history, definitions::read(self.app, self.id).await?))
    }

    pub(super) async fn hold(self, id: HoldId) -> Result<Option<pb::GetHoldResponse>> {
        self.app.cluster.find_hold(self.id, id).await
    }

    /// Runs commands that a frozen trip refuses. Returns their refusal, if any.
    pub(super) async fn thawed(self, add: impl FnOnce(Batch) -> Batch) -> Result<Option<Error>> {
        let batch = add(Batch::new(self.id).set_sale(SetSale::new(self.id, SaleAction::Thaw)));
        let batch = batch.set_sale(SetSale::new(self.id, SaleAction::Freeze));
        refusal(self.call(|client| client.batch(batch)).await)
    }

    /// Stores the target, and opens the trip unless the incarnation that was `found` will do.
    pub(super) async fn prepare(
        self,
        target: &Target,
        found: Option<u64>,
        findings: &mut Findings,
    ) -> Result<()> {
        blocked::set_target(&self.app.store, self.id, &to_json(target)).await?;
        if found.is_some() {
            if found != target.predecessor {
                return Ok(());
            }
            self.call(|client| client.delete_trip(DeleteTrip::new(self.id).force(true))).await?;
        }
        let Definition { trip, layout, .. } = target.definition.clone();
        let rules = pb::SaleRules { sale_opens_at_ms: NEVER_MS, ..Default::default() };
        let mut open = OpenTrip::with_wire_layout(self.id, layout).title(trip.title).rules(rules);
        open.id = Some(new_command_id());
        let open = open.stops(trip.stops).source(trip.source).source_key(trip.source_key);
        let open = open.suspensions(trip.suspensions);
        self.call(|client| client.open_trip(open)).await?;
        findings.repaired(format!("trip {}: missing in the cluster; opened again", self.id));
        crash::point("trip_reopened");
        Ok(())
    }

    /// `displaces` if the bookings had outlived the cancellation.
    pub(super) async fn cancel(
        self,
        wanted: &Definition,
        displaces: bool,
        findings: &mut Findings,
    ) -> Result<()> {
        let present = self.read(TripView::default()).await?;
        let never_departs = |trip: &pb::GetTripResponse| {
            progress::correction_of(trip).is_some_and(|it| it.never_departs())
        };
        // Without it, the bookings whose times have passed would get no refund.
        let not_departed =
            present.progress.is_some() && never_departs(&wanted.trip) && !never_departs(&present);
        if !present.cancelled || not_departed {
            // The cluster asks only once the trip's times have passed. Tickets follow those.
            let ran = !not_departed && departed_stops(&present) == present.stops.len();
            let cancel = CancelTrip::new(self.id).not_departed(not_departed).ran(ran);
            let cancel = cancel.displace(displaces);
            self.call(|client| client.cancel_trip(cancel)).await?;
            findings.repaired(format!("trip {}: back on sale; cancelled again", self.id));
        }
        Ok(())
    }

    pub(super) async fn suspend_sale(self) -> Result<()> {
        // With this id, a late copy from a process that has lost the lease changes nothing.
        let id = ids::derive(&["restore", &self.gate.run]);
        let freeze = SetSale { id, ..SetSale::new(self.id, SaleAction::Freeze) };
        self.call(|client| client.set_sale(freeze)).await?;
        let trip = self.read(TripView::default()).await?;
        if !trip.frozen {
            self.freeze().await?;
        }
        let rules = pb::SaleRules {
            close_at_departure: false,
            close_offset_ms: 0,
            entitlements: 0,
            companion_needs_accessible: false,
            whole_units: false,
            no_single_gaps: false,
            ..without_limits(trip.rules.unwrap_or_default())
        };
        self.update(pb::TripUpdate::of_all_rules(rules)).await?;
        for channel in trip.channels {
            // Unlike a removal, a release keeps the channel's waitlist entries.
            self.set_channel(pb::Channel { release_at_ms: 1, used: 0, ..channel }).await?;
        }
        self.lift_class_limits(&trip.classes).await?;
        crash::point("sale_suspended");
        Ok(())
    }

    pub(super) async fn freeze(self) -> Result<()> {
        self.set_sale(SaleAction::Freeze).await
    }

    /// The waitlist gets offers from then on, so the rules that protect seats apply again.
    pub(super) async fn thaw_without_limits(self, wanted: pb::SaleRules) -> Result<()> {
        self.update(pb::TripUpdate::of_all_rules(without_limits(wanted))).await?;
        self.set_sale(SaleAction::Thaw).await
    }

    /// Repeats lost changes of the stops and the layout. `shortens` if they had shortened rides.
    pub(super) async fn redefine(
        self,
        wanted: &Definition,
        shortens: bool,
        findings: &mut Findings,
    ) -> Result<()> {
        let present = self.definition().await?;
        let mut plans = Vec::new();
        for mut update in updates(&present, wanted) {
            update.departed_stops = lost_progress(&present, wanted);
            update.shorten_rides = shortens && present.trip.progress.is_some();
            match self.call(|client| client.preview_update(self.id, &update)).await {
                Ok(plan) => plans.push((update, plan)),
                Err(error) if is_temporary(&error) => return Err(error),
                Err(error) => tracing::warn!(trip = %self.id, %error, "an update was refused"),
            }
        }
        let Some((update, plan)) = plans.into_iter().min_by_key(|(_, plan)| plan.unfit) else {
            return Ok(());
        };
        let request = UpdateTrip::new(self.id, update).if_version(plan.version);
        let request = request.displace(plan.unfit > 0 || plan.shrunk > 0);
        self.call(|client| client.update_trip(request)).await?;
        findings.repaired(format!("trip {}: had older stops or seats; updated again", self.id));
        for pb::Move { hold, unfit_reason, .. } in plan.moves {
            let hold = hold.unwrap_or_default();
            if !unfit_reason.is_empty() && hold.state() == pb::HoldState::Confirmed {
                let trip = self.id;
                let id = HoldId::from_slice(&hold.hold_id)?;
                findings.repaired(format!("trip {trip}: booking {id} is kept: {unfit_reason}"));
            }
        }
        Ok(())
    }

    pub(super) async fn restore_times_and_channels(
        self,
        wanted: &Definition,
        findings: &mut Findings,
    ) -> Result<()> {
        let present = self.definition().await?;
        let trip = &wanted.trip;
        // An update clears the expected times of the stops whose planned times it changes.
        let mut is_restored = present.layout == wanted.layout;
        let departed_stops = lost_progress(&present, wanted);
        if present.trip.stops != trip.stops || departed_stops.is_some() {
            let stops = trip.stops.clone();
            let update = pb::TripUpdate { stops, departed_stops, ..Default::default() };
            is_restored &= refusal(self.update(update).await)?.is_none();
        }
        if !is_restored {
            findings.unresolved(format!("trip {}: has older stops or seats; update it", self.id));
        }
        for old in &present.trip.channels {
            if trip.channels.iter().all(|channel| channel.name != old.name) {
                self.set_channel(pb::Channel { name: old.name.clone(), ..Default::default() })
                    .await?;
            }
        }
        for channel in &trip.channels {
            if let Some(error) = refusal(self.set_channel(channel.clone()).await)? {
                let id = self.id;
                let name = &channel.name;
                findings.unresolved(format!("trip {id}: set the channel {name} again: {error}"));
            }
        }
        Ok(())
    }

    pub(super) async fn resume_sale(self, wanted: &Definition) -> Result<()> {
        let present = self.read(TripView::default()).await?;
        let trip = &wanted.trip;
        self.update(pb::TripUpdate {
            title: Some(trip.title.clone()),
            rules: trip.rules,
            source: Some(trip.source),
            source_key: Some(trip.source_key.clone()).filter(|key| *key != present.source_key),
            ..Default::default()
        })
        .await?;
        if trip.closed {
            self.set_sale(SaleAction::Close).await?;
        }
        if !trip.frozen {
            self.set_sale(SaleAction::Thaw).await?;
        }
        Ok(())
    }

    /// The version keeps a late copy from changing a trip that is on sale again.
    async fn update(self, update: pb::TripUpdate) -> Result<()> {
        let version = self.read(TripView::default()).await?.version;
        let request = UpdateTrip::new(self.id, update).if_version(version);
        self.call(|client| client.update_trip(request)).await.map(drop)
    }

    async fn set_channel(self, channel: pb::Channel) -> Result<()> {
        self.call(|client| client.set_channel(SetChannel::new(self.id, channel))).await.map(drop)
    }

    async fn set_sale(self, action: SaleAction) -> Result<()> {
        self.call(|client| client.set_sale(SetSale::new(self.id, action))).await.map(drop)
    }
}

/// Lifts the times of the sale and the limits on its size.
fn without_limits(rules: pb::SaleRules) -> pb::SaleRules {
    pb::SaleRules {
        sale_opens_at_ms: 0,
        sale_closes_at_ms: 0,
        max_seats_per_buyer: 0,
        max_seats_per_hold: 0,
        archive_after_ms: 0,
        ..rules
    }
}

/// Whether the two differ in nothing that a repair would set.
pub(super) fn is_defined_as(present: &Definition, wanted: &Definition) -> bool {
    let a = &present.trip;
    let b = &wanted.trip;
    (&a.title, &a.stops, a.rules, &a.channels) == (&b.title, &b.stops, b.rules, &b.channels)
        && (a.source, &a.source_key) == (b.source, &b.source_key)
        && (a.frozen, a.closed, a.cancelled) == (b.frozen, b.closed, b.cancelled)
        && a.classes == b.classes
        && lost_progress(present, wanted).is_none()
        && present.layout == wanted.layout
}

/// How many stops the wanted trip has left by now, if the present one differs in that. The cluster
/// would otherwise keep a departure that a lost delay had moved before it was due.
fn lost_progress(present: &Definition, wanted: &Definition) -> Option<u32> {
    let left = departed_stops(&wanted.trip);
    let can_correct = present.trip.progress.is_some();
    (can_correct && left != departed_stops(&present.trip)).then_some(left as u32)
}

/// The updates that lead to the wanted stops and layout. Stops and zones may have been renamed.
fn updates(present: &Definition, wanted: &Definition) -> Vec<pb::TripUpdate> {
    let mut plain = pb::TripUpdate::default();
    if present.trip.stops != wanted.trip.stops {
        plain.stops.clone_from(&wanted.trip.stops);
    }
    plain.layout = (present.layout != wanted.layout).then(|| wanted.layout.clone());
    if plain == pb::TripUpdate::default() {
        return Vec::new();
    }
    let mut updates = vec![plain.clone()];
    if plain.stops.len() == present.trip.stops.len() {
        updates.push(pb::TripUpdate { rename_stops: true, ..plain });
    }
    let only_in = |layout: &pb::Layout, other: &pb::Layout| {
        let names = layout.zones.iter().map(|zone| zone.name.clone());
        Vec::from_iter(names.filter(|name| other.zones.iter().all(|zone| zone.name != *name)))
    };
    let old = &present.layout;
    let new = &wanted.layout;
    let renamed = only_in(old, new).into_iter().zip(only_in(new, old));
    let renamed =
        Vec::from_iter(renamed.map(|(old_zone, new_zone)| pb::ZoneMapping { old_zone, new_zone }));
    if !renamed.is_empty() {
        for update in updates.clone() {
            updates.push(pb::TripUpdate { zone_mapping: renamed.clone(), ..update });
        }
    }
    updates
}

/// Separates a refusal from a temporary failure, which must never cause a refund.
pub(super) fn refusal<T>(result: Result<T>) -> Result<Option<Error>> {
    match result {
        Err(error) if is_temporary(&error) => Err(error),
        result => Ok(result.err()),
    }
}

/// Fails if a booking was refused only because its sale has closed. That is no reason for a refund,
/// so the repair is repeated.
pub(super) fn unless_closed(refused: Option<Error>) -> Result<Option<Error>> {
    match refused {
        Some(it) if it.is(pb::Code::SaleClosed) || it.is(pb::Code::NotSupported) => Err(it),
        refused => Ok(refused),
    }
}

/// An outage, missing permissions, overload or a concurrent change.
fn is_temporary(error: &Error) -> bool {
    matches!(error.status(), 401 | 403 | 423 | 429 | 500..)
        || error.is(pb::Code::VersionMismatch)
        || error.is(pb::Code::TripNotFound)
}
