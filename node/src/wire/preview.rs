//! Pages of an update's dry run.

use std::collections::BTreeSet;

use actors::ids::{HoldId, ShardId, Timestamp, TripId};
use actors::request::Failure;
use actors::seat_map::{
    AllocationChange, ClusterVersion, KeptBooking, Layout, Move, Places, Retiming, SeatMap,
    UnitChange, UpdatePreview,
};
use prost::Message;
use proto::pb::{self, Problem};

use super::holds::{self, PAGE_BYTES};
use super::problem::legs_out;
use super::query::{Freshness, Query, ReadFn};
use super::seat_labels::SeatLabels;
use super::view::id;
use super::{definition, failure_problem, manage, refusal_problem, ride, trip_id};

/// Queries a dry run. A page token is the number of items to skip, over all lists.
pub(crate) fn query(
    r: pb::PreviewUpdateRequest,
    now: Timestamp,
) -> Result<Query<impl ReadFn<pb::PreviewUpdateResponse>>, Problem> {
    let trip = trip_id(&r.trip_id)?;
    let update = manage::update(r.update)?;
    let skip: usize = match r.page_token.as_str() {
        "" => 0,
        token => token.parse().map_err(|_| holds::invalid_page_token())?,
    };
    let id = trip.clone();
    let read = move |map: &SeatMap, shard| {
        // The update would be refused too.
        let required = update.min_version();
        if required > map.cluster_version().max(ClusterVersion::OLDEST_LIVE) {
            let inactive = Failure::VersionInactive { required };
            return Err(failure_problem(inactive, |_| None));
        }
        raft::runtime::long_running(|| {
            let plan =
                map.preview_at(now, &update).map_err(|it| refusal_problem(&it, None, true))?;
            Ok(page(map, &id, shard, now, plan, Pager { next: skip, total: 0, bytes: 0 }))
        })
    };
    Ok(Query { trip, freshness: Freshness::Linearizable, read })
}

fn page(
    map: &SeatMap,
    trip: &TripId,
    shard: ShardId,
    now: Timestamp,
    plan: UpdatePreview<'_>,
    mut pager: Pager,
) -> pb::PreviewUpdateResponse {
    let unfit = plan.moves.partition_point(|one| one.to.is_err());
    let new_layout = &*plan.trip.layout;
    let labels = SeatLabels::new(map.layout());
    let new_labels = SeatLabels::new(new_layout);
    let lists = Lists { map, trip, shard, now, new_layout, labels, new_labels };
    let departures = plan.departures.as_ref();
    let stops = departures.map(|_| definition::stops(&plan.trip.stops, &plan.details));
    let reopened = departures.iter().flat_map(|it| &it.reopened);
    let count_kept = |is_counted: fn(&KeptBooking) -> bool| {
        plan.moves[..unfit].iter().filter(|one| one.kept.as_ref().is_some_and(is_counted)).count()
            as u32
    };
    pb::PreviewUpdateResponse {
        displaced: plan.displaced as u32,
        seated: plan.seated as u32,
        ends_if_forced: count_kept(|kept| kept.ends_if_forced),
        only_shortened: count_kept(|kept| kept.is_only_shortened),
        progress: departures.map(|it| definition::progress(&it.progress)),
        stops: stops.unwrap_or_default(),
        kept_departures: departures.map_or(0, |it| it.kept.into()),
        reopened_stops: reopened.map(|&stop| stop.into()).collect(),
        shortened: plan.shortened as u32,
        rides_over: plan.moves[unfit..].iter().filter(|one| one.ride_over).count() as u32,
        version: map.version(),
        plan_id: plan.plan_id.unwrap_or(0),
        kept: plan.kept as u32,
        moved: (plan.moves.len() - unfit) as u32,
        unfit: unfit as u32,
        retimed: plan.retimings.len() as u32,
        shrunk: plan.shrunk() as u32,
        waitlist_dropped: plan.waitlist_dropped as u32,
        same_seats: plan.moves[unfit..].iter().filter(|one| one.same_seats).count() as u32,
        zone_mapping: definition::zone_mapping(plan.zone_mapping),
        moves: pager.take(plan.moves, |one| lists.moved(one)),
        allocations: pager.take(plan.allocations, |one| lists.allocation(one)),
        classes: pager.take(plan.classes, |one| pb::ClassCarryOver {
            old_class: Some(definition::fare_class(&one.old)),
            new_class: one.new.as_ref().map(definition::fare_class),
            needs_force: one.needs_force,
        }),
        units: pager.take(plan.units, |one| lists.unit(one)),
        retimings: pager.take(plan.retimings, |one| lists.retiming(one)),
        waitlist: pager.take(plan.waitlist, |one| pb::WaitlistChange {
            hold_id: id(one.entry.join.hold),
            buyer_id: one.entry.join.request.buyer.as_str().to_owned(),
            quantity: one.entry.join.request.quantity,
            drop_reason: one.drop_reason.unwrap_or_default().to_owned(),
            needs_force: one.needs_force,
        }),
        next_page_token: if pager.next < pager.total {
            pager.next.to_string()
        } else {
            String::new()
        },
    }
}

/// Converts the items that name seats.
struct Lists<'a> {
    map: &'a SeatMap,
    trip: &'a TripId,
    shard: ShardId,
    now: Timestamp,
    new_layout: &'a Layout,
    labels: SeatLabels<'a>,
    new_labels: SeatLabels<'a>,
}

