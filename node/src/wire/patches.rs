//! Converts the parts of an update that change one stop, one block, the suspensions or the zones
//! of displaced bookings.

use actors::ids::HoldId;
use actors::seat_map::{NewBlock, Note, OtherZone, StopPatch, Suspension};
use bytes::Bytes;
use proto::pb::{self, Problem};

use super::bundle::within;
use super::legs;
use super::problem::invalid_id;
use super::request::shorten;
use super::text::check_text;

pub(super) fn stop_patches(wire: Vec<pb::StopPatch>) -> Result<Vec<StopPatch>, Problem> {
    let convert = |(index, patch)| {
        stop_patch(patch).map_err(|problem| within(&format!("stop_patches[{index}]"), problem))
    };
    wire.into_iter().enumerate().map(convert).collect()
}

fn stop_patch(wire: pb::StopPatch) -> Result<StopPatch, Problem> {
    if wire.stop.is_empty() && wire.index.is_none() {
        return Err(Problem::invalid("stop", "a stop or an index is required"));
    }
    check_text(&wire.stop, || "stop".into())?;
    check_text(wire.platform(), || "platform".into())?;
    let mut patch = StopPatch::default();
    patch.stop = wire.stop;
    patch.index = wire.index;
    patch.arrival_ms = wire.arrival_ms;
    patch.departure_ms = wire.departure_ms;
    patch.expected_arrival_ms = wire.expected_arrival_ms;
    patch.expected_departure_ms = wire.expected_departure_ms;
    patch.platform = wire.platform;
    patch.boarding = wire.no_boarding.map(|is_closed| !is_closed);
    patch.alighting = wire.no_alighting.map(|is_closed| !is_closed);
    Ok(patch)
}

pub(super) fn block(wire: pb::NewBlock) -> Result<NewBlock, Problem> {
    check_text(&wire.reason, || "block.reason".into())?;
    check_text(&wire.zone, || "block.zone".into())?;
    legs(wire.legs).map_err(|problem| within("block", problem))?;
    let mut block = NewBlock::default();
    block.seats = wire.seats.into_iter().map(|name| shorten(name).into()).collect();
    block.zone = wire.zone;
    block.quantity = wire.quantity;
    let legs = wire.legs.unwrap_or_default();
    block.from = legs.from;
    block.to = legs.to;
    block.note = Note::new(&wire.reason).as_str().to_owned();
    Ok(block)
}

pub(super) fn unblock(ids: &[Bytes]) -> Result<Vec<HoldId>, Problem> {
    let convert = |(index, id): (usize, &Bytes)| {
        HoldId::from_slice(id)
            .map_err(|error| Problem { field: format!("unblock[{index}]"), ..invalid_id(&error) })
    };
    ids.iter().enumerate().map(convert).collect()
}

pub(super) fn other_zones(wire: Vec<pb::ZoneMapping>) -> Result<Vec<OtherZone>, Problem> {
    let convert = |(index, pb::ZoneMapping { old_zone, new_zone })| {
        check_text(&old_zone, || format!("other_zones[{index}].old_zone"))?;
        let field = || format!("other_zones[{index}].new_zone");
        check_text(&new_zone, field)?;
        if new_zone.is_empty() {
            return Err(Problem::invalid(field(), "the zone that may be used is required"));
        }
        let mut zone = OtherZone::default();
        zone.sold = old_zone;
        zone.allowed = new_zone;
        Ok(zone)
    };
    wire.into_iter().enumerate().map(convert).collect()
}

/// Sorts the suspensions by owner, and their stops by index. `list` is the name of their field.
pub(super) fn suspensions(
    wire: Vec<pb::Suspension>,
    list: &str,
) -> Result<Vec<Suspension>, Problem> {
    let mut all = Vec::new();
    for (index, pb::Suspension { owner, reason, mut stops }) in wire.into_iter().enumerate() {
        for (name, text) in [("owner", &owner), ("reason", &reason)] {
            let field = || format!("{list}[{index}].{name}");
            check_text(text, field)?;
            if text.is_empty() {
                return Err(Problem::invalid(field(), format!("the {name} is required")));
            }
        }
        stops.sort_unstable();
        stops.dedup();
        all.push(Suspension { owner, reason, stops });
    }
    all.sort_by(|a, b| a.owner.cmp(&b.owner));
    Ok(all)
}
