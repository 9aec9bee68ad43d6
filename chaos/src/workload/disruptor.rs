//! Staff who fill small trains, and then take places away and give them back: they swap vehicles,
//! skip stops, block sold seats and cancel trips, with every kind of consent.

use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

use actors::ids::{BuyerId, HoldId, TripId};
use actors::seat_map::{
    Adjacent, Attributes, BeginPayment, Cancel, Cancellation, Channel, Command, CommandBody,
    Conditions, Confirm, HoldBest, HoldDetails, HoldFilter, HoldQuantity, HoldState, HoldView,
    Join, Layout, Manage, NewBlock, Open, OtherZone, Part, Places, Reply, SeatMap, Seats, Span,
    StopPatch, Suspension, Swap, Transfer, Unblock, Update, ZoneKind, ZoneRef, ZoneSpec,
};
use proto::ids::ZoneNo;

use super::call::Client;
use crate::oracle::Called;
use crate::trips::{DISRUPTED_PREFIX, LEGS, STANDING, coach, vehicle};

pub(super) const TRIPS: u64 = 2;

/// The rows of the largest vehicle. The first one is first class.
const ROWS: u32 = 3;

const ZONES: [&str; 3] = ["seats", "first", "standing"];

/// The commands after an opening that only sell, so that the trip is full when it is disrupted.
const FIRST_SALES: usize = 8;

const SUSPENDER: &str = "staff";

const MAX_PAUSE_MS: u64 = 250;

pub(super) fn disrupted_trip(number: u64) -> TripId {
    TripId::new(&format!("{DISRUPTED_PREFIX}{number}")).expect("a short word is a trip id")
}

/// Sends random commands. The invariants check their outcomes.
pub(crate) struct Disruptor {
    client: Client,
    sent: Vec<(TripId, Command)>,
}

/// A trip as staff have read it. It can change before they act.
struct Seen {
    now_ms: u64,
    is_cancelled: bool,
    records: Vec<SeenRecord>,
}

/// A block, or a segment of a hold or booking.
#[derive(Clone)]
struct SeenRecord {
    hold: HoldView,
    booking: HoldId,
    revision: u64,
    seats: Vec<Box<str>>,
}

impl Disruptor {
    pub(crate) fn new(client: Client) -> Self {
        Self { client, sent: Vec::new() }
    }

    /// Works while `open` returns true.
    pub(crate) async fn run(mut self, open: impl Fn() -> bool) {
        while open() {
            let trip = disrupted_trip(self.below(TRIPS));
            match self.client.query_if_open(&trip, Seen::of).await {
                Some(Some(seen)) => self.step(&trip, &seen).await,
                Some(None) => self.open_and_fill(&trip, &open).await,
                None => {}
            }
            tokio::time::sleep(Duration::from_millis(self.below(MAX_PAUSE_MS))).await;
        }
    }

    async fn open_and_fill(&mut self, trip: &TripId, open: &impl Fn() -> bool) {
        // This coach has no limit for buyers, and lets late confirms reacquire their seats.
        let definition = Open { layout: train(0..ROWS), ..coach(2) };
        self.call(trip, CommandBody::Open(Arc::new(definition))).await;
        for _ in (0..FIRST_SALES).take_while(|_| open()) {
            self.sell(trip).await;
        }
    }

    async fn step(&mut self, trip: &TripId, seen: &Seen) {
        let delete = Manage::Delete { archive: false, force: true };
        let body = match self.below(60) {
            _ if seen.is_cancelled && self.below(3) == 0 => delete.into(),
            0..14 => return self.sell(trip).await,
            14..19 => return self.retry().await,
            19..33 => match self.client.rng().pick(&seen.records).cloned() {
                Some(record) => self.change(record),
                None => return,
            },
            33..53 => Manage::Update(Box::new(self.update(seen))).into(),
            53..56 => Manage::SetChannel(self.channel(seen)).into(),
            56..58 => {
                let request = HoldBest { zone: None, ..self.party() };
                Manage::JoinWaitlist(Join::new(self.client.new_id().into(), request)).into()
            }
            58 => {
                let mut cancellation = Cancellation::default();
                cancellation.displace = self.below(4) > 0;
                cancellation.ran = [None, Some(false), Some(true)][self.below(3) as usize];
                Manage::CancelTripWith(cancellation).into()
            }
            _ => delete.into(),
        };
        self.call(trip, body).await;
    }

