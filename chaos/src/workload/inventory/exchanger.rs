//! Buys tickets and exchanges them, and has the oracle check backups meanwhile.
//!
//! An exchange is a bundle, so it goes through the stops, races, releases and expiry of `bundler`.

use actors::ids::{BuyerId, HoldId, TripId};
use actors::seat_map::{
    CommandBody, Hold, HoldQuantity, HoldState, Manage, SeatMap, Seats, Transfer, ZoneRef,
};
use futures::future::join;
use proto::pb::ReplacedBooking;

use super::bundler::Bundler;
use super::{BundleRequest, Caller, DATES, MAX_PAUSE_MS, best, trip};
use crate::trips::{STANDING, TTL_MIN_MS};

/// Shorter than recovery waits for a pinned part, so that backups meet most stopped coordinators.
const MAX_BACKUP_PAUSE_MS: u64 = 1_500;

/// How long after its first answer a request may be sent again.
const MAX_RETRY_DELAY_MS: u64 = 3_000;

/// A booking at the time of a read.
struct Ticket {
    trip: TripId,
    id: HoldId,
    buyer: BuyerId,
    class: String,
    /// Empty for standing places.
    seats: Vec<String>,
    quantity: u32,
    revision: u64,
}

impl Bundler {
    pub(super) async fn exchange_while(mut self, open: impl Fn() -> bool) {
        while open() {
            match self.caller.below(8) {
                0 => self.caller.keep_a_seat().await,
                1 => self.caller.trade_seats().await,
                _ => self.buy_and_exchange().await,
            }
            self.caller.pause(MAX_PAUSE_MS).await;
            self.cancel_old().await;
        }
    }

    /// Sometimes exchanges two tickets at once, and exchanges the new ticket again.
    async fn buy_and_exchange(&mut self) {
        let mut tickets = Vec::new();
        for _ in 0..1 + self.caller.below(5) / 4 {
            tickets.extend(self.caller.buy_ticket().await);
        }
        let mut bookings = Vec::from_iter(tickets.iter().map(|it| (it.trip.clone(), it.id)));
        while !tickets.is_empty() {
            let requests = self.exchange(&tickets).await;
            let new = requests
                .iter()
                .flat_map(|it| it.parts.iter().map(|part| (part.trip.clone(), it.id)));
            bookings.extend(new);
            tickets.clear();
            if self.caller.below(3) == 0 {
                tickets
                    .extend(self.caller.read_ticket(requests[0].lead_trip(), requests[0].id).await);
            }
        }
        for (trip, id) in bookings {
            self.caller.cancel(&trip, id).await;
        }
    }

    /// Returns the requests that it has made.
    async fn exchange(&mut self, old: &[Ticket]) -> Vec<BundleRequest> {
        let mut requests = vec![self.request(old)];
        let mut other = Self::new(Caller(self.caller.0.fork()));
        match self.caller.below(8) {
            0 => {
                requests.push(other.request(old));
                join(self.buy(&requests[0]), other.buy(&requests[1])).await;
            }
            // The first is confirmed before the second, which is outdated by then.
            1 => {
                requests.push(other.request(old));
                for request in &requests {
                    self.coordinator().hold(request, false).await;
                }
                for request in &requests {
                    self.settle(request).await;
                }
            }
            2 => _ = join(self.buy(&requests[0]), other.caller.change_ticket(&old[0])).await,
            _ => self.buy(&requests[0]).await,
        }
        if self.caller.below(5) == 0 {
            self.caller.pause(MAX_RETRY_DELAY_MS).await;
            self.coordinator().hold(&requests[0], true).await;
            self.settle(&requests[0]).await;
        }
        requests
    }

    /// Asks for the places of the first ticket on another ride, or for any on one or two dates.
    fn request(&mut self, old: &[Ticket]) -> BundleRequest {
        let caller = &mut self.caller;
        let ticket = &old[0];
        let buyer = ticket.buyer.clone();
        let legs = caller.ride();
        let ttl_ms = TTL_MIN_MS + caller.below(2_000);
        let quantity = 1 + caller.below(3) as u32;
        let keeps_places = caller.below(5) < 2;
        let hold = if ticket.seats.is_empty() {
            let zone = ZoneRef::Number(STANDING);
            CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms })
        } else if keeps_places {
            let seats = Seats::Names(ticket.seats.iter().map(|it| it.as_str().into()).collect());
            CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms })
        } else {
            CommandBody::HoldBest(best(buyer, quantity.min(2), legs, ttl_ms))
        };
        let mut dates = vec![if keeps_places { ticket.trip.clone() } else { caller.date() }];
        if caller.below(4) == 0 {
            dates.push(caller.date());
            dates.dedup();
        }
        let mut request = BundleRequest::new(&mut caller.0, &dates, &hold);
        if caller.below(2) == 0 {
            request.parts[0].options.fare_class.clone_from(&ticket.class);
        }
        let replaces = old.iter().map(|ticket| caller.places_of(ticket)).collect();
        request.replacing(replaces, caller.below(4) == 0)
    }
}

impl Caller {
    pub(super) async fn back_up_while(mut self, open: impl Fn() -> bool) {
        let dates = Vec::from_iter((0..DATES).map(trip).map(|it| (self.0.shard(&it), it)));
        while open() {
            self.pause(MAX_BACKUP_PAUSE_MS).await;
            self.0.world().oracle.check_backup(&dates);
        }
    }

    async fn buy_ticket(&mut self) -> Option<Ticket> {
        let trip = self.date();
        let hold = self.hold(0);
        let options = self.options(300);
        let id = self.grant(&trip, hold, options).await?.hold;
        self.confirm(&trip, id).await;
        self.read_ticket(&trip, id).await
    }

    async fn read_ticket(&self, trip: &TripId, id: HoldId) -> Option<Ticket> {
        let name = trip.clone();
        let read = move |map: &SeatMap| {
            let found = map.hold_details(id).filter(|it| it.hold.state == HoldState::Sold)?;
            let seats =
                found.hold.places.seats().iter().map(|it| &found.layout.seats()[it.index()]);
            Some(Ticket {
                trip: name,
                id,
                seats: seats.map(|seat| seat.name.to_string()).collect(),
                quantity: found.hold.places.count(),
                buyer: found.hold.buyer,
                class: found.options.fare_class,
                revision: found.revision,
            })
        };
        self.0.query(trip, read).await?
    }

    /// The whole booking or one of its places, with or without its revision.
    fn places_of(&mut self, ticket: &Ticket) -> ReplacedBooking {
        let mut old = ReplacedBooking {
            trip_id: ticket.trip.to_string(),
            hold_id: ticket.id.as_bytes().to_vec().into(),
            if_revision: if self.below(2) == 0 { ticket.revision } else { 0 },
            ..Default::default()
        };
        if ticket.quantity > 1 && self.below(2) == 0 {
            match ticket.seats.first() {
                Some(seat) => old.seats.push(seat.clone()),
                None => old.quantity = 1,
            }
        }
        old
    }

    /// Cancels or transfers a booking at some point of its exchange.
    async fn change_ticket(&mut self, ticket: &Ticket) {
        let delay_ms = self.0.rng().skewed(TTL_MIN_MS);
        self.pause(1 + delay_ms).await;
        if self.below(2) == 0 {
            self.cancel(&ticket.trip, ticket.id).await;
        } else {
            let transfer = Transfer::new(ticket.id, self.buyer());
            self.call(&ticket.trip, Manage::Transfer(transfer)).await;
        }
    }
}
