//! Size checks that ensure a command can be decoded from the log.
//!
//! Decoding enforces limits, and an undecodable entry stops every replica. Commands that were not
//! canonicalized by their trip are therefore checked here before they are proposed.

use proto::ids::CommandId;

use crate::seat_map::model::limits::{
    MAX_BATCH, MAX_CHANNEL_NAME_BYTES, MAX_CHANNELS, MAX_CLASSES, MAX_LEGS, MAX_NOTE_BYTES,
    MAX_OTHER_ZONES, MAX_RECORDS, MAX_RESTORE_BATCH, MAX_SEAT_NAME_BYTES, MAX_SEATS_PER_COMMAND,
    MAX_SOURCE_KEY_BYTES, MAX_STOP_NAME_BYTES, MAX_ZONE_NAME_BYTES, MAX_ZONES,
};
use crate::seat_map::model::{
    BatchFault, BodyRef, Cause, Channel, Claim, Command, CommandRef, Exchange, InvalidOption,
    MAX_OWNER_BYTES, MAX_REASON_BYTES, MAX_SUSPENSIONS, Manage, NewBlock, OpRef, Opening,
    OtherZone, Part, PatchFault, PatchFaultKind, Rearrangement, Refusal, RestoreAction,
    RestoreStep, SeatRef, SeatsRef, Stock, StopDetails, Suspension, TripDetails, Update, ZoneRef,
    check_stops, check_title, stored_wording,
};

impl Command {
    /// Checks that the command is within the log decoder's limits. No trip would accept one that
    /// exceeds them.
    ///
    /// # Errors
    /// The refusal that a trip would return for the oversized name, seat list or batch.
    pub fn check_readable(&self) -> Result<(), Refusal> {
        self.borrowed().check_readable()
    }
}

impl CommandRef<'_> {
    #[inline]
    pub(crate) fn check_readable(&self) -> Result<(), Refusal> {
        check_body(self.id, &self.body)
    }
}

fn check_body(id: CommandId, body: &BodyRef<'_>) -> Result<(), Refusal> {
    match &body.op {
        OpRef::Open(open) => Opening::plain(open).check(),
        OpRef::Hold(hold) => check_seats(&hold.seats),
        OpRef::HoldBest(best) => best.zone.as_ref().map_or(Ok(()), check_zone),
        OpRef::HoldQuantity(hold) => check_zone(&hold.zone),
        OpRef::Cancel(cancel) => check_part(&cancel.part),
        OpRef::Unblock(unblock) => check_part(&unblock.part),
        OpRef::Swap(swap) => {
            check_seats(&swap.give.borrowed()).and_then(|()| check_seats(&swap.take.borrowed()))
        }
        OpRef::Block(block) => match &block.stock {
            Stock::Seats(seats) => check_seats(&seats.borrowed()),
            Stock::Quantity { zone, .. } => check_zone(zone),
        },
        OpRef::Manage(manage) => manage.check_readable(),
        OpRef::Batch(commands) => check_batch(id, commands),
        OpRef::Extend(_)
        | OpRef::BeginPayment(_)
        | OpRef::Confirm(_)
        | OpRef::Release(_)
        | OpRef::Freeze
        | OpRef::Thaw
        | OpRef::CloseSales
        | OpRef::Expire
        | OpRef::Forget { .. }
        | OpRef::ExpireNow(_) => Ok(()),
    }
}

impl Manage {
    /// Checks that it is within the log decoder's limits.
    fn check_readable(&self) -> Result<(), Refusal> {
        match self {
            Self::Open(..) | Self::OpenDetailed(..) | Self::OpenFromFile(..) => {
                self.opening().map_or(Ok(()), Opening::check)
            }
            Self::Restore(step) => step.check(),
            Self::Update(update) => check_update(update),
            Self::SetChannel(channel) => check_channel(channel),
            Self::JoinWaitlist(join) => {
                join.options
                    .borrowed()
                    .validate()
                    .and(join.conditions.validate_entry())
                    .map_err(stored_wording::invalid_option)?;
                join.request.zone.as_ref().map_or(Ok(()), check_zone)
            }
            Self::SetClasses(changes) => changes.validate().map_err(stored_wording::invalid_option),
            Self::SetClass(update) => update.validate().map_err(stored_wording::invalid_option),
            Self::Load(load) => load.validate().map_err(stored_wording::invalid_option),
            Self::Bundle(step) if step.action.is_valid() => Ok(()),
            Self::Bundle(_) => Err(stored_wording::malformed_bundle_step()),
            Self::CancelTrip
            | Self::CancelTripIf(_)
            | Self::CancelNotDeparted(_)
            | Self::CancelTripWith(_)
            | Self::Delete { .. }
            | Self::ArchiveIfDue
            | Self::PauseSales(_)
            | Self::Transfer(_)
            | Self::LeaveWaitlist(_) => Ok(()),
        }
    }
}

