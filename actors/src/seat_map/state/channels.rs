//! Sales channels, resolved against the layout, with the places that each has sold.

use std::ops::Deref;

use proto::ids::{Legs, SeatNo, Timestamp, ZoneNo};

use super::counters::Counters;
use super::map::SeatMap;
use crate::seat_map::model::limits::MAX_CHANNELS;
use crate::seat_map::model::{Channel, Class, Layout, Open, Places, Record};

/// The counter of places in a channel's live holds and bookings.
const USED: Class = Class::Sold;

/// The counter of a channel's listed seats that have any owner. It differs from [`USED`] after the
/// list or the layout has changed.
const OCCUPIED: Class = Class::Blocked;

/// A set of channels, with one bit for each index.
pub(crate) type ChannelSet = u32;

const _: () = assert!(MAX_CHANNELS <= ChannelSet::BITS as usize);

/// The channels of a trip, in order of creation. They are boxed because most trips have none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Channels(Option<Box<Indexed>>);

#[derive(Clone, Debug)]
struct Indexed {
    list: Vec<ChannelState>,
    /// The channels that list each seat, up to the last listed seat.
    by_seat: Box<[ChannelSet]>,
}

impl Deref for Channels {
    type Target = [ChannelState];

    #[inline]
    fn deref(&self) -> &[ChannelState] {
        self.0.as_ref().map_or(&[], |indexed| &indexed.list)
    }
}

impl Channels {
    fn new(list: Vec<ChannelState>) -> Self {
        let last = list.iter().filter_map(|channel| channel.seats.last()).max();
        let mut by_seat = vec![0; last.map_or(0, |seat| seat.index() + 1)];
        for (index, channel) in list.iter().enumerate() {
            channel.seats.iter().for_each(|seat| by_seat[seat.index()] |= 1 << index);
        }
        Self((!list.is_empty()).then(|| Box::new(Indexed { list, by_seat: by_seat.into() })))
    }

    /// Bytes on the heap, without texts.
    pub(crate) fn heap_bytes(&self) -> usize {
        let own = |channel: &ChannelState| {
            size_of::<ChannelState>()
                + size_of_val(&*channel.spec.seats)
                + size_of_val(&*channel.seats)
                + size_of_val(&*channel.reserved)
                + channel.counters.heap_bytes()
        };
        let by_seat = self.0.as_ref().map_or(0, |indexed| size_of_val(&*indexed.by_seat));
        by_seat + self.iter().map(own).sum::<usize>()
    }

    fn into_list(self) -> Vec<ChannelState> {
        self.0.map_or_else(Vec::new, |indexed| indexed.list)
    }

    /// Adds, replaces or removes channels.
    pub(crate) fn edit(&mut self, edit: impl FnOnce(&mut Vec<ChannelState>)) {
        let mut list = std::mem::take(self).into_list();
        edit(&mut list);
        *self = Self::new(list);
    }

    #[inline]
    pub(crate) fn index_of(&self, name: &str) -> Option<usize> {
        if name.is_empty() { None } else { self.iter().position(|one| one.spec.name == name) }
    }

    /// The channels that list the seat, including released ones.
    #[inline]
    pub(crate) fn listing(&self, seat: SeatNo) -> ChannelSet {
        self.0.as_ref().and_then(|indexed| indexed.by_seat.get(seat.index())).copied().unwrap_or(0)
    }

    /// Counts places of any record, with [`Counters::add`] or [`Counters::subtract`].
    #[inline]
    pub(super) fn count(
        &mut self,
        layout: &Layout,
        record: &Record,
        places: &Places,
        change: fn(&mut Counters, ZoneNo, Legs, Class, u32),
    ) {
        if self.0.is_some() {
            self.count_on(layout, record.channel(), record.legs, places, change);
        }
    }

    /// Like [`Channels::count`], for places of this channel on these legs.
    pub(super) fn count_on(
        &mut self,
        layout: &Layout,
        seller: &str,
        legs: Legs,
        places: &Places,
        change: fn(&mut Counters, ZoneNo, Legs, Class, u32),
    ) {
        let Some(Indexed { list, by_seat }) = self.0.as_deref_mut() else { return };
        if let Some(own) = list.iter_mut().find(|channel| channel.spec.name == seller) {
            for (zone, count) in by_zone(layout, places) {
                change(&mut own.counters, zone, legs, USED, count);
            }
        }
        for &seat in places.seats() {
            for index in indexes(by_seat.get(seat.index()).copied().unwrap_or(0)) {
                let counters = &mut list[index].counters;
                change(counters, layout.zone_of(seat), legs, OCCUPIED, 1);
            }
        }
    }
}

/// The members of a set, ascending.
pub(crate) fn indexes(mut set: ChannelSet) -> impl Iterator<Item = usize> {
    std::iter::from_fn(move || {
        let index = set.trailing_zeros() as usize;
        set &= set.checked_sub(1)?;
        Some(index)
    })
}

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

    pub(crate) fn reserves_in(&self, zone: ZoneNo) -> bool {
        self.reserved[zone.index()] > 0
    }

    /// Reserved places that it has not sold, on each leg from `from` on.
    pub(crate) fn unsold(&self, zone: ZoneNo, from: u16) -> impl Iterator<Item = u32> {
        let class = if self.seats.is_empty() { USED } else { OCCUPIED };
        let reserved = self.reserved[zone.index()];
        let taken = self.counters.starting_at(zone, from, class);
        taken.iter().map(move |&taken| reserved.saturating_sub(taken))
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
            let mut used = vec![0; self.terms.leg_count.into()];
            for zone in (0..).map(ZoneNo::new).take(channel.reserved.len()) {
                let in_zone = channel.counters.starting_at(zone, 0, USED);
                used.iter_mut().zip(in_zone).for_each(|(sum, count)| *sum += count);
            }
            (&channel.spec, used.into_iter().max().unwrap_or(0))
        })
    }

    pub(in crate::seat_map) fn channel_specs(&self) -> Vec<Channel> {
        self.channels.iter().map(|channel| channel.spec.clone()).collect()
    }

    pub(in crate::seat_map) fn set_channels(&mut self, specs: Vec<Channel>) {
        self.channels = self.resolve_channels(specs);
    }

    pub(in crate::seat_map) fn resolve_channel(&self, spec: Channel) -> ChannelState {
        self.resolve_channels(vec![spec]).into_list().remove(0)
    }

    fn resolve_channels(&self, specs: Vec<Channel>) -> Channels {
        let resolve = |spec| ChannelState::new(spec, &self.open);
        let mut channels = Channels::new(specs.into_iter().map(resolve).collect());
        for (_, record) in self.registry.seated_records() {
            channels.count(&self.open.layout, record, &record.places, Counters::add);
        }
        channels
    }

    pub(super) fn channels_match_records(&self) -> bool {
        let expected = self.resolve_channels(self.channel_specs());
        let mut pairs = expected.iter().zip(self.channels.iter());
        pairs.all(|(expected, own)| expected.counters.cells() == own.counters.cells())
    }
}
