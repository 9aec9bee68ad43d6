//! Sales channels, resolved against the layout, with the places that each has sold.

use proto::ids::{Legs, SeatNo, Timestamp, ZoneNo};

use super::counters::Counters;
use super::map::SeatMap;
use crate::seat_map::model::{Channel, Class, Layout, Open, Places, Record};

/// The counter of places in a channel's live holds and bookings.
const USED: Class = Class::Sold;

/// The counter of a channel's listed seats that have any owner. It differs from [`USED`] after the
/// list or the layout has changed.
const OCCUPIED: Class = Class::Blocked;

#[derive(Clone, Debug)]
pub(crate) struct ChannelState {
    pub(crate) spec: Channel,
    /// The reserved seats that the layout has, ascending.
    pub(crate) seats: Vec<SeatNo>,
    /// Reserved places by zone.
    reserved: Vec<u32>,
    /// [`USED`] and [`OCCUPIED`] places.
    counters: Counters,
}

impl ChannelState {
    fn new(spec: Channel, open: &Open) -> Self {
        let layout = &open.layout;
        let mut seats: Vec<_> =
            spec.seats.iter().filter_map(|name| layout.find_seat(name)).collect();
        seats.sort_unstable();
        let mut reserved = vec![0; layout.zones().len()];
        seats.iter().for_each(|&seat| reserved[layout.zone_of(seat).index()] += 1);
        if let Some(zone) = layout.find_zone(&spec.zone) {
            reserved[zone.index()] = spec.quota;
        }
        Self {
            spec,
            seats,
            reserved,
            counters: Counters::new(layout.zones().len(), open.leg_count()),
        }
    }

    /// Whether its places are still withheld from general sale.
    pub(crate) fn is_active(&self, at: Timestamp) -> bool {
        self.spec.release_at_ms == 0 || at.as_unix_ms() < self.spec.release_at_ms
    }

    pub(crate) fn has(&self, seat: SeatNo) -> bool {
        self.seats.binary_search(&seat).is_ok()
    }

    /// Reserved places that it has not sold.
    pub(crate) fn unsold(&self, zone: ZoneNo, leg: u16) -> u32 {
        let taken = if self.seats.is_empty() { USED } else { OCCUPIED };
        self.reserved[zone.index()].saturating_sub(self.counters.on_leg(zone, leg)[taken as usize])
    }

    fn used(&self, zone: ZoneNo, leg: u16) -> u32 {
        self.counters.on_leg(zone, leg)[USED as usize]
    }

    /// Counts places of any record, with [`Counters::add`] or [`Counters::subtract`].
    pub(super) fn count(
        &mut self,
        layout: &Layout,
        record: &Record,
        places: &Places,
        change: fn(&mut Counters, ZoneNo, Legs, Class, u32),
    ) {
        if record.channel() == self.spec.name {
            for (zone, count) in by_zone(layout, places) {
                change(&mut self.counters, zone, record.legs, USED, count);
            }
        }
        for &seat in places.seats() {
            if self.has(seat) {
                change(&mut self.counters, layout.zone_of(seat), record.legs, OCCUPIED, 1);
            }
        }
    }
}

/// The zones of the places, with counts. A zone can occur more than once.
pub(crate) fn by_zone(layout: &Layout, places: &Places) -> impl Iterator<Item = (ZoneNo, u32)> {
    let quantity = match places {
        Places::Seats(_) => None,
        Places::Quantity { zone, count } => Some((*zone, *count)),
    };
    places.seats().iter().map(|&seat| (layout.zone_of(seat), 1)).chain(quantity)
}

impl SeatMap {
    /// The channels, each with the places that it has held or booked on its fullest leg.
    pub fn channels(&self) -> impl Iterator<Item = (&Channel, u32)> {
        self.channels.iter().map(|channel| {
            let on_leg = |leg| {
                (0..)
                    .map(ZoneNo::new)
                    .take(channel.reserved.len())
                    .map(|zone| channel.used(zone, leg))
                    .sum()
            };
            (&channel.spec, (0..self.terms.leg_count).map(on_leg).max().unwrap_or(0))
        })
    }

    pub(in crate::seat_map) fn channel_specs(&self) -> Vec<Channel> {
        self.channels.iter().map(|channel| channel.spec.clone()).collect()
    }

    pub(in crate::seat_map) fn set_channels(&mut self, specs: Vec<Channel>) {
        self.channels = specs.into_iter().map(|spec| self.resolve_channel(spec)).collect();
    }

    pub(in crate::seat_map) fn resolve_channel(&self, spec: Channel) -> ChannelState {
        let mut channel = ChannelState::new(spec, &self.open);
        for (_, record) in self.registry.records() {
            channel.count(&self.open.layout, record, &record.places, Counters::add);
        }
        channel
    }

    pub(super) fn channels_match_records(&self) -> bool {
        self.channels.iter().all(|channel| {
            self.resolve_channel(channel.spec.clone()).counters.cells() == channel.counters.cells()
        })
    }
}
