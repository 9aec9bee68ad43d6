//! Keeps the segments of a split booking in step: they are granted, changed and ended together.

use std::borrow::Cow;

use mutants::hook;
use proto::ids::{HoldId, Timestamp};

use super::grant::{CheckedPlaces, GrantRequest};
use super::{cancel, grant};
use crate::seat_map::commands::selection::split_ride::Choice;
use crate::seat_map::commands::selection::together;
use crate::seat_map::hashes::derived_id;
use crate::seat_map::model::{
    BeginPayment, BodyRef, Cancel, Confirm, ExpireNow, Extend, Manage, OpRef, OptionsRef, Outcome,
    Part, Places, Refusal, Release, Split, Transfer, hold_of, stored_wording,
};
use crate::seat_map::state::{ApplyContext, SeatMap};

/// Holds seats that have passed every check. The reply is the grant of the first segment.
pub(crate) fn hold(
    map: &mut SeatMap,
    ctx: ApplyContext,
    id: HoldId,
    request: &GrantRequest<'_>,
    choice: Choice,
) -> Outcome {
    let count = choice.len();
    let first = Places::Seats(choice[0].1.clone());
    let ids = (0..count as u32).map(|index| derived_id::of_segment(id, index));
    check_ids(map, ctx.at, id, count)?;
    let shared = grant::kept_options(request, grant::cheapest_class(map, ctx.at, request, &first));
    map.has_splits = true;
    let mut replies = Vec::with_capacity(count);
    for (index, ((legs, seats), segment)) in choice.into_iter().zip(ids).enumerate() {
        let split = Some(Split::new(id, index, count).into());
        let options = &OptionsRef { split, ..shared.convert() };
        together::count_search(map, Some(map.layout().zone_of(seats[0])), &seats);
        let request = GrantRequest { legs, options, ..*request };
        let places = CheckedPlaces { places: Places::Seats(seats), class: None };
        replies.push(grant::hold(map, ctx, segment, &request, places));
    }
    replies.swap_remove(0)
}

/// Refuses a hold of `count` segments if a caller has used the id of a later one.
pub(crate) fn check_ids(
    map: &SeatMap,
    at: Timestamp,
    id: HoldId,
    count: usize,
) -> Result<(), Refusal> {
    let is_used = |id: HoldId| {
        map.registry.lookup(id.into(), at).is_some() || map.waitlist_entry(id).is_some()
    };
    let mut later = (1..count as u32).map(|index| derived_id::of_segment(id, index));
    if later.any(is_used) { Err(Refusal::IdReused) } else { Ok(()) }
}

fn target(body: &BodyRef<'_>) -> Option<HoldId> {
    match (&body.op, body.manage()) {
        (OpRef::ExpireNow(expire), _) => expire.hold,
        (_, Some(Manage::LeaveWaitlist(hold))) => Some(*hold),
        _ => hold_of(body),
    }
}

/// The records other than its own target that a command changes.
pub(crate) fn later_ids(map: &SeatMap, body: &BodyRef<'_>) -> Vec<HoldId> {
    if !map.has_splits {
        return Vec::new();
    }
    let found = target(body).and_then(|hold| map.registry.find_hold(hold, map.clock));
    found.and_then(|found| Some(found.record.split()?.ids().skip(1).collect())).unwrap_or_default()
}

/// If the command is for a split booking: its counterpart for each later segment.
pub(crate) fn later_commands(
    map: &SeatMap,
    at: Timestamp,
    body: &BodyRef<'_>,
) -> Result<Vec<BodyRef<'static>>, Refusal> {
    let found = target(body).and_then(|hold| map.registry.find_hold(hold, at));
    let Some(split) = found.as_ref().and_then(|found| found.record.split()) else {
        return Ok(Vec::new());
    };
    if split.index > 0 {
        return Err(stored_wording::later_segment(split.booking()));
    }
    // Such a cancel changes all segments by itself.
    if let (OpRef::Cancel(cancel), Some(found)) = (&body.op, &found)
        && cancel::reduces_party(&found.record, &cancel.part)
    {
        return Ok(Vec::new());
    }
    let ids: Vec<_> = split.ids().skip(1).collect();
    hook!(let ids = crate::seat_map::commands::planted::skip_last_segment(ids));
    ids.into_iter().map(|hold| for_segment(body, hold).map(BodyRef::from)).collect()
}

/// The first segment checks the fence for all.
fn for_segment(body: &BodyRef<'_>, hold: HoldId) -> Result<OpRef<'static>, Refusal> {
    Ok(match (&body.op, body.manage()) {
        (OpRef::Extend(extend), _) => OpRef::Extend(Extend { hold, ..*extend }),
        (OpRef::BeginPayment(payment), _) => OpRef::BeginPayment(BeginPayment { hold, ..*payment }),
        (OpRef::Confirm(confirm), _) => {
            OpRef::Confirm(Confirm { hold, fence: None, late: confirm.late })
        }
        (OpRef::Release(_), _) => OpRef::Release(Release { hold }),
        (OpRef::Cancel(Cancel { part: Part::All, .. }), _) => {
            OpRef::Cancel(Cancel { hold, part: Part::All })
        }
        (OpRef::ExpireNow(_), _) => OpRef::ExpireNow(ExpireNow { hold: Some(hold) }),
        (OpRef::Unblock(_), _) => return Err(Refusal::UnknownBlock),
        (_, Some(Manage::Transfer(transfer))) => {
            let transfer = Transfer { hold, fence: None, ..transfer.clone() };
            OpRef::Manage(Cow::Owned(Manage::Transfer(transfer).into()))
        }
        _ => return Err(stored_wording::partial_change_of_split()),
    })
}
