//! Converts seat map state to protobuf for reads and watches.

use std::collections::BTreeMap;
use std::ops::Range;

use actors::feed::SeatChanges;
use actors::ids::{HoldId, Legs, LogPosition, SeatNo, Timestamp};
use actors::seat_map::{
    Change, ChangeKind, Class, ClassStatus, Counts, Geometry, HoldView, Layout, OwnerState, Places,
    SeatMap, Span, ZoneKind,
};
use bytes::Bytes;
use proto::ids::{ShardId, TripId, ZoneNo};
use proto::pb::{self, Code, Problem};

use super::definition::{channel, fare_class, progress, rules, stops};
use super::problem::legs_out;
use super::reply::Origin;
use super::ride;

/// Recent changes in a seat's history. Those of its present owners come on top.
const MAX_STORY_CHANGES: usize = 1_000;

pub(super) fn origin(shard: ShardId, position: LogPosition) -> Option<pb::Position> {
    Some(Origin { shard, position }.wire())
}

/// Resolves a span to a leg range within the trip.
pub(super) fn resolve(map: &SeatMap, span: Span) -> Result<Legs, Problem> {
    let last = map.trip().leg_count();
    match span {
        Span::Whole => Ok(map.trip().whole()),
        Span::Legs(legs) if legs.to() <= last => Ok(legs),
        Span::Legs(legs) => Err(Problem {
            field: "legs".into(),
            ..Problem::new(
                Code::InvalidLegs,
                format!("legs {legs} extend past the last stop ({last})"),
            )
        }),
    }
}

/// A trip with its totals, and the seats whose numbers are in `page`. Its fare classes and displaced
/// bookings are those at `now`, and are left out without it.
pub(crate) fn trip_view(
    map: &SeatMap,
    trip: &TripId,
    shard: ShardId,
    span: Span,
    page: Range<u32>,
    now: Option<Timestamp>,
) -> Result<pb::GetTripResponse, Problem> {
    let legs = resolve(map, span)?;
    let view = map.view();
    let open = map.trip();
    let zones = zone_totals(map, legs);
    let sum = zones.iter().filter_map(|zone| zone.totals).fold(pb::Totals::default(), add);
    let has_more = !page.is_empty() && (page.end as usize) < open.layout.seats().len();
    Ok(pb::GetTripResponse {
        trip_id: trip.to_string(),
        title: open.title.to_string(),
        stops: stops(&open.stops, map.trip_details()),
        rules: Some(rules(&open.rules, map.policy())),
        version: map.version(),
        position: origin(shard, map.position()),
        frozen: view.is_frozen(),
        closed: view.is_closed(),
        totals: Some(sum),
        zones,
        next_page_token: if has_more { page.end.to_string() } else { String::new() },
        seats: seats(map, legs, page),
        cancelled: map.is_cancelled(),
        channels: map.channels().map(|(spec, used)| channel(spec, used)).collect(),
        incarnation: map.opened_at().packed(),
        source: map.policy().source,
        source_key: map.trip_details().source_key.clone(),
        suspensions: super::definition::suspensions(map.trip_details()),
        owners: Vec::new(),
        live_holds: u32::try_from(view.live_holds()).unwrap_or(u32::MAX),
        classes: now
            .map(|now| classes(map.fare_classes(now.max(map.clock()), legs)))
            .unwrap_or_default(),
        geometry_id: open.layout.geometry().map_or(0, Geometry::id),
        geometry: None,
        availability: None,
        cluster_version: 0,
        seat_states: Bytes::new(),
        layout_id: String::new(),
        progress: map.progress(now.unwrap_or_default().max(map.clock())).as_ref().map(progress),
        displaced: now.and_then(|now| ride::totals(map, now)),
        names_id: map.names_id().unwrap_or(0),
        reuses_stop_indexes: map.has_reused_stop_indexes(),
        restore: map.restore_status().map(|status| pb::TripRestoreStatus {
            running: status.running,
            source_incarnation: status.source_incarnation,
            started_fence: status.started_at,
        }),
    })
}

