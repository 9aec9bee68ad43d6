//! Inherited layout settings.

use std::collections::BTreeMap;
use std::rc::Rc;

use super::attribute::{Attribute, Attributes};
use super::builder::Builder;
use super::cursor::{Cursor, ParseError};
use super::error::Problem;
use super::geometry_keys;
use super::pattern::SeatName;
use super::placement::Spacing;

/// Defaults passed down from layout to deck to row to seat.
#[derive(Clone, Default)]
pub(super) struct Scope {
    pub(super) zone: Option<u16>,
    pub(super) attributes: Attributes,
    /// Attributes by the label of the place in a pattern, one map per level, outermost first.
    pub(super) columns: Vec<Rc<BTreeMap<String, Attributes>>>,
    pub(super) seat_name: SeatName,
    /// Which of [`Attribute::Window`] and [`Attribute::Aisle`] to infer from seat positions.
    pub(super) derive: Attributes,
    /// The sequence number of each deck's first seat. Defaults to 1.
    pub(super) first_number: Option<u32>,
    pub(super) spacing: Spacing,
}

impl Scope {
    /// The attributes of the place with this label in a pattern.
    pub(super) fn attributes_of(&self, label: &str) -> Attributes {
        let column = self.columns.iter().rev().find_map(|columns| columns.get(label));
        self.attributes.union(column.copied().unwrap_or_default())
    }

    /// Applies the settings of `object`. Attributes are merged and other settings are overridden.
    pub(super) fn narrowed(
        &self,
        object: &Cursor<'_>,
        builder: &Builder,
    ) -> Result<Self, ParseError> {
        let mut scope = self.clone();
        if let Some(zone) = object.get("zone") {
            scope.zone = Some(builder.numbered(zone.text()?, &zone.place())?);
        }
        if let Some(attributes) = object.get("attributes") {
            scope.attributes = scope.attributes.union(attributes.attributes()?);
        }
        if let Some(columns) = object.get("columns") {
            let mut own = BTreeMap::new();
            for (label, attributes) in columns.members()? {
                own.insert(label.to_owned(), attributes.attributes()?);
            }
            scope.columns.push(Rc::new(own));
        }
        if let Some(rank) = object.get("rank") {
            scope.attributes.rank = rank.rank()?;
        }
        if let Some(derive) = object.get("derive") {
            scope.derive = derive.attributes()?;
            let possible = [Attribute::Window, Attribute::Aisle].into_iter().collect();
            if !scope.derive.difference(possible).is_empty() {
                let found = format!("[{}]", scope.derive);
                let allowed = "a list of \"window\" and \"aisle\"";
                return Err(derive.error(Problem::WrongType { found, allowed }));
            }
        }
        if let Some(seat_name) = object.get("seat_name") {
            let template = seat_name.label()?;
            scope.seat_name = SeatName::parse(&template).map_err(|why| {
                let found = template.clone();
                seat_name.error(Problem::BadName { what: "seat_name", found, why })
            })?;
        }
        if let Some(first) = object.get("first_number") {
            scope.first_number = Some(first.integer("first_number", 0, 1_000_000)? as u32);
        }
        scope.spacing = geometry_keys::spacing(object, scope.spacing)?;
        Ok(scope)
    }
}
