//! Converts the messages of the `Management` service.

use actors::seat_map::{
    Attributes, Cancellation, Channel, ClassChanges, ClassUpdate, Manage, Receipt, ReplyStatus,
    RuleScope, RuleSet, Transfer, TripGuard, Update,
};
use proto::pb::{self, Problem};

use super::bundle::within;
use super::request::{fence, invalid_option, named_command};
use super::text::check_text;
use super::{Origin, Routed, buyer_id, hold_id, holds, layout, legs, patches, revision, trip_id};

pub(super) fn route(trip: &str, id: &[u8], manage: Manage) -> Result<Routed, Problem> {
    route_named(trip, id, manage, 0)
}

fn route_named(trip: &str, id: &[u8], manage: Manage, if_names: u64) -> Result<Routed, Problem> {
    Ok(Routed { trip: trip_id(trip)?, command: named_command(id, manage.into(), if_names)? })
}

pub(crate) fn update_trip(r: pb::UpdateTripRequest) -> Result<Routed, Problem> {
    let mut update = update(r.update)?;
    update.force = r.force;
    update.displace = r.displace;
    update.if_version = (r.if_version > 0).then_some(r.if_version);
    update.if_plan = (r.if_plan > 0).then_some(r.if_plan);
    route_named(&r.trip_id, &r.command_id, Manage::Update(Box::new(update)), r.if_names)
}

pub(crate) fn cancel_trip(r: pb::CancelTripRequest) -> Result<Routed, Problem> {
    cancellation(r, false)
}

pub(crate) fn displace_trip(r: pb::CancelTripRequest) -> Result<Routed, Problem> {
    cancellation(r, true)
}

fn cancellation(r: pb::CancelTripRequest, displace: bool) -> Result<Routed, Problem> {
    if r.ran && r.not_departed {
        return Err(Problem::invalid("ran", "cannot be combined with not_departed"));
    }
    let mut guard = TripGuard::default();
    guard.version = (r.if_version > 0).then_some(r.if_version);
    guard.incarnation = (r.if_incarnation > 0).then_some(r.if_incarnation);
    let is_guarded = guard != TripGuard::default();
    // The other forms need no newer cluster version.
    let cancel = if r.ran || displace {
        let mut cancellation = Cancellation::default();
        cancellation.guard = guard;
        cancellation.ran = (r.ran || r.not_departed).then_some(r.ran);
        cancellation.displace = displace;
        Manage::CancelTripWith(cancellation)
    } else if r.not_departed {
        Manage::CancelNotDeparted(guard)
    } else if is_guarded {
        Manage::CancelTripIf(guard)
    } else {
        Manage::CancelTrip
    };
    route(&r.trip_id, &r.command_id, cancel)
}

pub(crate) fn delete_trip(r: pb::DeleteTripRequest) -> Result<Routed, Problem> {
    route(&r.trip_id, &r.command_id, Manage::Delete { archive: r.archive, force: r.force })
}

pub(crate) fn set_channel(r: pb::SetChannelRequest) -> Result<Routed, Problem> {
    let wire = r.channel.ok_or_else(|| Problem::invalid("channel", "a channel is required"))?;
    let mut channel = Channel::default();
    channel.name = wire.name;
    channel.seats = wire.seats;
    channel.zone = wire.zone;
    channel.quota = wire.quota;
    channel.release_at_ms = wire.release_at_ms;
    route_named(&r.trip_id, &r.command_id, Manage::SetChannel(channel), r.if_names)
}

pub(crate) fn set_class(r: pb::SetClassRequest) -> Result<Routed, Problem> {
    let trip = r.trip_id.clone();
    let id = r.command_id.clone();
    let if_names = r.if_names;
    route_named(&trip, &id, Manage::SetClass(class_update(r)?), if_names)
}

pub(crate) fn set_classes(r: pb::SetClassesRequest) -> Result<Routed, Problem> {
    let mut all = ClassChanges::default();
    let given = r.changes.iter().map(|change| change.if_names);
    let if_names = [r.if_names].into_iter().chain(given).find(|id| *id != 0).unwrap_or(0);
    for (index, change) in r.changes.into_iter().enumerate() {
        let update = match change.trip_id.is_empty() || change.trip_id == r.trip_id {
            true if change.remove && change.legs.is_some() => {
                Err(Problem::invalid("legs", "a class can be removed only from all legs"))
            }
            true if change.if_names != 0 && change.if_names != if_names => {
                Err(Problem::invalid("if_names", "all changes must have the same value, or 0"))
            }
            true => class_update(change),
            false => Err(Problem::invalid("trip_id", "all changes must be for the same trip")),
        };
        all.changes.push(update.map_err(|problem| within(&format!("changes[{index}]"), problem))?);
    }
    all.replace = r.replace;
    all.validate().map_err(invalid_option)?;
    route_named(&r.trip_id, &r.command_id, Manage::SetClasses(all), if_names)
}