pub(super) fn seat_states(map: &SeatMap, span: Span) -> Result<Bytes, Problem> {
    Ok(map.view().seats(resolve(map, span)?).map(|class| state(class) as u8).collect())
}

pub(super) fn classes(statuses: Vec<ClassStatus<'_>>) -> Vec<pb::FareClass> {
    let classes = statuses.into_iter().map(|status| pb::FareClass {
        used: status.used,
        available: status.available,
        ..fare_class(status.class)
    });
    classes.collect()
}

fn add(sum: pb::Totals, other: pb::Totals) -> pb::Totals {
    pb::Totals {
        capacity: sum.capacity + other.capacity,
        free: sum.free + other.free,
        held: sum.held + other.held,
        paying: sum.paying + other.paying,
        sold: sum.sold + other.sold,
        blocked: sum.blocked + other.blocked,
    }
}

/// Counts each numbered seat once, by its most permanent state on any of the legs. General
/// admission zones report their fullest leg.
fn zone_totals(map: &SeatMap, legs: Legs) -> Vec<pb::ZoneTotals> {
    let layout = map.layout();
    let view = map.view();
    let zones = (0..).map(ZoneNo::new).zip(layout.zones());
    // On one leg the counters are exact, so the seats need no scan.
    let scanned = if legs.to() - legs.from() > 1 { layout.seats() } else { &[] };
    let counts = zones.map(|(number, zone)| match zone.kind {
        ZoneKind::Numbered if !scanned.is_empty() => {
            Counts { capacity: layout.capacity(number), ..Counts::default() }
        }
        _ => {
            let on_legs = (legs.from()..legs.to()).map(|leg| view.zone(number, leg));
            on_legs.min_by_key(Counts::free).unwrap_or_default()
        }
    });
    let mut counts: Vec<_> = counts.collect();
    for (seat, class) in scanned.iter().zip(view.seats(legs)) {
        let counts = &mut counts[seat.zone.index()];
        match class {
            None => {}
            Some(Class::Held) => counts.held += 1,
            Some(Class::Paying) => counts.paying += 1,
            Some(Class::Sold) => counts.sold += 1,
            Some(Class::Blocked) => counts.blocked += 1,
        }
    }
    let totals = layout.zones().iter().zip(counts).map(|(zone, counts)| {
        let Counts { capacity, held, paying, sold, blocked } = counts;
        pb::ZoneTotals {
            zone: zone.name.to_string(),
            general_admission: zone.kind != ZoneKind::Numbered,
            totals: Some(pb::Totals { capacity, free: counts.free(), held, paying, sold, blocked }),
        }
    });
    totals.collect()
}

/// Every hold, booking and block that has places, as a watch's snapshot lists them.
#[must_use]
pub fn owners(map: &SeatMap) -> Vec<pb::Owner> {
    let owner = |hold: HoldView| {
        let (zone, quantity) = quantity(&hold.places, map.layout());
        pb::Owner {
            hold_id: id(hold.id),
            buyer_id: hold.buyer.as_str().to_owned(),
            state: state(hold.state.class()).into(),
            legs: Some(legs_out(hold.legs)),
            seats: hold.places.seats().iter().map(|seat| seat.get()).collect(),
            zone,
            quantity,
            fence: hold.fence.get(),
            expires_at_ms: if hold.state.can_expire() { hold.expires_at.as_unix_ms() } else { 0 },
            reason: hold.note.as_str().to_owned(),
        }
    };
    map.view().live().into_iter().map(owner).collect()
}

fn state(class: Option<Class>) -> pb::SeatState {
    match class {
        None => pb::SeatState::Free,
        Some(Class::Held) => pb::SeatState::Held,
        Some(Class::Paying) => pb::SeatState::Paying,
        Some(Class::Sold) => pb::SeatState::Sold,
        Some(Class::Blocked) => pb::SeatState::Blocked,
    }
}

