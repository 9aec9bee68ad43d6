//! Update: changes a trip's definition, including its layout, and keeps its bookings.

use std::sync::Arc;

use super::dedup::definition_fingerprint;
use super::reseat::{self, Placement};
use super::waitlist;
use crate::seat_map::model::bounds::unknown_zone;
use crate::seat_map::model::limits::MAX_REVISIONS;
use crate::seat_map::model::{
    ChangeKind, Layout, Open, Places, Receipt, Refusal, RejectionCode, Replaced, Stop, Update,
    ZoneKind,
};
use crate::seat_map::state::revisions::Revision;
use crate::seat_map::state::{ApplyContext, HoldDetails, SeatMap};

/// What an update would do.
#[derive(Debug)]
#[non_exhaustive]
pub struct UpdatePreview<'a> {
    /// The new definition.
    pub trip: Arc<Open>,
    /// Holds, bookings and blocks that keep their places.
    pub kept: usize,
    /// The others. Those that do not fit come first.
    pub moves: Vec<Move<'a>>,
}

/// A hold, booking or block that cannot keep its places.
#[derive(Debug)]
#[non_exhaustive]
pub struct Move<'a> {
    /// Its present state.
    pub from: HoldDetails<'a>,
    /// Its places in the new layout, or why it does not fit.
    pub to: Result<Places, &'static str>,
}

struct Plan {
    open: Arc<Open>,
    replaced: Replaced,
    /// Whether the old definition must be kept.
    is_revision: bool,
    /// Every live record by slot.
    placements: Vec<(u32, Result<Placement, &'static str>)>,
}

impl SeatMap {
    /// Plans an update without applying it.
    pub fn preview(&self, update: &Update) -> Result<UpdatePreview<'_>, Refusal> {
        let Plan { open, placements, .. } = plan(self, update)?;
        let total = placements.len();
        let changed = placements
            .into_iter()
            .filter(|(_, to)| !matches!(to, Ok(Placement { moved: false, .. })));
        let mut moves: Vec<_> = changed
            .map(|(slot, to)| Move {
                from: self.details(self.registry.record(slot)),
                to: to.map(|to| to.places),
            })
            .collect();
        moves.sort_by_key(|one| one.to.is_ok());
        Ok(UpdatePreview { trip: open, kept: total - moves.len(), moves })
    }
}

/// Moved holds keep their fences, so that a payment in progress can still be confirmed.
pub(super) fn apply(
    map: &mut SeatMap,
    ctx: ApplyContext,
    update: &Update,
) -> Result<Receipt, Refusal> {
    let Plan { open, replaced, is_revision, placements } = check(map, update)?;
    waitlist::redefine(map, ctx, &open, &replaced.stops);
    let (mut moved, mut ended) = (Vec::new(), 0);
    let revision = map.revision() + u32::from(is_revision);
    for (slot, placement) in placements {
        let Ok(to) = placement else {
            map.revoke(ctx, slot);
            ended += 1;
            continue;
        };
        if to.moved {
            let places = map.registry.record(slot).places.clone();
            map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedOut, slot, places);
            moved.push((slot, to.places.clone()));
        }
        let record = map.registry.record_mut(slot);
        if (&record.places, record.legs) != (&to.places, to.legs) {
            record.keep_first_grant();
        }
        (record.places, record.legs, record.ext.revision) = (to.places, to.legs, revision);
    }
    map.first_definition
        .get_or_insert_with(|| definition_fingerprint(&replaced.open, replaced.policy));
    if is_revision {
        map.revisions.push(Revision {
            definition: replaced.clone(),
            until_position: ctx.pos,
            until_version: map.version + 1,
        });
    }
    let source = update.source.unwrap_or(map.policy.source);
    map.policy = update.rules.as_ref().map_or(map.policy, |(_, policy)| *policy);
    map.policy.source = source;
    map.redefine(open);
    map.record_update(ctx, Some(replaced));
    let receipt = Receipt { moved: moved.len() as u32, ended, ..Receipt::default() };
    for (slot, places) in moved {
        map.record_change(ctx.at, ctx.pos, ChangeKind::SwappedIn, slot, places);
    }
    Ok(receipt)
}

