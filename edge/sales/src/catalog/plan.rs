//! What an update or a vehicle swap would do, as staff see it.

use std::collections::{BTreeMap, HashSet};

use base::error::{Error, Result};
use base::store::columns::to_json;
use base::time::Time;
use client_sdk::ids::{HoldId, TripId};
use client_sdk::plan::Plan;
use client_sdk::{TripView, pb};
use gateway::inventory::views::{labels, non_empty};
use serde::Serialize;
use tokio::task::spawn_blocking;
use utoipa::ToSchema;

use super::seat_labels::SeatLabels;
use super::shows::{Offer, Show};
use super::zone_moves::{NewPlaces, ZoneRefund};
use crate::app::App;

const MAX_RELABELLINGS: usize = 100;

/// What a change would do. The counts are complete, and the lists have the first entries.
#[derive(Serialize, ToSchema)]
#[schema(as = SwapPlan)]
pub struct ChangePlan {
    /// Pass it with the change to apply exactly this plan.
    plan_id: Option<String>,
    kept: u32,
    moved: u32,
    /// The part of `moved` that stays on its seats.
    same_seats: u32,
    /// The parts of `moved` whose ride is shortened, and whose ride is over.
    shortened: u32,
    rides_over: u32,
    unfit: u32,
    /// The parts of `unfit`. With consent, bookings and payments in progress are kept, while unpaid
    /// holds and blocks end.
    unfit_bookings: usize,
    unfit_holds: usize,
    unfit_blocks: usize,
    /// The trip's bookings that lack a place afterwards, including those that do already.
    displaced: u32,
    /// The displaced bookings that get all their places.
    seated: u32,
    retimed: u32,
    /// Allocations that lose places, and items with `needs_force`. The change needs `force` if
    /// this or `unfit` is not 0.
    shrunk: u32,
    /// Those that do not fit, then those that move.
    moves: Vec<SwapMove>,
    /// Sold or reserved seats that stay with their buyer, but get another label.
    relabelled: usize,
    relabellings: Vec<ChangedLabel>,
    allocations: Vec<ChangedAllocation>,
    classes: Vec<ChangedClass>,
    units: Vec<ChangedUnit>,
    retimings: Vec<ChangedTimes>,
    /// The parties that leave the waitlist.
    waitlist: Vec<ChangedWaiting>,
    /// The present blocks, except in the plan of a delay. They carry over unless they are lifted.
    blocks: Vec<PresentBlock>,
    /// The new name of each zone that is renamed or merged.
    zone_mapping: BTreeMap<String, String>,
    /// The part of `zone_mapping` whose passengers have what they bought.
    renamed_zones: BTreeMap<String, String>,
    /// The seasons of this date that cannot be sold with its new layout.
    pub paused_seasons: Vec<PausedSeason>,
    /// The zones of the new layout that are not for sale.
    pub off_sale_zones: Vec<String>,
}

#[derive(Serialize, ToSchema)]
pub struct PausedSeason {
    pub(crate) id: String,
    pub(crate) title: String,
    pub(crate) reason: String,
}

#[derive(Serialize, ToSchema)]
struct PresentBlock {
    block_id: String,
    seats: Vec<String>,
    /// For general admission.
    zone: Option<String>,
    quantity: u32,
    reason: Option<String>,
}

#[derive(Serialize, ToSchema)]
struct SwapMove {
    /// The id of its booking in the cluster.
    #[serde(skip)]
    hold: Option<String>,
    /// `None` unless it is a booking that gets places.
    #[serde(skip)]
    new_places: Option<NewPlaces>,
    /// Present if a booking of the shop travels in another zone afterwards.
    #[serde(skip_serializing_if = "Option::is_none")]
    refund: Option<ZoneRefund>,
    /// Null unless it belongs to an order of the shop.
    order_reference: Option<String>,
    seats: Vec<String>,
    /// What to show for `seats`. Absent if they have no labels.
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    new_seats: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    new_seat_labels: Option<Vec<String>>,
    /// It stays on its seats. Only their names, zones or attributes change.
    same_seats: bool,
    unfit_reason: Option<String>,
    /// Restricted kinds of seat and berth levels that it gives up, such as `berth_lower`.
    lost_attributes: Vec<&'static str>,
    is_block: bool,
    #[serde(skip_serializing_if = "Option::is_none")]
    block_id: Option<String>,
    /// False if it does not fit and ends.
    is_kept: bool,
    /// How many of its party lack a place afterwards, on its worst leg.
    missing: u32,
    /// The zones that it gets, and that were not sold to it.
    other_zones: Vec<String>,
    zones: Vec<String>,
    new_zones: Vec<String>,
    /// A segment that its split booking no longer needs.
    joined: bool,
    /// It loses a stop of its ride.
    shortened: bool,
    /// Its ride is over. It gets no place in the new vehicle, and stays as it is.
    ride_over: bool,
}