impl Opening<'_> {
    pub(crate) fn check(self) -> Result<(), Refusal> {
        self.open.check().and(self.policy.check())?;
        self.details.map_or(Ok(()), |details| details.check(self.open.stops.len()))
    }
}

impl TripDetails {
    pub(crate) fn check(&self, stop_count: usize) -> Result<(), Refusal> {
        check_details(&self.stops, stop_count, &self.source_key)?;
        check_suspensions(&self.suspensions, stop_count)
    }
}

impl RestoreStep {
    /// Checks what the decoders of the log and of snapshots require, apart from the trip's state.
    pub(crate) fn check(&self) -> Result<(), Refusal> {
        self.source().map_or(Ok(()), |source| source.opening().check())?;
        let is_valid = match &self.action {
            RestoreAction::Rearrange(Rearrangement { channels, classes, moves, ends, .. }) => {
                channels.iter().try_for_each(check_channel)?;
                channels.len() <= MAX_CHANNELS
                    && classes.len() <= MAX_CLASSES
                    && moves.len().max(ends.len()) <= MAX_RECORDS
            }
            RestoreAction::Return(claims) => {
                claims.len() <= MAX_RESTORE_BATCH && claims.iter().all(Claim::is_valid)
            }
            RestoreAction::Rejoin(entries) => entries.len() <= MAX_RESTORE_BATCH,
            _ => true,
        };
        if is_valid { Ok(()) } else { Err(Cause::RestoreMalformed(()).into()) }
    }
}

impl Claim {
    fn is_valid(&self) -> bool {
        let has_only_links = |exchange: &Exchange| {
            !exchange.is_in_progress() && exchange.ends.is_empty() && exchange.pinned_by.is_empty()
        };
        self.options.validate().is_ok()
            && self.options.bundle.as_ref().is_none_or(|mark| mark.intents.is_empty())
            && self.options.exchange.as_deref().is_none_or(has_only_links)
    }
}

fn check_details(
    stops: &[StopDetails],
    stop_count: usize,
    source_key: &str,
) -> Result<(), Refusal> {
    let is_too_long = |stop: &StopDetails| {
        stop.id.len().max(stop.station.len()).max(stop.platform.len()) > MAX_STOP_NAME_BYTES
    };
    if stops.len() > stop_count {
        Err(stored_wording::too_many_stop_details(stops.len(), stop_count))
    } else if let Some(stop) = stops.iter().position(is_too_long) {
        Err(stored_wording::stop_details_too_long(stop))
    } else if source_key.len() > MAX_SOURCE_KEY_BYTES {
        Err(stored_wording::source_key_too_long())
    } else {
        Ok(())
    }
}

fn check_update(update: &Update) -> Result<(), Refusal> {
    update.title.as_deref().map_or(Ok(()), check_title)?;
    update.stops.as_deref().map_or(Ok(()), check_stops)?;
    check_update_details(update)
}

