//! A layout: the seats, rows and zones that all trips with the same vehicle or hall share.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::ops::Range;
use std::sync::OnceLock;

use hashbrown::HashTable;
use proto::ids::{SeatNo, ZoneNo};
use proto::pipeline::fields::put_varint;
use unicode_normalization::{UnicodeNormalization as _, is_nfc};
use xxhash_rust::xxh3::xxh3_128;

use super::attributes::Attributes;
use super::geometry::Geometry;
use super::invalid_option::InvalidOption;
use super::layout_check;
use super::layout_check::LayoutFault;
use super::layout_index::{Place, Segment, ZoneIndex, index_zones};
use super::layout_spec::{LayoutSpec, SeatSpec, ZoneKind, ZoneSpec};
use super::units::Units;
use crate::collections::name_key::NameKey;

/// A platform-independent 128-bit hash of the layout.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LayoutDigest(pub [u8; 16]);

impl fmt::Display for LayoutDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{:032x}", u128::from_be_bytes(self.0))
    }
}

impl fmt::Debug for LayoutDigest {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "LayoutDigest({self})")
    }
}

/// The hashes of one layout. Nodes of different releases compare them, so they must not change.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct LayoutHashes {
    /// Covers the names of the zones and seats, and the zone of each seat.
    pub names: u64,
    /// Covers `seat_labels`. 0 if that is empty.
    pub labels: u64,
    /// Covers each seat's section, row and number, and is 0 for a seat that is shown by its name.
    /// Empty if all are.
    pub seat_labels: Box<[u64]>,
}

/// A validated, indexed layout, created by [`Layout::new`].
#[derive(Clone)]
pub struct Layout {
    spec: LayoutSpec,
    places: Box<[Option<Place>]>,
    /// Each seat's zone, stored densely because it is the most frequently read property.
    zone_of: Box<[ZoneNo]>,
    zones: Box<[ZoneIndex]>,
    by_name: HashTable<(NameKey, u32)>,
    /// Seats whose names are not in Unicode NFC, by their normalized names.
    by_nfc: BTreeMap<String, SeatNo>,
    zones_by_name: BTreeMap<Box<str>, ZoneNo>,
    /// The first zone with each normalized name.
    zones_by_nfc: BTreeMap<String, ZoneNo>,
    /// Each seat's rank, or empty if none has one.
    ranks: Box<[u16]>,
    units: Units,
    geometry: Option<Geometry>,
    /// In order of rows and places, after those without a row.
    accessible: Box<[SeatNo]>,
    rows_ascend: bool,
    has_berths: bool,
    digest: LayoutDigest,
    /// `hashes/` computes it on first use, because it decodes the geometry.
    pub(in crate::seat_map) names_hash: OnceLock<u64>,
    /// Likewise.
    pub(in crate::seat_map) hashes: OnceLock<LayoutHashes>,
}

impl Layout {
    /// Precedes the ranks in the stored form. It cannot be a count of zones.
    pub(crate) const RANKS_MARK: &[u8] = &[0];
    /// Precedes the units. The second 0 cannot be a count of ranks.
    pub(crate) const UNITS_MARK: &[u8] = &[0, 0];
    /// Precedes the geometry. The third 0 cannot be a count of units.
    pub(crate) const GEOMETRY_MARK: &[u8] = &[0, 0, 0];

    /// Checks a layout and indexes it.
    pub fn new(spec: LayoutSpec) -> Result<Self, LayoutFault> {
        Self::ranked(spec, Vec::new())
    }