#[derive(Serialize, ToSchema)]
struct ChangedLabel {
    seat: String,
    label: String,
    new_label: String,
}

#[derive(Serialize, ToSchema)]
struct ChangedClass {
    name: String,
    /// Null for all zones.
    zone: Option<String>,
    limit: Option<u32>,
    ends: bool,
    new_zone: Option<String>,
    new_limit: Option<u32>,
    /// It ends, or loses a limit or its sale window in a merge of zones.
    needs_force: bool,
}

impl From<pb::ClassCarryOver> for ChangedClass {
    fn from(change: pb::ClassCarryOver) -> Self {
        let old = change.old_class.unwrap_or_default();
        let new = change.new_class.as_ref();
        Self {
            name: old.name,
            zone: non_empty(&old.zone),
            limit: old.limit,
            ends: new.is_none(),
            new_zone: new.and_then(|new| non_empty(&new.zone)),
            new_limit: new.and_then(|new| new.limit),
            needs_force: change.needs_force,
        }
    }
}

#[derive(Serialize, ToSchema)]
struct ChangedUnit {
    /// The party's present seats.
    seats: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    /// It had a table or compartment to itself, and gets open or shared seats instead.
    needs_force: bool,
    /// The free seats of its new tables or compartments.
    unsellable_seats: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    unsellable_seat_labels: Option<Vec<String>>,
}

#[derive(Serialize, ToSchema)]
struct ChangedWaiting {
    quantity: u32,
    /// Null if it gets an offer.
    drop_reason: Option<String>,
    needs_force: bool,
}

#[derive(Serialize, ToSchema)]
struct ChangedAllocation {
    /// Null for a block.
    channel: Option<String>,
    places: u32,
    new_places: u32,
    new_seats: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    new_seat_labels: Option<Vec<String>>,
}

#[derive(Serialize, ToSchema)]
struct ChangedTimes {
    seats: Vec<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    seat_labels: Option<Vec<String>>,
    departure: Option<Time>,
    new_departure: Option<Time>,
    arrival: Option<Time>,
    new_arrival: Option<Time>,
}

fn is_block(one: &pb::Move) -> bool {
    one.hold.as_ref().is_some_and(|it| it.state() == pb::HoldState::Unspecified)
}

fn id_text(id: &[u8]) -> Option<String> {
    HoldId::from_slice(id).ok().map(|id| id.to_string())
}

/// A later segment of a split booking has an id of its own.
fn booking_id(hold: &pb::GetHoldResponse) -> Option<String> {
    id_text(if hold.split_of.is_empty() { &hold.hold_id } else { &hold.split_of })
}