impl Lists<'_> {
    fn moved(&self, one: Move<'_>) -> pb::Move {
        let kept = one.kept.as_ref();
        let new_places = match kept {
            Some(kept) => kept.segments.iter().map(ride::places_of).collect(),
            None => Vec::from_iter(one.to.clone()),
        };
        let to = new_places.first();
        let mut old_places = vec![one.from.hold.places.clone()];
        // The move of a kept booking stands for all its segments.
        let others =
            one.from.segments.iter().filter(|it| kept.is_some() && it.other_layout.is_none());
        old_places.extend(others.map(ride::places_of));
        let seats = one.from.hold.places.seats();
        let seat_labels = if one.from.options.is_unseated() {
            SeatLabels::new(one.from.layout).of(seats)
        } else {
            self.labels.of(seats)
        };
        pb::Move {
            zones: zone_names(&old_places, one.from.layout),
            new_zones: zone_names(&new_places, self.new_layout),
            new_legs: one.legs.map(legs_out),
            joined: one.joined,
            same_seats: one.same_seats,
            shortened: one.shortened,
            ride_over: one.ride_over,
            seat_labels,
            is_kept: kept.is_some(),
            new_ride: kept.and_then(|kept| kept.ride.as_ref()).map(ride::stored),
            new_segments: kept
                .map_or_else(Vec::new, |it| ride::segments(&it.segments, self.new_layout)),
            ends_if_forced: kept.is_some_and(|kept| kept.ends_if_forced),
            hold: Some(holds::describe(self.map, self.trip, self.shard, one.from, self.now)),
            new_seats: to.map(|to| holds::seat_names(to, self.new_layout)).unwrap_or_default(),
            new_seat_labels: to.map(|to| self.new_labels.of(to.seats())).unwrap_or_default(),
            unfit_reason: one.to.err().unwrap_or_default().to_owned(),
            lost_attributes: one.lost_attributes.bits(),
        }
    }

    fn allocation(&self, change: AllocationChange) -> pb::AllocationChange {
        pb::AllocationChange {
            channel: change.channel,
            block_id: change.block.map(id).unwrap_or_default(),
            places: change.places,
            new_places: change.new_places,
            new_seat_labels: self.new_labels.of_names(&change.new_seats),
            new_seats: change.new_seats,
            new_zone: change.new_zone,
        }
    }

    fn unit(&self, change: UnitChange) -> pb::UnitChange {
        let (hold, seat_labels) = self.hold(change.hold);
        let unsellable = Places::Seats(change.unsellable.into());
        pb::UnitChange {
            hold,
            seat_labels,
            needs_force: change.needs_force,
            unsellable_seats: holds::seat_names(&unsellable, self.new_layout),
            unsellable_seat_labels: self.new_labels.of(unsellable.seats()),
        }
    }

    fn retiming(&self, change: Retiming) -> pb::Retiming {
        let ms = |time: Option<Timestamp>| time.map_or(0, Timestamp::as_unix_ms);
        let (hold, seat_labels) = self.hold(change.hold);
        pb::Retiming {
            hold,
            seat_labels,
            departure_ms: ms(change.departure[0]),
            new_departure_ms: ms(change.departure[1]),
            arrival_ms: ms(change.arrival[0]),
            new_arrival_ms: ms(change.arrival[1]),
        }
    }

    /// A hold as it is now, and the labels of its seats.
    fn hold(&self, id: HoldId) -> (Option<pb::GetHoldResponse>, Vec<String>) {
        let hold = holds::get(self.map, self.trip, self.shard, id, self.now).ok();
        let labels = hold.as_ref().map(|hold| self.labels.of_names(&hold.seats));
        (hold, labels.unwrap_or_default())
    }
}

fn zone_names(all: &[Places], layout: &Layout) -> Vec<String> {
    let zones = all.iter().flat_map(|places| match places {
        Places::Seats(seats) => {
            seats.iter().map(|seat| layout.seats()[seat.index()].zone).collect()
        }
        Places::Quantity { zone, .. } => vec![*zone],
    });
    let names = BTreeSet::from_iter(zones.map(|zone| &*layout.zones()[zone.index()].name));
    names.into_iter().map(String::from).collect()
}

/// Fills one page from consecutive lists.
struct Pager {
    /// The number of the first item that is on no page yet.
    next: usize,
    /// The items of the lists so far.
    total: usize,
    /// The size of the page so far.
    bytes: usize,
}

impl Pager {
    fn take<T, M: Message>(&mut self, list: Vec<T>, convert: impl Fn(T) -> M) -> Vec<M> {
        let skip = self.next.saturating_sub(self.total);
        self.total += list.len();
        let items = list.into_iter().skip(skip).map_while(|item| {
            let message = (self.bytes <= PAGE_BYTES).then(|| convert(item))?;
            self.next += 1;
            self.bytes += message.encoded_len();
            Some(message)
        });
        items.collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pages_have_every_item_of_every_list_once() {
        let mut next = 0;
        let mut pages = Vec::new();
        while next < 7 {
            let mut pager = Pager { next, total: 0, bytes: 0 };
            let lists = [vec![1, 2, 3], vec![], vec![4, 5, 6, 7]]
                .map(|list| pager.take(list, |item: u8| vec![item; PAGE_BYTES / 2]));
            pages.push(Vec::from_iter(lists.concat().iter().map(|item| item[0])));
            next = pager.next;
        }
        assert_eq!(pages, [&[1, 2][..], &[3, 4], &[5, 6], &[7]]);
    }
}