fn check(map: &SeatMap, update: &Update) -> Result<Plan, Refusal> {
    if let Some(expected) = update.if_version.filter(|&version| version != map.version) {
        return Err(RejectionCode::VersionMismatch
            .because(format!("the trip is at version {}, not {expected}", map.version)));
    }
    let plan = plan(map, update)?;
    let unfit: Vec<_> = plan
        .placements
        .iter()
        .filter_map(|(slot, to)| Some((*slot, *to.as_ref().err()?)))
        .collect();
    if let Some((slot, reason)) = unfit.first().filter(|_| !update.force) {
        let (count, hold) = (unfit.len(), map.registry.record(*slot).id);
        let message =
            format!("holds, bookings or blocks would not fit ({count}), such as {hold}: {reason}");
        return Err(RejectionCode::BookingsAffected.because(message));
    }
    Ok(plan)
}

fn plan(map: &SeatMap, update: &Update) -> Result<Plan, Refusal> {
    let old = &map.open;
    let (rules, policy) = update.rules.clone().unwrap_or_else(|| (old.rules.clone(), map.policy));
    let open = Arc::new(Open {
        title: update.title.as_ref().unwrap_or(&old.title).clone(),
        stops: update.stops.as_ref().unwrap_or(&old.stops).clone(),
        layout: resize(update.layout.as_ref().unwrap_or(&old.layout), &update.capacities)?,
        rules,
    });
    open.check().and(policy.check()).map_err(invalid)?;
    let unchanged: Vec<_> = (0..=open.leg_count()).map(Some).collect();
    let stops = match update.rename_stops {
        false => match_stops(&old.stops, &open.stops),
        true if old.stops.len() == open.stops.len() => unchanged.clone(),
        true => return Err(invalid("renaming stops must not change their number")),
    };
    let is_revision = stops != unchanged || !resolves_alike(old, &open);
    if is_revision && map.revisions.len() >= MAX_REVISIONS {
        return Err(invalid(format!(
            "seats, stops and default rules can change at most {MAX_REVISIONS} times"
        )));
    }
    let placements = reseat::place_all(map, &open, &stops)?;
    Ok(Plan {
        open,
        replaced: Replaced { open: Arc::clone(old), policy: map.policy, stops },
        is_revision,
        placements,
    })
}

fn invalid(why: impl ToString) -> Refusal {
    RejectionCode::InvalidTrip.because(why.to_string())
}

/// Whether names and defaults mean the same in both definitions.
fn resolves_alike(old: &Open, new: &Open) -> bool {
    let [was, is] = [old, new].map(|open| {
        let zones: Vec<_> = open
            .layout
            .zones()
            .iter()
            .map(|zone| (&zone.name, zone.kind == ZoneKind::Numbered))
            .collect();
        (
            open.rules.ttl_default_ms,
            open.rules.payment_window_ms,
            open.rules.late,
            zones,
            open.layout.seats(),
        )
    });
    was == is
}

fn resize(layout: &Arc<Layout>, capacities: &[(Box<str>, u32)]) -> Result<Arc<Layout>, Refusal> {
    if capacities.is_empty() {
        return Ok(Arc::clone(layout));
    }
    if capacities.len() > layout.zones().len() {
        return Err(invalid("there are more capacities than zones"));
    }
    let mut spec = layout.spec().clone();
    for (name, new) in capacities {
        let zone = layout.find_zone(name).ok_or_else(|| unknown_zone(name))?;
        let ZoneKind::GeneralAdmission { capacity } = &mut spec.zones[zone.index()].kind else {
            return Err(Refusal::WrongZone { zone, general_admission: false });
        };
        *capacity = *new;
    }
    Layout::ranked(spec, layout.ranks().to_vec()).map(Arc::new).map_err(invalid)
}

/// The new index of each old stop, by the longest common subsequence of their names. This is
/// replicated state, so it must not depend on how a diff library breaks ties.
fn match_stops(old: &[Stop], new: &[Stop]) -> Vec<Option<u16>> {
    // `common[i][j]` is the length for `old[i..]` and `new[j..]`.
    let mut common = vec![vec![0_u16; new.len() + 1]; old.len() + 1];
    for i in (0..old.len()).rev() {
        for j in (0..new.len()).rev() {
            common[i][j] = if old[i].name == new[j].name {
                common[i + 1][j + 1] + 1
            } else {
                common[i + 1][j].max(common[i][j + 1])
            };
        }
    }
    let (mut matched, mut i, mut j) = (vec![None; old.len()], 0, 0);
    while i < old.len() && j < new.len() {
        if old[i].name == new[j].name {
            matched[i] = Some(j as u16);
            (i, j) = (i + 1, j + 1);
        } else if common[i + 1][j] >= common[i][j + 1] {
            i += 1;
        } else {
            j += 1;
        }
    }
    matched
}