/// Checks the fields that need cluster version 4 or later.
pub(crate) fn check_update_details(update: &Update) -> Result<(), Refusal> {
    let Update { stops, stop_details, source_key, zone_mapping, layout, .. } = update;
    let stop_count = stops.as_ref().map_or(0, |stops| stops.len());
    check_details(stop_details, stop_count, source_key.as_deref().unwrap_or_default())?;
    if zone_mapping.len() > layout.as_ref().map_or(0, |_| MAX_ZONES) {
        return Err(stored_wording::zone_mapping_too_large());
    }
    zone_mapping.keys().chain(zone_mapping.values()).try_for_each(|it| check_zone_name(it))?;
    check_patches(update)?;
    update.block.as_ref().map_or(Ok(()), check_new_block)?;
    check_length("unblock", update.unblock.len(), MAX_RECORDS, "ids")?;
    check_suspensions(&update.suspend, MAX_LEGS + 1)?;
    check_length("resume", update.resume.len(), MAX_SUSPENSIONS, "owners")?;
    for owner in &update.resume {
        check_length("resume", owner.len(), MAX_OWNER_BYTES, "bytes for an owner")?;
    }
    check_other_zones(&update.other_zones)
}

/// For a trip with this many stops.
pub(crate) fn check_suspensions(all: &[Suspension], stop_count: usize) -> Result<(), Refusal> {
    let invalid = |field, reason| stored_wording::invalid_option(InvalidOption { field, reason });
    check_length("suspensions", all.len(), MAX_SUSPENSIONS, "owners")?;
    if !all.is_sorted_by(|a, b| a.owner < b.owner) {
        return Err(invalid("suspensions", "must have each owner once".into()));
    }
    for Suspension { owner, reason, stops } in all {
        check_length("suspension.owner", owner.len(), MAX_OWNER_BYTES, "bytes")?;
        check_length("suspension.reason", reason.len(), MAX_REASON_BYTES, "bytes")?;
        let are_distinct = stops.is_sorted_by(|a, b| a < b);
        let all_exist = stops.last().is_none_or(|&last| (last as usize) < stop_count);
        if !are_distinct || !all_exist {
            return Err(invalid("suspension.stops", "must be stops of the trip".into()));
        }
    }
    Ok(())
}

fn check_patches(update: &Update) -> Result<(), Refusal> {
    for (place, patch) in update.stop_patches.iter().enumerate() {
        if update.stops.is_some() {
            return Err(invalid_patch(place, PatchFaultKind::WithStops));
        }
        // No trip has a stop for each of so many patches.
        if place > MAX_LEGS {
            return Err(invalid_patch(place, PatchFaultKind::Repeated));
        }
        if patch.stop.len() > MAX_STOP_NAME_BYTES {
            return Err(invalid_patch(place, PatchFaultKind::UnknownStop));
        }
        let platform_bytes = patch.platform.as_ref().map_or(0, String::len);
        check_length("stop_patches.platform", platform_bytes, MAX_STOP_NAME_BYTES, "bytes")?;
    }
    Ok(())
}

fn check_new_block(block: &NewBlock) -> Result<(), Refusal> {
    check_count_of_seats(block.seats.len())?;
    if let Some(name) = block.seats.iter().find(|name| name.len() > MAX_SEAT_NAME_BYTES) {
        return Err(unknown_seat(name));
    }
    check_zone_name(&block.zone)?;
    check_length("block.reason", block.note.len(), MAX_NOTE_BYTES, "bytes")
}

fn check_other_zones(zones: &[OtherZone]) -> Result<(), Refusal> {
    if zones.len() > MAX_OTHER_ZONES {
        return Err(Cause::TooManyOtherZones(()).into());
    }
    zones.iter().flat_map(|zone| [&zone.sold, &zone.allowed]).try_for_each(|it| check_zone_name(it))
}

fn check_length(field: &'static str, length: usize, max: usize, unit: &str) -> Result<(), Refusal> {
    if length <= max {
        return Ok(());
    }
    let reason = format!("must have at most {max} {unit}");
    Err(stored_wording::invalid_option(InvalidOption { field, reason }))
}

/// The refusal of the patch at this place of an update.
pub(crate) fn invalid_patch(place: usize, kind: PatchFaultKind) -> Refusal {
    Cause::InvalidPatch(PatchFault { place: place as u32, kind: kind.into() }).into()
}

pub(crate) fn check_channel(channel: &Channel) -> Result<(), Refusal> {
    let Channel { name, seats, zone, quota, release_at_ms: _ } = channel;
    if !(1..=MAX_CHANNEL_NAME_BYTES).contains(&name.len()) || name.contains(char::is_control) {
        Err(stored_wording::invalid_channel_name())
    } else if zone.is_empty() != (*quota == 0) || !seats.is_empty() && *quota > 0 {
        Err(stored_wording::invalid_channel_stock())
    } else if seats.len() > MAX_SEATS_PER_COMMAND {
        Err(stored_wording::too_many_channel_seats())
    } else {
        Ok(())
    }
}

