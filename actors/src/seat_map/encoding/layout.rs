//! Encoding of a layout.

use bytes::Bytes;
use proto::ids::SeatNo;

use super::error::DecodeError;
use super::wire::{Reader, invalid};
use crate::seat_map::model::limits::{
    MAX_GEOMETRY_BYTES, MAX_PLACES, MAX_ROWS, MAX_SEAT_NAME_BYTES, MAX_SEATS, MAX_ZONE_NAME_BYTES,
    MAX_ZONES,
};
use crate::seat_map::model::{
    Attributes, Geometry, Layout, LayoutFault, LayoutSpec, SeatSpec, ZoneKind, ZoneSpec,
};

/// Reads a layout and checks it.
pub(crate) fn get(reader: &mut Reader<'_>) -> Result<Layout, DecodeError> {
    let geometry = get_geometry(reader)?;
    let units = get_units(reader)?;
    let ranks = get_ranks(reader)?;
    let zones = (0..reader.count(MAX_ZONES, "number of zones")?).map(|_| get_zone(reader));
    let zones = zones.collect::<Result<_, _>>()?;
    let seats = (0..reader.count(MAX_SEATS, "number of seats")?).map(|_| get_seat(reader));
    let seats: Vec<_> = seats.collect::<Result<_, _>>()?;
    if !ranks.is_empty() && ranks.len() != seats.len() {
        return invalid("number of ranks");
    }
    if !units.is_empty() && units.len() != seats.len() {
        return invalid("number of units");
    }
    let rows = (0..reader.count(MAX_ROWS, "number of rows")?).map(|_| get_row(reader));
    let rows = rows.collect::<Result<_, _>>()?;
    let layout = Layout::ranked(LayoutSpec { zones, seats, rows }, ranks)
        .map_err(|fault| DecodeError::Invalid { what: name_of(&fault) })?;
    let layout =
        if units.is_empty() { layout } else { layout.with_units(units).or(invalid("unit"))? };
    Ok(layout.with_geometry(geometry))
}

fn get_geometry(reader: &mut Reader<'_>) -> Result<Option<Geometry>, DecodeError> {
    if !reader.rest().starts_with(Layout::GEOMETRY_MARK) {
        return Ok(None);
    }
    reader.take(Layout::GEOMETRY_MARK.len())?;
    let size = reader.count(MAX_GEOMETRY_BYTES, "size of the geometry")?;
    Geometry::new(Bytes::copy_from_slice(reader.take(size)?)).map(Some).or(invalid("geometry"))
}

fn get_units(reader: &mut Reader<'_>) -> Result<Vec<u32>, DecodeError> {
    if !reader.rest().starts_with(Layout::UNITS_MARK) {
        return Ok(Vec::new());
    }
    reader.take(Layout::UNITS_MARK.len())?;
    let units = (0..reader.count(MAX_SEATS, "number of units")?).map(|_| reader.small("unit"));
    let units: Vec<u32> = units.collect::<Result<_, _>>()?;
    if units.iter().all(|&unit| unit == 0) { invalid("unit") } else { Ok(units) }
}

fn get_ranks(reader: &mut Reader<'_>) -> Result<Vec<u16>, DecodeError> {
    if !reader.rest().starts_with(Layout::RANKS_MARK) {
        return Ok(Vec::new());
    }
    reader.take(Layout::RANKS_MARK.len())?;
    let ranks = (0..reader.count(MAX_SEATS, "number of ranks")?).map(|_| reader.small("rank"));
    let ranks: Vec<u16> = ranks.collect::<Result<_, _>>()?;
    if ranks.iter().all(|&rank| rank == 0) { invalid("rank") } else { Ok(ranks) }
}

fn get_zone(reader: &mut Reader<'_>) -> Result<ZoneSpec, DecodeError> {
    let name = reader.text(MAX_ZONE_NAME_BYTES, "zone name")?.into();
    let kind = match reader.byte()? {
        ZoneKind::NUMBERED_TAG => ZoneKind::Numbered,
        ZoneKind::GENERAL_ADMISSION_TAG => {
            ZoneKind::GeneralAdmission { capacity: reader.small("capacity")? }
        }
        _ => return invalid("zone kind"),
    };
    Ok(ZoneSpec { name, kind })
}

fn get_seat(reader: &mut Reader<'_>) -> Result<SeatSpec, DecodeError> {
    Ok(SeatSpec {
        name: reader.text(MAX_SEAT_NAME_BYTES, "seat name")?.into(),
        zone: reader.zone()?,
        deck: reader.byte()?,
        attributes: Attributes::from_bits(reader.small("attributes")?),
    })
}

fn get_row(reader: &mut Reader<'_>) -> Result<Vec<Option<SeatNo>>, DecodeError> {
    let count = reader.count(MAX_PLACES, "number of places")?;
    let place = |place: u64| match place.checked_sub(1) {
        None => Ok(None),
        Some(seat) => match u32::try_from(seat) {
            Ok(seat) => Ok(Some(SeatNo::new(seat))),
            Err(_) => invalid("place"),
        },
    };
    (0..count).map(|_| reader.number().and_then(place)).collect()
}

fn name_of(fault: &LayoutFault) -> &'static str {
    match fault {
        LayoutFault::TooMany { what, .. } => what,
        LayoutFault::NothingToSell => "layout",
        LayoutFault::BadZone { .. } => "zone",
        LayoutFault::BadSeat { .. } | LayoutFault::DuplicateNames { .. } => "seat",
        LayoutFault::BadRow { .. } => "row",
    }
}