    /// Like [`Layout::new`], with a rank for each seat. Lower is better, and 0 is unranked.
    pub fn ranked(spec: LayoutSpec, mut ranks: Vec<u16>) -> Result<Self, LayoutFault> {
        ranks.resize(spec.seats.len(), 0);
        let ranks: Box<[u16]> =
            if ranks.iter().all(|&rank| rank == 0) { Box::default() } else { ranks.into() };
        layout_check::check_sizes(&spec)?;
        layout_check::check_zones(&spec)?;
        let by_name = layout_check::index_names(&spec)?;
        let places = layout_check::place_seats(&spec)?;
        let zone_of = spec.seats.iter().map(|seat| seat.zone).collect();
        let zones = index_zones(&spec, &places, &ranks);
        let in_rows = spec.rows.iter().flatten().flatten();
        let rows_ascend = in_rows.is_sorted();
        let is_berth =
            |seat: &SeatSpec| !seat.attributes.shared_with(Attributes::LEVELS).is_empty();
        let has_berths = spec.seats.iter().any(is_berth);
        let seats = (0..).map(SeatNo::new).zip(&spec.seats);
        let mut accessible: Box<[SeatNo]> = seats
            .clone()
            .filter(|(_, seat)| seat.attributes.contains(Attributes::ACCESSIBLE))
            .map(|(number, _)| number)
            .collect();
        accessible.sort_by_key(|seat| places[seat.index()].map(|at| (at.row, at.place)));
        let by_nfc = seats
            .filter(|(_, seat)| !is_nfc(&seat.name))
            .map(|(number, seat)| (seat.name.nfc().collect(), number))
            .collect();
        let mut zones_by_name = BTreeMap::new();
        let mut zones_by_nfc = BTreeMap::new();
        for (number, zone) in (0..).map(ZoneNo::new).zip(&spec.zones) {
            zones_by_name.insert(zone.name.clone(), number);
            zones_by_nfc.entry(zone.name.nfc().collect()).or_insert(number);
        }
        let digest = LayoutDigest([0; 16]);
        let layout = Self {
            spec,
            places,
            zone_of,
            zones,
            by_name,
            by_nfc,
            zones_by_name,
            zones_by_nfc,
            ranks,
            units: Units::default(),
            geometry: None,
            accessible,
            rows_ascend,
            has_berths,
            digest,
            names_hash: OnceLock::new(),
            hashes: OnceLock::new(),
        };
        Ok(layout.with_digest())
    }

    /// Groups seats into units, such as tables or compartments. `units` has a number for each seat:
    /// equal ones form a unit, and 0 is none.
    pub fn with_units(mut self, units: Vec<u32>) -> Result<Self, InvalidOption> {
        let had_units = self.has_units();
        self.units = Units::new(self.seats(), units)?;
        Ok(if had_units || self.has_units() { self.with_digest() } else { self })
    }

    /// Replaces the geometry.
    #[must_use]
    pub fn with_geometry(mut self, geometry: Option<Geometry>) -> Self {
        if self.geometry == geometry {
            return self;
        }
        self.geometry = geometry;
        self.with_digest()
    }

    /// Replaces the ranks with one for each seat, or with none.
    pub(crate) fn with_ranks(mut self, ranks: Vec<u16>) -> Self {
        self.zones = index_zones(&self.spec, &self.places, &ranks);
        self.ranks = ranks.into();
        self.with_digest()
    }

    fn with_digest(mut self) -> Self {
        let mut bytes = Vec::new();
        self.write_canonical(&mut bytes);
        self.digest = LayoutDigest(xxh3_128(&bytes).to_be_bytes());
        self.names_hash = Default::default();
        self.hashes = Default::default();
        self
    }

    /// Appends the stored form: the geometry, units and ranks that the layout has, then its spec.
    pub(crate) fn write_canonical(&self, out: &mut Vec<u8>) {
        if let Some(geometry) = &self.geometry {
            out.extend_from_slice(Self::GEOMETRY_MARK);
            put_varint(geometry.bytes().len() as u64, out);
            out.extend_from_slice(geometry.bytes());
        }
        if self.has_units() {
            out.extend_from_slice(Self::UNITS_MARK);
            put_varint(self.units().len() as u64, out);
            self.units().iter().for_each(|&unit| put_varint(unit.into(), out));
        }
        if self.is_ranked() {
            out.extend_from_slice(Self::RANKS_MARK);
            put_varint(self.ranks.len() as u64, out);
            self.ranks.iter().for_each(|&rank| put_varint(rank.into(), out));
        }
        self.spec.write_canonical(out);
    }