fn seats(map: &SeatMap, legs: Legs, page: Range<u32>) -> Vec<pb::SeatInfo> {
    let layout = &map.trip().layout;
    let zone_name = |zone| layout.zone(zone).map_or_else(String::new, |z| z.name.to_string());
    let rest = layout.seats().get(page.start as usize..).unwrap_or_default();
    page.zip(rest)
        .map(|(number, seat)| {
            let class = map.view().seat(SeatNo::new(number), legs);
            let place = layout.place(SeatNo::new(number));
            pb::SeatInfo {
                number,
                name: seat.name.to_string(),
                zone: zone_name(seat.zone),
                state: state(class).into(),
                attributes: seat.attributes.bits(),
                row: place.map(|place| place.row),
                place: place.map_or(0, |place| place.place),
                deck: seat.deck.into(),
                rank: layout.ranks().get(number as usize).map_or(0, |&rank| rank.into()),
                unit: layout.units().get(number as usize).copied().unwrap_or(0),
            }
        })
        .collect()
}

pub(super) fn id(id: HoldId) -> Bytes {
    Bytes::copy_from_slice(id.as_bytes())
}

pub(super) fn quantity(places: &Places, layout: &Layout) -> (String, u32) {
    match places {
        Places::Seats(_) => (String::new(), 0),
        Places::Quantity { zone, count } => {
            (layout.zone(*zone).map_or_else(String::new, |z| z.name.to_string()), *count)
        }
    }
}

/// A seat's current owners and recent history.
pub(crate) fn explain(
    map: &SeatMap,
    shard: ShardId,
    seat: &str,
    span: Span,
    from_feed: &SeatChanges,
) -> Result<pb::ExplainSeatResponse, Problem> {
    let legs = resolve(map, span)?;
    let layout = &map.trip().layout;
    let number = layout.find_seat(seat).ok_or_else(|| Problem {
        field: "seat".into(),
        ..Problem::new(Code::UnknownSeat, format!("there is no seat {seat}"))
    })?;
    let story = map.seat_story(number, legs);
    // The trip may have been deleted and opened again since the feed was searched.
    let nothing = SeatChanges::default();
    let from_feed = if from_feed.opened_at == map.opened_at() { from_feed } else { &nothing };
    let concerns = |change: &&Change| map.concerns(change, number, legs);
    let recent = from_feed.changes.iter().filter(concerns).chain(story.changes);
    let mut changes: BTreeMap<_, _> = recent.map(|change| (change.version, change)).collect();
    let mut story_from_version = match &from_feed.versions {
        Some(searched) if searched.end() + 1 >= story.kept_from => {
            story.kept_from.min(*searched.start())
        }
        _ => story.kept_from,
    };
    while changes.len() > MAX_STORY_CHANGES
        && let Some((version, _)) = changes.pop_first()
    {
        story_from_version = story_from_version.max(version + 1);
    }
    let of_owners: Vec<_> =
        story.owners.iter().flat_map(|owner| map.history(owner.hold.id)).collect();
    changes.extend(of_owners.iter().map(|change| (change.version, change)));
    let zone = layout.seat(number).and_then(|seat| layout.zone(seat.zone));
    Ok(pb::ExplainSeatResponse {
        seat: seat.to_owned(),
        zone: zone.map_or_else(String::new, |zone| zone.name.to_string()),
        owners: story.owners.iter().map(|o| owner(o.legs, o.class, &o.hold)).collect(),
        story: changes.values().map(|c| change(c, shard, layout)).collect(),
        story_from_version,
        position: origin(shard, map.position()),
    })
}