    /// Holds places for a part of the route, and usually books them.
    async fn sell(&mut self, trip: &TripId) {
        let party = self.party();
        let body = if self.below(5) == 0 {
            let HoldBest { buyer, quantity, legs, ttl_ms, .. } = party;
            let zone = ZoneRef::Number(STANDING);
            CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms })
        } else {
            CommandBody::HoldBest(party)
        };
        let from = self.below(LEGS.into());
        let to = self.client.rng().between(from + 1, LEGS.into());
        let mut stops = Conditions::default();
        stops.from_stop = format!("stop {from}");
        stops.to_stop = format!("stop {to}");
        let body = body.with_conditions(stops).expect("a hold can name its stops");
        let Called::Decided(Ok(Reply::Held(grant))) = self.call(trip, body).await else { return };
        let hold = grant.hold;
        let next = match self.below(8) {
            0 => return,
            1 => CommandBody::BeginPayment(BeginPayment { hold, window_ms: 0 }),
            _ => CommandBody::Confirm(Confirm { hold, fence: None, late: None }),
        };
        self.call(trip, next).await;
    }

    fn party(&mut self) -> HoldBest {
        let zone = ZONES[usize::from(self.below(3) == 0)];
        HoldBest {
            buyer: BuyerId::default(),
            quantity: 1 + self.below(3) as u32,
            zone: Some(ZoneRef::Name(zone.into())),
            required: Attributes::NONE,
            wanted: Attributes::NONE,
            avoided: Attributes::NONE,
            adjacent: Adjacent::Preferred,
            legs: Span::Whole,
            ttl_ms: 0,
        }
    }

    /// Repeats a command of any age. Its booking may have been displaced or seated since.
    async fn retry(&mut self) {
        if let Some((trip, command)) = self.client.rng().pick(&self.sent).cloned() {
            self.client.call_with(&trip, command).await;
        }
    }

    /// A command on the record's booking or block, often on the condition that it is as it was seen.
    fn change(&mut self, record: SeenRecord) -> CommandBody {
        let hold = record.booking;
        if record.hold.state == HoldState::Blocked {
            return CommandBody::Unblock(Unblock { block: hold, part: Part::All });
        }
        let first_seat = Seats::Names(record.seats.into_iter().take(1).collect());
        let has_seats = matches!(record.hold.places, Places::Seats(_));
        let body = match self.below(8) {
            _ if record.hold.state != HoldState::Sold => {
                CommandBody::Confirm(Confirm { hold, fence: None, late: None })
            }
            0 => Manage::Transfer(Transfer::new(hold, self.buyer())).into(),
            1 if has_seats => {
                let take = Seats::Names([self.seat().into()].into());
                CommandBody::Swap(Swap { hold, fence: None, give: first_seat, take })
            }
            2 | 3 if has_seats => {
                CommandBody::Cancel(Cancel { hold, part: Part::Seats(first_seat) })
            }
            2..6 => CommandBody::Cancel(Cancel { hold, part: Part::Quantity(1) }),
            _ => CommandBody::Cancel(Cancel { hold, part: Part::All }),
        };
        let revisions = [0, record.revision, record.revision, record.revision.saturating_sub(1)];
        body.if_revision(revisions[self.below(4) as usize]).expect("it is a command on a booking")
    }

    fn update(&mut self, seen: &Seen) -> Update {
        let mut update = Update::default();
        match self.below(8) {
            0 => {}
            1 => update.shorten_rides = true,
            2 => update.force = true,
            _ => update.displace = true,
        }
        let mut stops = coach(0).stops.into_vec();
        match self.below(20) {
            0..5 => {
                let first = self.below(ROWS.into()) as u32;
                let end = self.client.rng().between(u64::from(first) + 1, ROWS.into()) as u32;
                update.layout = Some(train(first..end));
            }
            5..8 => update.layout = Some(train(0..ROWS)),
            8 | 9 => {
                stops.remove(self.below(stops.len() as u64) as usize);
                update.stops = Some(stops.into());
            }
            10 | 11 => update.stops = Some(stops.into()),
            12..15 => update.block = Some(self.block()),
            15 => {
                let blocks = seen.records.iter().filter(|it| it.hold.state == HoldState::Blocked);
                update.unblock = blocks.map(|it| it.booking).collect();
            }
            16 => {
                let mut other = OtherZone::default();
                other.sold = ["", ZONES[0], ZONES[1]][self.below(3) as usize].to_owned();
                other.allowed = ZONES[self.below(3) as usize].to_owned();
                update.other_zones = vec![other];
                let reason = "the platform is closed".to_owned();
                update.suspend =
                    vec![Suspension { owner: SUSPENDER.into(), reason, stops: vec![1] }];
            }
            17 => update.departed_stops = Some(self.below(3) as u32),
            _ => update.stop_patches = vec![self.patch(seen)],
        }
        // Most updates end the suspension, so that few holds are refused for it.
        update.resume = vec![SUSPENDER.to_owned()];
        update
    }

    /// Of a seat or of most standing places, on the whole trip or on one leg.
    fn block(&mut self) -> NewBlock {
        let mut block = NewBlock::default();
        if self.below(4) == 0 {
            block.zone = "standing".to_owned();
            block.quantity = 9 + self.below(4) as u32;
        } else {
            block.seats = vec![self.seat()];
        }
        if self.below(2) == 0 {
            block.from = self.below(LEGS.into()) as u32;
            block.to = block.from + 1;
        }
        block
    }

    fn patch(&mut self, seen: &Seen) -> StopPatch {
        let mut patch = StopPatch::default();
        patch.stop = format!("stop {}", self.below(u64::from(LEGS) + 1));
        match self.below(5) {
            0 => patch.boarding = Some(self.below(2) == 0),
            1 => patch.alighting = Some(self.below(2) == 0),
            2 => patch.departure_ms = Some(seen.now_ms + self.below(8_000)),
            3 => patch.expected_departure_ms = Some(seen.now_ms + self.below(8_000)),
            _ => patch.platform = Some(self.below(9).to_string()),
        }
        patch
    }

    /// It is released soon, which gives its places to the displaced.
    fn channel(&mut self, seen: &Seen) -> Channel {
        let mut channel = Channel::default();
        channel.name = "agent".to_owned();
        if self.below(2) == 0 {
            channel.seats = vec![self.seat()];
        } else {
            channel.zone = ZONES[self.below(3) as usize].to_owned();
            channel.quota = 1 + self.below(2) as u32;
        }
        channel.release_at_ms = seen.now_ms + self.below(6_000);
        channel
    }

    fn seat(&mut self) -> String {
        let row = 1 + self.below(ROWS.into());
        format!("{row}{}", char::from(b'A' + self.below(4) as u8))
    }

    fn buyer(&mut self) -> BuyerId {
        BuyerId::new(&format!("guest-{}", self.below(3))).expect("a short word is a buyer id")
    }

    fn below(&mut self, end: u64) -> u64 {
        self.client.rng().below(end)
    }

    async fn call(&mut self, trip: &TripId, body: CommandBody) -> Called {
        let command = Command { id: self.client.new_id(), body };
        self.sent.push((trip.clone(), command.clone()));
        self.client.call_with(trip, command).await
    }
}

