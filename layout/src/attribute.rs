//! Seat attributes and attribute sets.

use std::fmt;
use std::hash::{Hash, Hasher};

/// A property of a seat.
///
/// The discriminant is the bit index in [`Attributes`]. The gRPC API uses different bits: see
/// [`crate::attribute_bits`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
#[repr(u8)]
pub enum Attribute {
    /// Beside a window.
    Window = 0,
    /// Beside an aisle.
    Aisle = 1,
    /// At a table.
    Table = 2,
    /// A wheelchair space or a seat with step-free access.
    Accessible = 3,
    /// Intended for the companion of a guest in an accessible seat.
    Companion = 4,
    /// Intended for women only.
    WomenOnly = 5,
    /// The lower berth of a compartment.
    BerthLower = 6,
    /// The middle berth of a compartment.
    BerthMiddle = 7,
    /// The upper berth of a compartment.
    BerthUpper = 8,
    /// In a quiet area.
    Quiet = 9,
    /// With a power socket.
    Power = 10,
    /// With extra legroom.
    ExtraLegroom = 11,
    /// In the family area.
    Family = 12,
    /// With a limited view of the stage.
    LimitedView = 13,
    /// Faces the direction of travel.
    Forward = 14,
    /// Faces against the direction of travel.
    Backward = 15,
}

impl Attribute {
    /// Every attribute, in bit order.
    pub const ALL: [Self; 16] = [
        Self::Window,
        Self::Aisle,
        Self::Table,
        Self::Accessible,
        Self::Companion,
        Self::WomenOnly,
        Self::BerthLower,
        Self::BerthMiddle,
        Self::BerthUpper,
        Self::Quiet,
        Self::Power,
        Self::ExtraLegroom,
        Self::Family,
        Self::LimitedView,
        Self::Forward,
        Self::Backward,
    ];

    /// The names used in layout files, in the order of [`Attribute::ALL`].
    pub const NAMES: [&'static str; 16] = [
        "window",
        "aisle",
        "table",
        "accessible",
        "companion",
        "women_only",
        "berth_lower",
        "berth_middle",
        "berth_upper",
        "quiet",
        "power",
        "extra_legroom",
        "family",
        "limited_view",
        "forward",
        "backward",
    ];

    /// The name used in layout files.
    #[must_use]
    pub fn name(self) -> &'static str {
        Self::NAMES[self as usize]
    }

    /// Parses one of [`Attribute::NAMES`].
    #[must_use]
    pub fn from_name(name: &str) -> Option<Self> {
        Self::NAMES.iter().position(|known| *known == name).map(|index| Self::ALL[index])
    }
}

/// A set of [`Attribute`]s.
#[derive(Clone, Copy, Debug, Default, Eq)]
pub struct Attributes {
    bits: u32,
    /// Storage for [`super::Seat::rank`], since a new field in `Seat` would break struct literals.
    /// It is not a member of the set.
    pub(super) rank: u16,
    /// Storage for [`super::Seat::unit`], likewise.
    pub(super) unit: u32,
}

impl PartialEq for Attributes {
    fn eq(&self, other: &Self) -> bool {
        self.bits == other.bits
    }
}

impl Hash for Attributes {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.bits.hash(state);
    }
}

impl Attributes {
    /// The empty set.
    pub const NONE: Self = Self { bits: 0, rank: 0, unit: 0 };

    /// Creates a set from a bitmask. Returns `None` if an unknown bit is set.
    #[must_use]
    pub fn from_bits(bits: u32) -> Option<Self> {
        (bits >> Attribute::ALL.len() == 0).then_some(Self { bits, rank: 0, unit: 0 })
    }

    /// The bits: bit `n` is the attribute with the discriminant `n`.
    #[must_use]
    pub fn bits(self) -> u32 {
        self.bits
    }

    /// Whether no attribute is in the set.
    #[must_use]
    pub fn is_empty(self) -> bool {
        self.bits == 0
    }

    /// Whether `attribute` is in the set.
    #[must_use]
    pub fn contains(self, attribute: Attribute) -> bool {
        self.bits & (1 << attribute as u32) != 0
    }

    /// Adds one attribute.
    pub fn insert(&mut self, attribute: Attribute) {
        self.bits |= 1 << attribute as u32;
    }

    /// The attributes in either set.
    #[must_use]
    pub fn union(self, other: Self) -> Self {
        Self { bits: self.bits | other.bits, ..self }
    }

    /// The attributes in both sets.
    #[must_use]
    pub fn intersection(self, other: Self) -> Self {
        Self { bits: self.bits & other.bits, ..self }
    }

    /// The attributes in this set but not in `other`.
    #[must_use]
    pub fn difference(self, other: Self) -> Self {
        Self { bits: self.bits & !other.bits, ..self }
    }

    /// Iterates in bit order.
    pub fn iter(self) -> impl Iterator<Item = Attribute> {
        Attribute::ALL.into_iter().filter(move |attribute| self.contains(*attribute))
    }
}

impl FromIterator<Attribute> for Attributes {
    fn from_iter<I: IntoIterator<Item = Attribute>>(attributes: I) -> Self {
        let mut set = Self::NONE;
        attributes.into_iter().for_each(|attribute| set.insert(attribute));
        set
    }
}

/// Formats the set as comma-separated names.
impl fmt::Display for Attributes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let words: Vec<&str> = self.iter().map(Attribute::name).collect();
        f.write_str(&words.join(", "))
    }
}