fn check_batch(id: CommandId, commands: &[CommandRef<'_>]) -> Result<(), Refusal> {
    check_batch_shape(id, commands)?;
    for (place, command) in (0..).zip(commands) {
        let in_batch = |refusal| Refusal::InBatch { place, refusal: Box::new(refusal) };
        command.check_readable().map_err(in_batch)?;
    }
    Ok(())
}

fn check_part(part: &Part) -> Result<(), Refusal> {
    match part {
        Part::Seats(seats) => check_seats(&seats.borrowed()),
        Part::All | Part::Quantity(_) => Ok(()),
    }
}

fn check_seats(seats: &SeatsRef<'_>) -> Result<(), Refusal> {
    check_seat_count(seats)?;
    let SeatsRef::Names(names) = seats else { return Ok(()) };
    match names.iter().find(|name| name.len() > MAX_SEAT_NAME_BYTES) {
        Some(name) => Err(unknown_seat(name)),
        None => Ok(()),
    }
}

fn check_zone(zone: &ZoneRef) -> Result<(), Refusal> {
    match zone {
        ZoneRef::Name(name) => check_zone_name(name),
        ZoneRef::Number(_) => Ok(()),
    }
}

fn check_zone_name(name: &str) -> Result<(), Refusal> {
    if name.len() > MAX_ZONE_NAME_BYTES { Err(unknown_zone(name)) } else { Ok(()) }
}

/// Checks a batch's size, command kinds and ids. The commands depend on each other, so their own
/// checks run at apply time.
pub(crate) fn check_batch_shape(id: CommandId, commands: &[CommandRef<'_>]) -> Result<(), Refusal> {
    if commands.is_empty() || commands.len() > MAX_BATCH {
        let commands = u32::try_from(commands.len()).unwrap_or(u32::MAX);
        return Err(Refusal::BatchInvalid(BatchFault::Size { commands }));
    }
    for (place, command) in (0..).zip(commands) {
        let whole = matches!(command.body.op, OpRef::Open(_) | OpRef::Batch(_) | OpRef::Manage(_));
        if whole || command.body.is_upkeep() {
            return Err(Refusal::BatchInvalid(BatchFault::NotAllowed { place }));
        }
        let options = &command.body.options;
        if options.split_seats || options.bundle.is_some() {
            let refusal = Box::new(stored_wording::split_or_bundle_in_batch());
            return Err(Refusal::InBatch { place, refusal });
        }
        let earlier = &commands[..usize::from(place)];
        if command.id == id || earlier.iter().any(|other| other.id == command.id) {
            return Err(Refusal::BatchInvalid(BatchFault::DuplicateId { place }));
        }
    }
    Ok(())
}

/// Refuses more seats than a command may name.
pub(crate) fn check_seat_count(seats: &SeatsRef<'_>) -> Result<(), Refusal> {
    check_count_of_seats(match seats {
        SeatsRef::Numbers(numbers) => numbers.len(),
        SeatsRef::Names(names) => names.len(),
    })
}

fn check_count_of_seats(count: usize) -> Result<(), Refusal> {
    if count <= MAX_SEATS_PER_COMMAND {
        return Ok(());
    }
    let number = |n| u32::try_from(n).unwrap_or(u32::MAX);
    let quantity = number(count);
    let max = number(MAX_SEATS_PER_COMMAND);
    Err(Refusal::InvalidQuantity { quantity, min: 1, max })
}

pub(crate) fn unknown_seat(name: &str) -> Refusal {
    Refusal::UnknownSeat(SeatRef::Name(cut(name, MAX_SEAT_NAME_BYTES)))
}

pub(crate) fn unknown_zone(name: &str) -> Refusal {
    Refusal::UnknownZone { zone: cut(name, MAX_ZONE_NAME_BYTES) }
}

/// Truncates an unknown name to bound the size of the refusal.
fn cut(name: &str, max: usize) -> Box<str> {
    name[..name.floor_char_boundary(max)].into()
}
