//! Previews an update, applies it with the caller's consent, and explains a refusal.

use client_sdk::ids::{CommandId, TripId};
use client_sdk::pb::{self, Code};
use client_sdk::{Client, UpdateTrip};
use serde::Serialize;

use super::consent::Consent;
use super::plan::UpdatePreview;
use super::{plan_id, plan_notes};
use crate::base::failure::Failure;
use crate::base::output::{Output, Show};
use crate::context::Context;
use crate::seller::options::names::Names;
use crate::seller::outcome::{Key, Outcome, Status, send};

/// Times that an update is planned while sales keep changing its plan.
const ATTEMPTS: usize = 3;

/// The options of every command that has a plan.
#[derive(Debug, clap::Args)]
pub(crate) struct Planning {
    /// List everything that would change, and change nothing.
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    consent: Consent,
    /// Let those who lack a place use this zone, also later. SOLD limits it to one zone's bookings.
    /// Repeatable, in order of preference.
    #[arg(long, value_name = "[SOLD=]ZONE", value_parser = other_zone)]
    other_zone: Vec<pb::ZoneMapping>,
    /// Apply exactly the plan that --dry-run printed, or fail. Unaffected sales may continue.
    #[arg(long, value_name = "ID", conflicts_with = "dry_run", value_parser = plan_id::parse_id)]
    plan: Option<u64>,
    /// Apply only if the trip still has the version that --dry-run printed.
    #[arg(long, value_name = "VERSION", conflicts_with = "dry_run")]
    if_version: Option<u64>,
    #[command(flatten)]
    pub(crate) names: Names,
    #[command(flatten)]
    pub(crate) key: Key,
}

fn other_zone(text: &str) -> Result<pb::ZoneMapping, &'static str> {
    let (sold, allowed) = text.split_once('=').unwrap_or(("", text));
    if allowed.is_empty() {
        return Err("expected a zone, as in Standard or First=Standard");
    }
    Ok(pb::ZoneMapping { old_zone: sold.to_owned(), new_zone: allowed.to_owned() })
}

impl Planning {
    /// Whether an option is given that only an update has.
    pub(crate) fn is_requested(&self) -> bool {
        let has_guard = self.plan.is_some() || self.if_version.is_some();
        self.dry_run || self.consent.is_given() || !self.other_zone.is_empty() || has_guard
    }
}

/// Previews or applies an update. `old` is the trip as it was just read, and `done` names the
/// result.
pub(crate) async fn run(
    context: &Context,
    client: &Client,
    old: &pb::GetTripResponse,
    options: Planning,
    update: pb::TripUpdate,
    done: &'static str,
) -> Result<(), Failure> {
    let update = pb::TripUpdate { other_zones: options.other_zone.clone(), ..update };
    if update == pb::TripUpdate::default() {
        return Err(Failure::usage("nothing to change").hint("see `seatgrid trip update --help`"));
    }
    let trip = TripId::new(&old.trip_id).map_err(client_sdk::Error::from)?;
    let request = Request { context, client, trip, old, options, update };
    let result =
        if request.options.dry_run { request.preview().await } else { request.apply(done).await };
    result.map_err(|failure| request.name_patched_stops(failure))
}

struct Request<'a> {
    context: &'a Context,
    client: &'a Client,
    trip: TripId,
    old: &'a pb::GetTripResponse,
    options: Planning,
    update: pb::TripUpdate,
}