impl Seen {
    fn of(map: &SeatMap) -> Self {
        let record = |HoldDetails { hold, options, layout, .. }| {
            let booking = options.split_of().unwrap_or(hold.id);
            let seats = hold.places.seats().iter();
            let seats = seats.map(|seat| Box::from(&*layout.seats()[seat.index()].name));
            let revision = map.hold_details(booking)?.revision;
            Some(SeenRecord { seats: seats.collect(), hold, booking, revision })
        };
        let mut live = HoldFilter::default();
        live.states = vec![HoldState::Held, HoldState::Paying, HoldState::Sold, HoldState::Blocked];
        Self {
            now_ms: map.clock().as_unix_ms(),
            is_cancelled: map.is_cancelled(),
            records: map.list_holds(&live, usize::MAX).into_iter().filter_map(record).collect(),
        }
    }
}

/// The vehicle with these rows. Row 1 is first class, and 2A is accessible.
fn train(rows: Range<u32>) -> Arc<Layout> {
    let mut spec = vehicle(rows.clone()).spec().clone();
    for seat in spec.seats.iter_mut().filter(|seat| &*seat.name == "2A") {
        seat.attributes = Attributes::ACCESSIBLE;
    }
    let first_class = ZoneSpec { name: ZONES[1].into(), kind: ZoneKind::Numbered };
    if rows == (0..1) {
        spec.zones[0] = first_class;
    } else if rows.start == 0 {
        let zone = ZoneNo::new(spec.zones.len() as u16);
        spec.zones.push(first_class);
        spec.seats[..4].iter_mut().for_each(|seat| seat.zone = zone);
    }
    Arc::new(Layout::new(spec).expect("the train is a valid layout"))
}
