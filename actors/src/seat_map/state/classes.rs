//! Fare classes, resolved against the layout, with the places that each has sold on each leg.

use std::ops::Deref;

use proto::ids::{Legs, ZoneNo};
use smallvec::SmallVec;

use super::channels::by_zone;
use super::map::SeatMap;
use crate::collections::name_key::NameKey;
use crate::seat_map::model::limits::{MAX_CLASS_NAME_BYTES, MAX_CLASSES};
use crate::seat_map::model::{FareClass, Layout, Open, Places, Record};

/// A number for each entry of [`Classes`].
pub(crate) type ByClass<T> = SmallVec<T, 16>;

/// The entries of a trip, ordered by zone, rank and name. They are boxed because most trips have
/// none.
#[derive(Clone, Debug, Default)]
pub(crate) struct Classes(Option<Box<List>>);

#[derive(Clone, Debug)]
struct List(Vec<ClassState>);

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ClassState {
    pub(crate) spec: FareClass,
    name: NameKey,
    /// `None` for all zones.
    zone: Option<ZoneNo>,
    legs: Box<[LegCount]>,
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct LegCount {
    /// `u32::MAX` for none.
    limit: u32,
    used: u32,
}

impl Deref for Classes {
    type Target = [ClassState];

    #[inline]
    fn deref(&self) -> &[ClassState] {
        self.0.as_ref().map_or(&[], |list| &list.0)
    }
}

impl Classes {
    fn new(mut list: Vec<ClassState>) -> Self {
        list.sort_by(|a, b| order(&a.spec).cmp(&order(&b.spec)));
        Self((!list.is_empty()).then(|| Box::new(List(list))))
    }

    /// Counts places of any record as taken or, with a `sign` of -1, as free.
    #[inline]
    pub(super) fn count(&mut self, layout: &Layout, record: &Record, places: &Places, sign: i32) {
        let Some(list) = &mut self.0 else { return };
        let is_own = is_named(record.fare_class());
        let legs = record.legs;
        for class in list.0.iter_mut().filter(|class| is_own(class)) {
            let change = sign * class.share_of(layout, places) as i32;
            for leg in &mut class.legs[legs.from().into()..legs.to().into()] {
                leg.used = leg.used.checked_add_signed(change).expect("counts match the records");
            }
        }
    }

    /// The places that the limits leave each entry on all of the legs.
    ///
    /// A nested class can sell while, for it and for each dearer class, the limits of that class and
    /// of all cheaper ones exceed what those have sold together.
    pub(crate) fn remaining(&self, legs: Legs) -> ByClass<u32> {
        let mut remaining = ByClass::from_iter(std::iter::repeat_n(u32::MAX, self.len()));
        let classes = &**self;
        let least = &mut remaining[..];
        for leg in usize::from(legs.from())..usize::from(legs.to()) {
            let mut zone = None;
            let mut nest = 0;
            for (index, class) in classes.iter().enumerate() {
                if class.zone != zone {
                    zone = class.zone;
                    nest = 0;
                }
                let LegCount { limit, used } = class.legs[leg];
                let mut left = i64::from(limit) - i64::from(used);
                if class.spec.nested {
                    nest += left;
                    left = nest;
                }
                if left < i64::from(least[index]) {
                    least[index] = left.max(0) as u32;
                }
            }
        }
        let mut zone = None;
        let mut dearer = u32::MAX;
        for (index, class) in classes.iter().enumerate().rev() {
            if class.zone != zone {
                zone = class.zone;
                dearer = u32::MAX;
            }
            if class.spec.nested {
                dearer = dearer.min(least[index]);
                least[index] = dearer;
            }
        }
        remaining
    }

    /// Whether the limits certainly leave `class` that many places: it has them itself, and no
    /// entry has sold more than its limit. Cheaper than [`Classes::remaining`].
    #[inline]
    pub(crate) fn has_own_room(&self, class: &ClassState, legs: Legs, places: u32) -> bool {
        (usize::from(legs.from())..usize::from(legs.to())).all(|leg| {
            self.iter().all(|any| any.legs[leg].used <= any.legs[leg].limit)
                && class.legs[leg].limit - class.legs[leg].used >= places
        })
    }

    /// Bytes on the heap, without texts.
    pub(super) fn heap_bytes(&self) -> usize {
        self.iter().map(|class| size_of::<ClassState>() + size_of_val(&*class.legs)).sum()
    }
}

impl ClassState {
    fn new(spec: FareClass, open: &Open) -> Self {
        let count = |leg| LegCount { limit: spec.limit_on(leg).unwrap_or(u32::MAX), used: 0 };
        let legs = (0..open.leg_count()).map(count).collect();
        Self { name: NameKey::of(&spec.name), zone: open.layout.zone_named(&spec.zone), spec, legs }
    }

    /// `None` for all zones.
    #[inline]
    pub(crate) fn zone(&self) -> Option<ZoneNo> {
        self.zone
    }

    #[inline]
    pub(crate) fn covers(&self, zone: ZoneNo) -> bool {
        self.zone.is_none_or(|own| own == zone)
    }

    /// The places that it has held or booked on the fullest of the legs.
    pub(crate) fn used(&self, legs: Legs) -> u32 {
        let counts = self.legs[legs.from().into()..legs.to().into()].iter();
        counts.map(|count| count.used).max().unwrap_or(0)
    }

    /// How many of the places are in its zone.
    #[inline]
    pub(crate) fn share_of(&self, layout: &Layout, places: &Places) -> u32 {
        let Some(own) = self.zone else { return places.count() };
        by_zone(layout, places).filter(|(zone, _)| *zone == own).map(|(_, count)| count).sum()
    }
}

/// A test for the entries of a class.
#[inline]
pub(crate) fn is_named(name: &str) -> impl Fn(&ClassState) -> bool {
    let key = NameKey::of(name);
    move |class| key.matches(class.name, || class.spec.name == name)
}

/// The order of a trip's entries.
pub(crate) fn order(spec: &FareClass) -> (&str, u32, &str) {
    (&spec.zone, spec.rank, &spec.name)
}

/// Whether two entries would both count one place.
pub(crate) fn overlap(a: &FareClass, b: &FareClass) -> bool {
    a.name == b.name && (a.zone == b.zone || a.zone.is_empty() || b.zone.is_empty())
}

/// Whether stored entries are in order and fit the definition.
pub(crate) fn are_valid(specs: &[FareClass], open: &Open) -> bool {
    let is_valid = |(index, spec): (usize, &FareClass)| {
        (1..=MAX_CLASS_NAME_BYTES).contains(&spec.name.len())
            && (spec.zone.is_empty() || open.layout.zone_named(&spec.zone).is_some())
            && spec
                .leg_limits
                .keys()
                .chain(&spec.closed_legs)
                .all(|&leg| leg < open.leg_count().into())
            && spec.closed_legs.is_sorted_by(|a, b| a < b)
            && !specs[..index].iter().any(|other| overlap(spec, other))
    };
    specs.len() <= MAX_CLASSES
        && specs.is_sorted_by_key(order)
        && specs.iter().enumerate().all(is_valid)
}

impl SeatMap {
    pub(crate) fn class_specs(&self) -> Vec<FareClass> {
        self.classes.iter().map(|class| class.spec.clone()).collect()
    }

    /// Replaces all entries, and counts the live records.
    pub(in crate::seat_map) fn set_classes(&mut self, specs: Vec<FareClass>) {
        self.classes = self.resolve_classes(specs);
    }

    /// Like [`SeatMap::set_classes`] under the same definition. Only new entries visit the records,
    /// because limits can change often.
    pub(in crate::seat_map) fn change_classes(&mut self, specs: Vec<FareClass>) {
        let mut old = self.classes.0.take().map_or_else(Vec::new, |list| list.0);
        let mut list = Vec::new();
        let mut added = Vec::new();
        // From the end, an unchanged entry is found and removed in one step.
        for spec in specs.into_iter().rev() {
            let is_same =
                |old: &ClassState| old.spec.name == spec.name && old.spec.zone == spec.zone;
            match old.iter().rposition(is_same).map(|index| old.remove(index)) {
                Some(old) if old.spec == spec => list.push(old),
                Some(old) => {
                    let mut new = ClassState::new(spec, &self.open);
                    new.legs.iter_mut().zip(old.legs).for_each(|(new, old)| new.used = old.used);
                    list.push(new);
                }
                None => added.push(spec),
            }
        }
        list.extend_from_slice(&self.resolve_classes(added));
        self.classes = Classes::new(list);
    }

    fn resolve_classes(&self, specs: Vec<FareClass>) -> Classes {
        let resolve = |spec| ClassState::new(spec, &self.open);
        let mut classes = Classes::new(specs.into_iter().map(resolve).collect());
        if !classes.is_empty() {
            let records = self.registry.records().map(|(_, record)| record);
            for record in records.filter(|record| record.counts_for_limits()) {
                classes.count(&self.open.layout, record, &record.places, 1);
            }
        }
        classes
    }

    pub(super) fn classes_match_records(&self) -> bool {
        *self.resolve_classes(self.class_specs()) == *self.classes
    }
}