impl From<pb::PreviewUpdateResponse> for ChangePlan {
    fn from(plan: pb::PreviewUpdateResponse) -> Self {
        let unfit = || plan.moves.iter().filter(|one| !one.unfit_reason.is_empty());
        let unfit_bookings = unfit().filter(|one| one.is_kept).count();
        let unfit_blocks = unfit().filter(|one| is_block(one)).count();
        let unfit_holds = unfit().filter(|one| !one.is_kept && !is_block(one)).count();
        let departed_stops = plan.progress.as_ref().map_or(0, |it| it.departed_stops);
        let moves = plan.moves.into_iter().map(|one| SwapMove {
            hold: one.hold.as_ref().and_then(booking_id),
            new_places: NewPlaces::of_move(&one),
            refund: None,
            order_reference: None,
            is_block: is_block(&one),
            block_id: match &one.hold {
                Some(block) if is_block(&one) => id_text(&block.hold_id),
                _ => None,
            },
            is_kept: one.is_kept || one.unfit_reason.is_empty(),
            missing: one.new_ride.as_ref().map_or(0, |ride| ride.missing_after(departed_stops)),
            other_zones: one.new_ride.map(|ride| ride.other_zones).unwrap_or_default(),
            seats: one.hold.unwrap_or_default().seats,
            seat_labels: None,
            new_seats: one.new_seats,
            new_seat_labels: None,
            same_seats: one.same_seats,
            unfit_reason: non_empty(&one.unfit_reason),
            lost_attributes: client_sdk::attribute_names(one.lost_attributes),
            zones: one.zones,
            new_zones: one.new_zones,
            joined: one.joined,
            shortened: one.shortened,
            ride_over: one.ride_over,
        });
        let units = plan.units.into_iter().map(|one| ChangedUnit {
            seats: one.hold.unwrap_or_default().seats,
            seat_labels: None,
            needs_force: one.needs_force,
            unsellable_seats: one.unsellable_seats,
            unsellable_seat_labels: labels(one.unsellable_seat_labels),
        });
        let waitlist = plan.waitlist.into_iter().map(|one| ChangedWaiting {
            quantity: one.quantity,
            drop_reason: non_empty(&one.drop_reason),
            needs_force: one.needs_force,
        });
        let allocations = plan.allocations.into_iter().map(|one| ChangedAllocation {
            channel: non_empty(&one.channel),
            places: one.places,
            new_places: one.new_places,
            new_seat_labels: labels(one.new_seat_labels),
            new_seats: one.new_seats,
        });
        let retimings = plan.retimings.into_iter().map(|one| ChangedTimes {
            seats: one.hold.unwrap_or_default().seats,
            seat_labels: labels(one.seat_labels),
            departure: Time::from_wire(one.departure_ms),
            new_departure: Time::from_wire(one.new_departure_ms),
            arrival: Time::from_wire(one.arrival_ms),
            new_arrival: Time::from_wire(one.new_arrival_ms),
        });
        let zones = plan.zone_mapping.into_iter().map(|zone| (zone.old_zone, zone.new_zone));
        Self {
            plan_id: (plan.plan_id != 0).then(|| format!("{:016x}", plan.plan_id)),
            kept: plan.kept,
            moved: plan.moved,
            same_seats: plan.same_seats,
            shortened: plan.shortened,
            rides_over: plan.rides_over,
            unfit: plan.unfit,
            unfit_bookings,
            unfit_holds,
            unfit_blocks,
            displaced: plan.displaced,
            seated: plan.seated,
            retimed: plan.retimed,
            shrunk: plan.shrunk,
            moves: moves.collect(),
            relabelled: 0,
            relabellings: Vec::new(),
            allocations: allocations.collect(),
            classes: plan.classes.into_iter().map(Into::into).collect(),
            units: units.collect(),
            retimings: retimings.collect(),
            waitlist: waitlist.collect(),
            blocks: Vec::new(),
            zone_mapping: zones.collect(),
            renamed_zones: BTreeMap::new(),
            paused_seasons: Vec::new(),
            off_sale_zones: Vec::new(),
        }
    }
}

impl ChangePlan {
    async fn with_blocks(self, app: &App, show: &Show) -> Result<Self> {
        let trip = &show.trip_id;
        let blocks = app.cluster.call(trip, |client| client.list_blocks(trip)).await?;
        let blocks = blocks.into_iter().map(|block| PresentBlock {
            block_id: id_text(&block.block_id).unwrap_or_default(),
            quantity: block.quantity.max(block.seats.len() as u32),
            seats: block.seats,
            zone: non_empty(&block.zone),
            reason: non_empty(&block.reason),
        });
        Ok(Self { blocks: blocks.collect(), ..self })
    }

    /// Adds the blocks, the orders and labels of the seats that move, and the labels that change.
    /// `layout` is the new one.
    #[base::boxed]
    pub async fn labelled(
        self,
        app: &App,
        show: &Show,
        layout: Option<pb::Layout>,
    ) -> Result<Self> {
        let mut plan = self.with_blocks(app, show).await?;
        if plan.moves.is_empty() && plan.units.is_empty() && (layout.is_none() || plan.kept == 0) {
            return Ok(plan);
        }
        let old = app.shows.seat_labels(&app.cluster, show).await?;
        let read = move || layout.map(|it| SeatLabels::of_plan(&Plan::from_layout(&it)));
        let new = spawn_blocking(read).await.map_err(Error::internal)?;
        plan.units.iter_mut().for_each(|one| one.seat_labels = old.list(&one.seats));
        let references = app.hooks()?.order_references(show).await?;
        for one in &mut plan.moves {
            one.order_reference = one.hold.as_ref().and_then(|hold| references.get(hold)).cloned();
            one.seat_labels = old.list(&one.seats);
            one.new_seat_labels = new.as_ref().unwrap_or(&old).list(&one.new_seats);
        }
        if let Some(new) = new.filter(|new| !old.is_empty() && *new != *old) {
            let id = &show.trip_id;
            let trip = app.cluster.call(id, |client| client.trip(id, TripView::with_seats()));
            plan.list_relabelled(trip.await?.seats, &old, &new);
        }
        Ok(plan)
    }