fn class_update(r: pb::SetClassRequest) -> Result<ClassUpdate, Problem> {
    legs(r.legs)?;
    let mut update = ClassUpdate::default();
    let legs = r.legs.unwrap_or_default();
    update.name = r.name;
    update.zone = r.zone;
    update.remove = r.remove;
    update.limit = r.limit;
    update.unlimited = r.unlimited;
    update.from_stop = legs.from;
    update.to_stop = legs.to;
    update.rank = r.rank;
    update.nested = r.nested;
    update.closed = r.closed;
    update.opens_at_ms = r.opens_at_ms;
    update.closes_at_ms = r.closes_at_ms;
    update.validate().map_err(invalid_option)?;
    Ok(update)
}

pub(crate) fn transfer(r: pb::TransferRequest) -> Result<Routed, Problem> {
    if r.buyer_id.is_empty() {
        return Err(Problem::invalid("buyer_id", "the new buyer is required"));
    }
    let mut transfer = Transfer::new(hold_id(&r.hold_id)?, buyer_id(&r.buyer_id)?);
    transfer.fence = fence(r.fence);
    transfer.entitlements = Attributes::from_bits(r.entitlements);
    let Routed { trip, command } = route(&r.trip_id, &r.command_id, Manage::Transfer(transfer))?;
    Ok(Routed { trip, command: revision::require(command, r.if_revision)? })
}

pub(super) fn update(wire: Option<pb::TripUpdate>) -> Result<Update, Problem> {
    let wire = wire.ok_or_else(|| Problem::invalid("update", "an update is required"))?;
    let mut update = Update::default();
    if let Some((rules, scope)) = rules_of(&wire)? {
        update.rules = Some(layout::rules(rules)?);
        update.rule_scope = scope;
    }
    update.title = wire.title.map(layout::title).transpose()?;
    update.stop_details = layout::stop_details(&wire.stops)?;
    update.stops = (!wire.stops.is_empty()).then(|| layout::stops(wire.stops)).transpose()?;
    update.rename_stops = wire.rename_stops;
    update.keep_seats = wire.keep_seats;
    update.capacities =
        wire.capacities.into_iter().map(|new| (new.zone.into(), new.capacity)).collect();
    if let Some(wire) = wire.layout {
        let (layout, file) = layout::layout(wire)?;
        update.layout = Some(layout);
        update.layout_file = file;
    }
    update.source = wire.source;
    update.source_key = wire.source_key;
    update.departed_stops = wire.departed_stops;
    update.keep_past_departures = wire.keep_past_departures;
    update.shorten_rides = wire.shorten_rides;
    update.stop_patches = patches::stop_patches(wire.stop_patches)?;
    update.block = wire.block.map(patches::block).transpose()?;
    update.unblock = patches::unblock(&wire.unblock)?;
    update.other_zones = patches::other_zones(wire.other_zones)?;
    update.suspend = patches::suspensions(wire.suspend, "suspend")?;
    update.resume = wire.resume;
    for pb::ZoneMapping { old_zone, new_zone } in wire.zone_mapping {
        [&old_zone, &new_zone]
            .iter()
            .try_for_each(|name| check_text(name, || "zone_mapping".into()))?;
        if update.zone_mapping.insert(old_zone, new_zone).is_some() {
            return Err(Problem::invalid("zone_mapping", "an old zone is listed twice"));
        }
    }
    Ok(update)
}

/// The rules of an update, and which of them apply.
fn rules_of(wire: &pb::TripUpdate) -> Result<Option<(pb::SaleRules, RuleScope)>, Problem> {
    if wire.rule_fields.is_empty() {
        let Some(rules) = wire.given_rules() else { return Ok(None) };
        // The caller has read the trip's rules, so it means those that it has switched off.
        if rules.is_complete() {
            return Ok(Some((rules, RuleScope::All)));
        }
        let given = RuleSet::of(rules.set_fields()).expect("these are names of rules");
        return Ok(Some((rules, RuleScope::Given(given))));
    }
    let named = RuleSet::of(wire.rule_fields.iter().map(String::as_str)).map_err(|name| {
        let name = String::from_iter(name.chars().take(64));
        Problem::invalid("rule_fields", format!("SaleRules has no field {name:?}"))
    })?;
    // This form needs no newer cluster version.
    let scope = if named == RuleSet::ALL { RuleScope::All } else { RuleScope::Named(named) };
    Ok(Some((wire.named_rules(), scope)))
}

pub(crate) fn receipt(done: Receipt, origin: Origin, status: &ReplyStatus) -> pb::Receipt {
    let Receipt { version, moved, ended, shortened, rides_over, displaced, seated, .. } = done;
    pb::Receipt {
        position: Some(origin.wire()),
        replayed: status.replayed,
        version,
        moved,
        ended,
        shortened,
        rides_over,
        displaced,
        seated,
        block_id: done.block().map(Into::into),
    }
}

pub(crate) fn transferred(
    done: Receipt,
    origin: Origin,
    status: &ReplyStatus,
) -> pb::TransferResponse {
    pb::TransferResponse {
        receipt: Some(receipt(done, origin, status)),
        fence: origin.position.packed(),
        state: holds::state(status.state).into(),
        superseded: status.superseded,
        places: holds::places(status),
    }
}