    /// Each seat's rank; empty if the layout ranks none.
    pub fn ranks(&self) -> &[u16] {
        &self.ranks
    }

    pub(crate) fn is_ranked(&self) -> bool {
        !self.ranks.is_empty()
    }

    /// Each seat's unit or 0; empty if the layout has none.
    pub fn units(&self) -> &[u32] {
        &self.units.numbers
    }

    pub(crate) fn has_units(&self) -> bool {
        !self.units().is_empty()
    }

    /// How the layout is drawn, if that was given.
    pub fn geometry(&self) -> Option<&Geometry> {
        self.geometry.as_ref()
    }

    /// The seats of the seat's unit, ascending.
    #[inline]
    pub(crate) fn unit_of(&self, seat: SeatNo) -> Option<&[SeatNo]> {
        self.units.of(seat)
    }

    /// The seats of each unit of the zone.
    pub(crate) fn units_in(&self, zone: ZoneNo) -> impl Iterator<Item = &[SeatNo]> {
        self.units.in_zone(zone)
    }

    /// Whether it has units or berths, so that seats can be together without being adjacent.
    pub(crate) fn has_compartments(&self) -> bool {
        self.has_berths || self.has_units()
    }

    /// The level of a berth. Empty for a seat.
    pub(crate) fn level(&self, seat: SeatNo) -> Attributes {
        self.seats()[seat.index()].attributes.shared_with(Attributes::LEVELS)
    }

    /// The seats of the zone that have a restriction, ascending.
    pub(crate) fn restricted_seats_of(&self, zone: ZoneNo) -> &[SeatNo] {
        &self.zones[zone.index()].restricted
    }

    pub(crate) fn accessible_seats(&self) -> &[SeatNo] {
        &self.accessible
    }

    /// The seats in order of their numbers.
    pub fn seats(&self) -> &[SeatSpec] {
        &self.spec.seats
    }

    /// The zones in order of their numbers.
    pub fn zones(&self) -> &[ZoneSpec] {
        &self.spec.zones
    }

    /// The rows: see [`LayoutSpec::rows`].
    pub fn rows(&self) -> &[Vec<Option<SeatNo>>] {
        &self.spec.rows
    }

    /// The specification that the layout was built from.
    pub fn spec(&self) -> &LayoutSpec {
        &self.spec
    }

    /// A platform-independent 128-bit hash of the layout.
    pub fn digest(&self) -> LayoutDigest {
        self.digest
    }

    /// The seat of this number.
    pub fn seat(&self, seat: SeatNo) -> Option<&SeatSpec> {
        self.spec.seats.get(seat.index())
    }

    /// The zone of this number.
    pub fn zone(&self, zone: ZoneNo) -> Option<&ZoneSpec> {
        self.spec.zones.get(zone.index())
    }

    /// The zone of a seat that exists.
    #[inline]
    pub(crate) fn zone_of(&self, seat: SeatNo) -> ZoneNo {
        self.zone_of[seat.index()]
    }

    /// A seat's position, or `None` if it has no row.
    pub fn place(&self, seat: SeatNo) -> Option<Place> {
        self.places.get(seat.index()).copied().flatten()
    }

    /// How many places a zone has on every leg: its seats, or its capacity.
    pub fn capacity(&self, zone: ZoneNo) -> u32 {
        match self.zone(zone).map(|zone| zone.kind) {
            Some(ZoneKind::Numbered) => self.zones[zone.index()].seats,
            Some(ZoneKind::GeneralAdmission { capacity }) => capacity,
            None => 0,
        }
    }