    /// `after` is the show with the zones that it would have.
    pub(crate) fn note_renamed_zones(&mut self, after: &Show) {
        self.renamed_zones = self.zone_mapping.clone();
        self.renamed_zones.retain(|old, new| after.terms.former_names(new).contains(old));
    }

    /// The bookings that get places in another zone than a renamed one, each with its refund.
    pub(crate) fn moves_between_zones(&mut self) -> Vec<(&NewPlaces, &mut Option<ZoneRefund>)> {
        let renamed = &self.renamed_zones;
        let keeps_zones = |one: &SwapMove| {
            let old = one.zones.iter().map(|zone| renamed.get(zone).unwrap_or(zone));
            let old: HashSet<&String> = old.collect();
            let new: HashSet<&String> = one.new_zones.iter().collect();
            old == new && one.other_zones.is_empty()
        };
        let changing = self.moves.iter_mut().filter(|one| !keeps_zones(one));
        changing.filter_map(|one| Some((one.new_places.as_ref()?, &mut one.refund))).collect()
    }

    fn list_relabelled(&mut self, seats: Vec<pb::SeatInfo>, old: &SeatLabels, new: &SeatLabels) {
        use pb::SeatState::{Held, Paying, Sold};
        let listed: HashSet<&String> = self.moves.iter().flat_map(|one| &one.seats).collect();
        let taken = seats.into_iter().filter(|seat| matches!(seat.state(), Held | Paying | Sold));
        let kept = taken.map(|seat| seat.name).filter(|seat| !listed.contains(seat));
        let changed = kept.filter_map(|seat| {
            let label = old.get(Some(&seat))?;
            let new_label = new.get(Some(&seat))?;
            (label != new_label).then_some(ChangedLabel { seat, label, new_label })
        });
        self.relabellings = changed.collect();
        self.relabelled = self.relabellings.len();
        self.relabellings.truncate(MAX_RELABELLINGS);
    }
}

/// The first page of a preview, or all of it if that page lacks some of those that do not fit.
#[base::boxed]
pub async fn preview(
    app: &App,
    trip: &TripId,
    change: pb::TripUpdate,
) -> Result<pb::PreviewUpdateResponse> {
    let trip_id = trip.to_string();
    let update = Some(change.clone());
    let request = pb::PreviewUpdateRequest { trip_id, update, page_token: String::new() };
    let page = app.cluster.call(trip, |client| client.preview_update_page(request)).await?;
    if page.moves.len() >= page.unfit as usize {
        return Ok(page);
    }
    app.cluster.call(trip, |client| client.preview_update(trip, &change)).await
}

/// The prices that the refunds of a plan depend on. The cluster's `plan_id` does not cover them.
#[derive(Clone, Copy)]
pub struct PlanPrices(u64);

impl PlanPrices {
    /// `offer` is the one that the change stores. Only a move to another zone previews a refund.
    pub fn new(show: &Show, change: &pb::TripUpdate, offer: Option<&Offer>) -> Self {
        if change.other_zones.is_empty() {
            return Self(0);
        }
        let old = show.terms.offer();
        let prices = [&old, offer.unwrap_or(&old)].map(|it| (&it.prices, it.ignores_fare_table));
        Self(xxhash_rust::xxh3::xxh3_64(to_json(&prices).as_bytes()))
    }

    /// Turns the cluster's id of a plan into the shop's, and back. With other prices, the way back
    /// gives another id, which the cluster refuses. 0 stands for no plan, and stays.
    pub fn convert(self, plan_id: u64) -> u64 {
        if plan_id == 0 { 0 } else { plan_id ^ self.0 }
    }
}

/// The value for `if_plan`.
pub fn parse_id(plan_id: Option<&str>) -> Result<u64> {
    let Some(text) = plan_id else { return Ok(0) };
    let id = u64::from_str_radix(text, 16).ok().filter(|id| *id != 0);
    id.ok_or_else(|| Error::invalid("plan_id", "must be the plan_id of a preview"))
}
