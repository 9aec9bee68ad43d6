//! Changes a trip as its operator would.

use std::cell::Cell;

use anyhow::{Result, ensure};
use client_sdk::ids::{CommandId, TripId};
use client_sdk::pb::{self, ChangeKind, SaleAction};
use client_sdk::{
    Block, Cancel, CancelTrip, DeleteTrip, Error, OpenTrip, SetSale, Swap, Unblock, UpdateTrip,
};

use super::inventory::Inventory;
use super::journal::unix_ms;
use super::owners::{Owners, seats_of};
use super::step::Change;
use crate::real::trips;
use crate::shop::wait::until;

const SEATS: u64 = 40;
const POSTPONED_BY_MS: u64 = 3_600_000;

pub(super) struct Operator<'a> {
    inventory: &'a Inventory,
    pub(super) trip: TripId,
    /// The number of vehicle swaps so far.
    swaps: Cell<u8>,
    /// The block that makes the trip sold out.
    block: Cell<Option<CommandId>>,
}

impl<'a> Operator<'a> {
    pub(super) async fn open(inventory: &'a Inventory, trip: TripId) -> Result<Self> {
        inventory.client.open_trip(OpenTrip::with_wire_layout(&trip, layout(0))).await?;
        Ok(Self { inventory, trip, swaps: Cell::new(0), block: Cell::new(None) })
    }

    pub(super) fn seats(&self) -> Vec<String> {
        let places = layout(self.swaps.get()).rows.into_iter().flat_map(|row| row.places);
        places.map(|place| place.seat).collect()
    }

    pub(super) async fn free_seats(&self) -> Result<Vec<String>> {
        let feed = self.inventory.changes(&self.trip).await?;
        let owners = Owners::of(&feed);
        Ok(self.seats().into_iter().filter(|seat| owners.is_free(seat)).collect())
    }

    /// Returns whether there was anything to change.
    pub(super) async fn apply(&self, change: Change) -> Result<bool> {
        let client = &self.inventory.client;
        let trip = &self.trip;
        match change {
            Change::Expire => Ok(!self.expire().await?.is_empty()),
            Change::ExpireAndTake => self.expire_and_take().await,
            Change::SwapVehicle => self.swap_vehicle().await,
            Change::Reseat => self.reseat().await,
            Change::CancelBooking => self.cancel_booking().await,
            Change::CancelTrip => is_done(client.cancel_trip(CancelTrip::new(trip)).await),
            Change::DeleteTrip => {
                is_done(client.delete_trip(DeleteTrip::new(trip).force(true)).await)
            }
            Change::CloseSale => self.set_sale(SaleAction::Close).await,
            Change::Freeze => self.set_sale(SaleAction::Freeze).await,
            Change::SellOut => self.block_all_but(0).await,
            Change::LeaveOneSeat => self.block_all_but(1).await,
            Change::Postpone => {
                let sale_opens_at_ms = unix_ms() + POSTPONED_BY_MS;
                self.set_rules(pb::SaleRules { sale_opens_at_ms, ..Default::default() }).await
            }
            Change::LimitBuyers => {
                self.set_rules(pb::SaleRules { max_seats_per_buyer: 1, ..Default::default() }).await
            }
        }
    }

    /// Lifts a restriction of the sale, because a service may wait for that.
    pub(super) async fn undo(&self, change: Change) -> Result<bool> {
        if let Some(block) = self.block.take() {
            return is_done(self.inventory.client.unblock(Unblock::all(&self.trip, block)).await);
        }
        match change {
            Change::Freeze => self.set_sale(SaleAction::Thaw).await,
            Change::Postpone | Change::LimitBuyers => {
                self.set_rules(pb::SaleRules::default()).await
            }
            _ => Ok(false),
        }
    }

    /// Expires the trip's holds, and returns their seats.
    async fn expire(&self) -> Result<Vec<String>> {
        let inventory = self.inventory;
        let trip = &self.trip;
        let known = inventory.changes(trip).await?.len();
        let count = until(async || Ok(inventory.cluster.faults.expire_now(trip, None).await?));
        let count = count.await? as usize;
        until(async || {
            let feed = inventory.changes(trip).await?;
            let seats = Vec::from_iter(seats_of(&feed[known..], ChangeKind::Expired).cloned());
            ensure!(seats.len() >= count, "the feed lacks an expired hold");
            Ok(seats)
        })
        .await
    }

    /// The block prevents a late confirm.
    async fn expire_and_take(&self) -> Result<bool> {
        let seats = self.expire().await?;
        for seat in &seats {
            // It is refused if the service has held the seat again.
            let block = Block::seats(&self.trip, [seat]).reason("another buyer");
            is_done(self.inventory.client.block(block).await)?;
        }
        Ok(!seats.is_empty())
    }

    /// It is forced, because it ends the blocks.
    async fn swap_vehicle(&self) -> Result<bool> {
        let swaps = self.swaps.get() + 1;
        let update = pb::TripUpdate { layout: Some(layout(swaps)), ..Default::default() };
        let update = UpdateTrip::new(&self.trip, update).force(true);
        let is_swapped = is_done(self.inventory.client.update_trip(update).await)?;
        if is_swapped {
            self.swaps.set(swaps);
        }
        Ok(is_swapped)
    }

    /// Moves the newest hold or booking to the last free seat.
    async fn reseat(&self) -> Result<bool> {
        let free = self.free_seats().await?;
        let feed = self.inventory.known_changes(&self.trip);
        let owners = Owners::of(&feed);
        let Some((owner, seat)) = owners.standing().last().zip(free.last()) else {
            return Ok(false);
        };
        let swap = Swap::new(&self.trip, owner.id, owner.seats.first().copied(), [seat]);
        is_done(self.inventory.client.swap(swap).await)
    }

    /// Cancels the newest booking.
    async fn cancel_booking(&self) -> Result<bool> {
        let feed = self.inventory.changes(&self.trip).await?;
        let Some(id) = Owners::of(&feed).bookings().last().map(|owner| owner.id) else {
            return Ok(false);
        };
        is_done(self.inventory.client.cancel(Cancel::all(&self.trip, id)).await)
    }

    async fn block_all_but(&self, left: usize) -> Result<bool> {
        let seats = self.free_seats().await?;
        if seats.len() <= left {
            return Ok(false);
        }
        let block = Block::seats(&self.trip, &seats[left..]).reason("other buyers");
        self.block.set(Some(block.id));
        is_done(self.inventory.client.block(block).await)
    }

    async fn set_sale(&self, action: SaleAction) -> Result<bool> {
        is_done(self.inventory.client.set_sale(SetSale::new(&self.trip, action)).await)
    }

    async fn set_rules(&self, rules: pb::SaleRules) -> Result<bool> {
        let update = pb::TripUpdate::of_all_rules(rules);
        is_done(self.inventory.client.update_trip(UpdateTrip::new(&self.trip, update)).await)
    }
}

/// The first vehicle has the seats `1` to `40`, the next one `B1` to `B40`, and so on.
fn layout(swaps: u8) -> pb::Layout {
    let mut layout = trips::layout(SEATS);
    if swaps > 0 {
        let places = layout.rows.iter_mut().flat_map(|row| &mut row.places);
        places.for_each(|place| place.seat.insert(0, char::from(b'A' + swaps)));
    }
    layout
}

/// A refusal is no error, because the service changes the trip at the same time.
fn is_done<T>(result: Result<T, Error>) -> Result<bool> {
    match result {
        Ok(_) => Ok(true),
        Err(Error::Refused(_)) => Ok(false),
        Err(error) => Err(error.into()),
    }
}