fn owner(legs: Legs, class: Class, hold: &HoldView) -> pb::SeatOwner {
    pb::SeatOwner {
        legs: Some(legs_out(legs)),
        state: state(Some(class)).into(),
        hold_id: id(hold.id),
        buyer_id: hold.buyer.as_str().to_owned(),
        fence: hold.fence.get(),
        expires_at_ms: match class {
            Class::Held | Class::Paying => hold.expires_at.as_unix_ms(),
            Class::Sold | Class::Blocked => 0,
        },
        reason: hold.note.as_str().to_owned(),
    }
}

/// One change of a trip.
pub(crate) fn change(change: &Change, shard: ShardId, layout: &Layout) -> pb::Change {
    let (zone, quantity) = quantity(&change.places, layout);
    change_in_zone(change, shard, zone, quantity)
}

pub(super) fn change_in_zone(
    change: &Change,
    shard: ShardId,
    zone: String,
    quantity: u32,
) -> pb::Change {
    pb::Change {
        version: change.version,
        position: origin(shard, change.pos),
        at_ms: change.at.as_unix_ms(),
        kind: kind(change.kind).into(),
        hold_id: change.hold.map_or_else(Bytes::new, id),
        buyer_id: change.buyer.as_str().to_owned(),
        legs: change.legs.map(legs_out),
        seats: change.places.seats().iter().map(|seat| seat.get()).collect(),
        zone,
        quantity,
        ..Default::default()
    }
}

/// Adds the state of the change's hold, booking or block.
pub(crate) fn with_owner(change: pb::Change, owner: Option<OwnerState>) -> pb::Change {
    let Some(owner) = owner else { return change };
    pb::Change {
        state: state(owner.class).into(),
        fence: owner.fence.get(),
        expires_at_ms: owner.expires_at.map_or(0, |at| at.as_unix_ms()),
        previous_buyer_id: owner
            .previous_buyer
            .map(|id| id.as_str().to_owned())
            .unwrap_or_default(),
        reason: owner.note.map(|note| note.as_str().to_owned()).unwrap_or_default(),
        ride: owner.ride.as_deref().map(ride::stored),
        ..change
    }
}

fn kind(kind: ChangeKind) -> pb::ChangeKind {
    match kind {
        ChangeKind::Updated => pb::ChangeKind::Updated,
        ChangeKind::TripCancelled => pb::ChangeKind::TripCancelled,
        ChangeKind::Transferred => pb::ChangeKind::Transferred,
        ChangeKind::Archived => pb::ChangeKind::Archived,
        ChangeKind::Deleted => pb::ChangeKind::Deleted,
        ChangeKind::Opened => pb::ChangeKind::Opened,
        ChangeKind::Held => pb::ChangeKind::Held,
        ChangeKind::Extended => pb::ChangeKind::Extended,
        ChangeKind::Paying => pb::ChangeKind::PaymentBegun,
        ChangeKind::Confirmed => pb::ChangeKind::Confirmed,
        ChangeKind::Reacquired => pb::ChangeKind::Reacquired,
        ChangeKind::Released => pb::ChangeKind::Released,
        ChangeKind::Expired => pb::ChangeKind::Expired,
        ChangeKind::Cancelled => pb::ChangeKind::Cancelled,
        ChangeKind::SwappedOut => pb::ChangeKind::SwappedOut,
        ChangeKind::SwappedIn => pb::ChangeKind::SwappedIn,
        ChangeKind::Blocked => pb::ChangeKind::Blocked,
        ChangeKind::Unblocked => pb::ChangeKind::Unblocked,
        ChangeKind::Frozen => pb::ChangeKind::Frozen,
        ChangeKind::Thawed => pb::ChangeKind::Thawed,
        ChangeKind::SalesClosed => pb::ChangeKind::Closed,
        ChangeKind::WaitlistJoined => pb::ChangeKind::WaitlistJoined,
        ChangeKind::WaitlistOffered => pb::ChangeKind::WaitlistOffered,
        ChangeKind::WaitlistLeft => pb::ChangeKind::WaitlistLeft,
        ChangeKind::WaitlistDropped => pb::ChangeKind::WaitlistDropped,
    }
}