    /// Whether a zone that exists is sold by seat.
    pub(crate) fn is_numbered(&self, zone: ZoneNo) -> bool {
        self.zones()[zone.index()].kind == ZoneKind::Numbered
    }

    /// The requested zone, or else all numbered ones.
    pub(crate) fn zones_to_search(&self, zone: Option<ZoneNo>) -> impl Iterator<Item = ZoneNo> {
        let numbers = zone.map_or(0..self.zones.len() as u16, |zone| zone.get()..zone.get() + 1);
        numbers.map(ZoneNo::new).filter(move |&one| zone.is_some() || self.is_numbered(one))
    }

    /// See [`ZoneIndex::segments`].
    pub(crate) fn segments_of(&self, zone: ZoneNo) -> &[Segment] {
        &self.zones[zone.index()].segments
    }

    /// The seats of a zone as runs of consecutive numbers, ascending.
    pub(crate) fn runs_of(&self, zone: ZoneNo) -> &[Range<u32>] {
        &self.zones[zone.index()].runs
    }

    /// Whether iterating over the rows visits seats in ascending order.
    pub(crate) fn rows_ascend(&self) -> bool {
        self.rows_ascend
    }

    /// The seat of this name.
    pub fn seat_named(&self, name: &str) -> Option<SeatNo> {
        let key = NameKey::of(name);
        let same = |&(other, seat): &(NameKey, u32)| {
            key.matches(other, || *self.spec.seats[seat as usize].name == *name)
        };
        self.by_name.find(key.hash(), same).map(|&(_, seat)| SeatNo::new(seat))
    }

    /// The seat of this name, or else of a canonically equivalent one.
    pub fn find_seat(&self, name: &str) -> Option<SeatNo> {
        self.seat_named(name).or_else(|| {
            // ASCII is in normal form. A vehicle swap looks up many names that are missing.
            if name.is_ascii() {
                return self.by_nfc.get(name).copied();
            }
            let name: String = name.nfc().collect();
            self.seat_named(&name).or_else(|| self.by_nfc.get(&name).copied())
        })
    }

    /// The zone of this name, or else of a canonically equivalent one.
    pub fn find_zone(&self, name: &str) -> Option<ZoneNo> {
        self.zone_named(name)
            .or_else(|| self.zones_by_nfc.get(&name.nfc().collect::<String>()).copied())
    }

    /// Refuses canonically equivalent names. Stored layouts may have them, so this is separate.
    pub fn check_equivalent_names(&self) -> Result<(), LayoutFault> {
        let mut zones = BTreeSet::new();
        for (zone, spec) in (0..).map(ZoneNo::new).zip(self.zones()) {
            if !zones.insert(spec.name.nfc().collect::<String>()) {
                return Err(LayoutFault::BadZone { zone });
            }
        }
        let is_duplicate = |name: &&str| {
            !is_nfc(name)
                && self.find_seat(&name.nfc().collect::<String>()) != self.seat_named(name)
        };
        let names: Vec<_> = self
            .seats()
            .iter()
            .map(|seat| &*seat.name)
            .filter(is_duplicate)
            .map(Box::from)
            .collect();
        if names.is_empty() { Ok(()) } else { Err(LayoutFault::DuplicateNames { names }) }
    }

    /// The restricted attributes of a seat that exists.
    pub(crate) fn restrictions(&self, seat: SeatNo) -> Attributes {
        self.seats()[seat.index()].attributes.shared_with(Attributes::KEPT)
    }

    /// The zone of this name.
    pub fn zone_named(&self, name: &str) -> Option<ZoneNo> {
        self.zones_by_name.get(name).copied()
    }
}

impl PartialEq for Layout {
    fn eq(&self, other: &Self) -> bool {
        self.digest == other.digest
    }
}

impl Eq for Layout {}

impl fmt::Debug for Layout {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Layout")
            .field("digest", &self.digest)
            .field("seats", &self.spec.seats.len())
            .field("zones", &self.spec.zones.len())
            .finish()
    }
}