impl Request<'_> {
    async fn preview(&self) -> Result<(), Failure> {
        let Self { context, client, trip, old, options, update } = self;
        let plan = client.preview_update(trip, update).await?;
        let mut notes = plan_notes::warnings(update, &plan);
        notes.extend(plan_notes::staying_blocks(client, trip, update, &plan).await);
        notes.extend(plan_notes::keep_seats(client, trip, update, &plan).await);
        notes.push(format!("nothing was changed; {}", options.consent.how_to_apply(&plan, old)));
        context.print(&self.view(plan))?;
        notes.iter().for_each(|note| context.output.status(note));
        Ok(())
    }

    fn view(&self, plan: pb::PreviewUpdateResponse) -> UpdatePreview {
        UpdatePreview::new(plan, &self.old.stops, self.options.consent)
    }

    async fn apply(&self, done: &'static str) -> Result<(), Failure> {
        let options = &self.options;
        // A retry must repeat its request exactly, so one with --id gets no guard but the user's.
        let may_guard =
            options.key.id.is_none() && options.plan.is_none() && options.if_version.is_none();
        let mut attempt = 1;
        loop {
            let plan = self.plan().await?;
            // Sales must not hold up an update that cannot take anything away.
            let needs_guard = options.consent.is_given() || attempt < ATTEMPTS;
            let guard = if may_guard && needs_guard { plan.as_ref() } else { None };
            let if_plan = options.plan.or(guard.map(|plan| plan.plan_id)).unwrap_or(0);
            let id = options.key.or_new();
            match self.send(id, if_plan).await {
                Ok((receipt, status)) => {
                    let notes = self.notes(plan.as_ref(), &receipt).await;
                    let plan = plan.filter(|plan| self.was_applied(plan, if_plan, &receipt));
                    let output = self.context.output;
                    notes.iter().for_each(|note| output.status(note));
                    if plan.is_none() && !receipt.replayed {
                        output.status("the trip had other changes too; see `seatgrid feed tail`");
                    }
                    let outcome = Outcome::managed(done, (receipt, status));
                    let plan = plan.map(|plan| self.view(plan));
                    return self.context.print(&Applied { outcome, plan });
                }
                Err(failure)
                    if may_guard
                        && attempt < ATTEMPTS
                        && failure.has_code(Code::VersionMismatch) =>
                {
                    attempt += 1
                }
                Err(failure) if if_plan != 0 && failure.has_code(Code::UnknownOutcome) => {
                    let plan = plan_id::id_text(if_plan);
                    return Err(failure.hint(format!("retry with --id {id} --plan {plan}")));
                }
                Err(failure) => return Err(self.explain(failure, plan)?),
            }
        }
    }

    /// `None` if the update is to be sent although it has no plan.
    async fn plan(&self) -> Result<Option<pb::PreviewUpdateResponse>, Failure> {
        let Planning { key, consent, .. } = &self.options;
        let failure = match self.client.preview_update(&self.trip, &self.update).await {
            Ok(plan) => return Ok(Some(plan)),
            Err(error) => Failure::from(error),
        };
        // An update that has run can be invalid by now, and is still replayed.
        let may_be_replayed =
            key.id.is_some() && failure.is_from_cluster() && !failure.reports_outage();
        let is_outrun_by_sales = failure.has_code(Code::VersionMismatch) && !consent.is_given();
        if may_be_replayed || is_outrun_by_sales { Ok(None) } else { Err(failure) }
    }

    async fn send(&self, id: CommandId, if_plan: u64) -> Result<(pb::Receipt, Status), Failure> {
        let options = &self.options;
        let request = UpdateTrip::new(&self.trip, self.update.clone())
            .id(id)
            .displace(options.consent.displace)
            .force(options.consent.force)
            .if_version(options.if_version.unwrap_or(0))
            .if_names(options.names.id())
            .if_plan(if_plan);
        send(self.client, Some(id), request).await
    }

    /// What the caller should know after the update.
    async fn notes(
        &self,
        plan: Option<&pb::PreviewUpdateResponse>,
        receipt: &pb::Receipt,
    ) -> Vec<String> {
        let Self { client, trip, update, .. } = self;
        if receipt.replayed {
            return Vec::new();
        }
        let Some(plan) = plan else { return Vec::new() };
        let mut notes = plan_notes::warnings(update, plan);
        notes.extend(plan_notes::stayed_blocks(client, trip, update).await);
        if receipt.displaced > 0 {
            notes.push(format!("`seatgrid holds {trip} --displaced` lists who lacks a place"));
        }
        notes
    }

    /// Whether the node checked the plan, or made only the plan's own changes since the preview.
    fn was_applied(
        &self,
        plan: &pb::PreviewUpdateResponse,
        if_plan: u64,
        receipt: &pb::Receipt,
    ) -> bool {
        if if_plan != 0 {
            return plan.plan_id == if_plan;
        }
        if self.options.if_version == Some(plan.version) {
            return true;
        }
        let consent = self.options.consent;
        let moves: usize = plan.moves.iter().map(|one| change_count(one, consent)).sum();
        let blocks = usize::from(self.update.block.is_some()) + self.update.unblock.len();
        receipt.version == plan.version + (1 + moves + blocks) as u64
    }

    /// The cluster numbers the patches, of which the user knows nothing.
    fn name_patched_stops(&self, mut failure: Failure) -> Failure {
        for (number, patch) in self.update.stop_patches.iter().enumerate() {
            if let Some(stop) = patch.index.and_then(|index| self.old.stops.get(index as usize)) {
                failure = failure.renaming(&format!("stop_patches[{number}]"), &stop.name);
            }
        }
        failure
    }

    /// Adds a hint to a refusal, and shows the plan if the update needs consent.
    fn explain(
        &self,
        failure: Failure,
        plan: Option<pb::PreviewUpdateResponse>,
    ) -> Result<Failure, Failure> {
        Ok(match plan {
            Some(plan) if failure.has_code(Code::BookingsAffected) => {
                let how = self.options.consent.how_to_apply(&plan, self.old);
                let plan = self.view(plan);
                if self.context.output == Output::Table {
                    self.context.print(&plan)?;
                }
                let hint = format!("nothing was changed, as with --dry-run; {how}");
                failure.hint(hint).with_field("plan", &plan)
            }
            // The request is built from the trip's state, so a repeated --delay differs from the
            // first.
            _ if failure.has_code(Code::IdReused) => {
                failure.hint("a command with this id has run; see `seatgrid trip show TRIP`")
            }
            _ => failure,
        })
    }
}

/// How many changes the feed has for a move.
fn change_count(one: &pb::Move, consent: Consent) -> usize {
    let Some(hold) = &one.hold else { return 0 };
    let old_segments = if one.is_kept { hold.segments.len().max(1) } else { 1 };
    let is_only_swapped_out = !one.is_kept && (one.joined || one.ride_over);
    if consent.ends(one) || is_only_swapped_out {
        return old_segments;
    }
    // A booking without a place has nothing to swap out. One that gets none has a change too.
    let has_no_place = hold.former_places || hold.seats.is_empty() && hold.quantity == 0;
    let swapped_out = if has_no_place { 0 } else { old_segments };
    swapped_out + one.new_segments.len().max(1)
}

#[derive(Debug, Serialize)]
struct Applied {
    #[serde(flatten)]
    outcome: Outcome,
    /// Absent unless it is exactly what the update did.
    plan: Option<UpdatePreview>,
}

impl Show for Applied {
    fn text(&self) -> String {
        match &self.plan {
            Some(plan) => plan.lists_after(self.outcome.text()),
            None => self.outcome.text(),
        }
    }
}
