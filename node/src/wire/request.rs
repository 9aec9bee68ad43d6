//! Validates requests and converts them to commands.

use std::mem::take;

use actors::ids::{BuyerId, BuyerRef, CommandId, Fence, HoldId, Legs, SeatNo, TripId};
use actors::seat_map::limits::{MAX_SEAT_NAME_BYTES, MAX_SEATS_PER_COMMAND};
use actors::seat_map::{
    Adjacent, Attributes, BeginPayment, Block, BodyRef, Cancel, Command, CommandBody, CommandRef,
    Conditions, Confirm, Extend, HoldBest, HoldOptions, HoldQuantity, HoldRef, InvalidOption,
    LatePolicy, Note, OpRef, OptionsRef, Part, Release, SeatList, SeatNames, Seats, SeatsRef, Span,
    Stock, Swap, Unblock, ZoneRef, derived_id,
};
use proto::limits::{MAX_BATCH_COMMANDS, MAX_DECODED_LIST_BYTES};
use proto::pb::{self, Code, Problem, pipeline_command::Command as Wire};
use proto::pipeline::hold_end::{Ending, HoldEnd};
use proto::pipeline::seat_hold::OptionalFields;
use unicode_normalization::UnicodeNormalization as _;

use super::problem::invalid_id;
use super::text::check_text;
use super::{layout, layout_file, revision};

const _: () = {
    let command = size_of::<pb::PipelineCommand>() + MAX_SEATS_PER_COMMAND * size_of::<String>();
    assert!(MAX_BATCH_COMMANDS * command <= MAX_DECODED_LIST_BYTES, "the largest batch must fit");
};

/// A command and its target trip.
pub(crate) struct Routed {
    pub(crate) trip: TripId,
    pub(crate) command: Command,
}

/// A [`Routed`] command that borrows from its request.
pub(crate) struct RoutedRef<'a> {
    pub(crate) trip: TripId,
    pub(crate) command: CommandRef<'a>,
}

impl Routed {
    pub(crate) fn borrowed(&self) -> RoutedRef<'_> {
        RoutedRef { trip: self.trip.clone(), command: self.command.borrowed() }
    }
}

impl RoutedRef<'_> {
    pub(crate) fn to_routed(&self) -> Routed {
        Routed { trip: self.trip.clone(), command: self.command.to_command() }
    }
}

/// Validates a request and extracts its trip and command.
pub(crate) fn route(wire: Wire) -> Result<Routed, Problem> {
    let trip = trip_id(wire.trip_id())?;
    let command = command(wire)?;
    Ok(Routed { trip, command })
}

/// Like [`route`], for a call that opens a trip. Only this one reads a layout file.
pub(crate) fn route_open(request: pb::OpenTripRequest) -> Result<Routed, Problem> {
    Ok(Routed { trip: trip_id(&request.trip_id)?, command: open_trip(request)? })
}

pub(crate) fn trip_id(text: &str) -> Result<TripId, Problem> {
    TripId::new(text).map_err(|e| invalid_id(&e))
}

pub(crate) fn hold_id(bytes: &[u8]) -> Result<HoldId, Problem> {
    HoldId::from_slice(bytes).map_err(|e| invalid_id(&e))
}

fn command(mut wire: Wire) -> Result<Command, Problem> {
    let if_revision = revision::take_from(&mut wire);
    revision::require(convert(wire)?, if_revision)
}

/// Dispatches to the converter for the command type.
fn convert(wire: Wire) -> Result<Command, Problem> {
    match wire {
        Wire::Hold(mut r) => {
            let id = take(&mut r.hold_id);
            hold(r)?.command(&id)
        }
        Wire::HoldBest(mut r) => {
            let id = take(&mut r.hold_id);
            hold_best(r)?.command(&id)
        }
        Wire::HoldQuantity(mut r) => {
            let id = take(&mut r.hold_id);
            hold_quantity(r)?.command(&id)
        }
        Wire::Extend(r) => extend(&r),
        Wire::BeginPayment(r) => begin_payment(&r),
        Wire::Confirm(r) => Ok(hold_end(&HoldEnd::from(&r))?.to_command()),
        Wire::Release(r) => Ok(hold_end(&HoldEnd::from(&r))?.to_command()),
        Wire::Cancel(r) => cancel(r),
        Wire::Swap(r) => swap(r),
        Wire::Block(r) => block(r),
        Wire::Unblock(r) => unblock(r),
        Wire::SetSale(r) => set_sale(&r),
        // Reading a file would delay the other commands of the pipeline.
        Wire::OpenTrip(r) if layout_file::is_file(r.layout.as_ref()) => {
            Err(Problem::invalid("layout.file", "send a file with OpenTrip or OpenTripStream"))
        }
        Wire::OpenTrip(r) => open_trip(*r),
        Wire::Batch(r) => batch(r),
        Wire::GetHold(_) => Err(Problem::invalid("get_hold", "a read cannot be part of a batch")),
        Wire::Enquire(_) => Err(Problem::invalid("enquire", "a read cannot be part of a batch")),
    }
}

/// A validated hold of any kind, without its ids.
pub(super) struct NewHold {
    pub(super) body: CommandBody,
    pub(super) options: HoldOptions,
    pub(super) conditions: Conditions,
}

impl NewHold {
    fn command(self, id: &[u8]) -> Result<Command, Problem> {
        let body = self.body.with_options(self.options);
        let body =
            body.and_then(|body| body.with_conditions(self.conditions)).map_err(invalid_option)?;
        Ok(Command { id: hold_id(id)?.into(), body })
    }
}

/// The options and conditions of a hold request.
///
/// The caller lists the fields that only its message has. Neither the message nor the options are
/// completed with `..`, so a field that is added to either does not compile until it is converted.
macro_rules! hold_options {
    ($request:expr, $message:path { $($own:ident),* }, $entitlements:expr, $split_seats:expr) => {{
        let $message {
            reference,
            channel,
            fare_class,
            after_departure,
            cheapest_class,
            override_rules,
            after_close,
            override_buyer_limit,
            from_stop,
            to_stop,
            if_names,
            $($own: _,)*
        } = $request;
        let options = OptionsRef {
            reference,
            channel,
            fare_class,
            entitlements: $entitlements,
            after_departure: *after_departure,
            cheapest_class: *cheapest_class,
            override_rules: *override_rules,
            split_seats: $split_seats,
            after_close: *after_close,
            override_buyer_limit: *override_buyer_limit,
            // Only a bundle's coordinator and the seat map set these.
            bundle: None,
            split: None,
            ride: None,
            exchange: None,
        };
        let mut conditions = stops(str::to_owned(from_stop), str::to_owned(to_stop));
        conditions.if_names = *if_names;
        (options, conditions)
    }};
}

pub(super) fn hold(r: pb::HoldRequest) -> Result<NewHold, Problem> {
    let (options, conditions) = hold_options!(
        &r,
        pb::HoldRequest {
            trip_id,
            hold_id,
            buyer_id,
            seats,
            seat_numbers,
            legs,
            ttl_ms,
            entitlements
        },
        r.entitlements,
        false
    );
    let options = options.to_hold_options();
    let names: Vec<_> = r.seats.into_iter().map(shorten).collect();
    let numbers = r.seat_numbers.into_iter().map(SeatNo::new).collect();
    let names = names.iter().map(|name| &**name).collect();
    let body =
        seat_hold(&r.buyer_id, names, numbers, r.legs, r.ttl_ms).map_err(|problem| *problem)?;
    Ok(NewHold { body: body.to_body(), options, conditions })
}

/// Validates the required fields of a hold. The error is boxed because it is larger than a command.
#[inline]
pub(super) fn seat_hold<'a>(
    buyer: &'a str,
    names: SeatNames<'a>,
    numbers: SeatList,
    span: Option<pb::Legs>,
    ttl_ms: u64,
) -> Result<BodyRef<'a>, Box<Problem>> {
    let invalid = |cause| Err(Problem::invalid("seats", cause).into());
    let seats = match (names.is_empty(), numbers.is_empty()) {
        (false, true) => SeatsRef::Names(names),
        (true, false) => SeatsRef::Numbers(numbers),
        (true, true) => return invalid("at least one seat is required"),
        (false, false) => return invalid("set either seats or seat_numbers, not both"),
    };
    let buyer = BuyerRef::new(buyer).map_err(|e| Box::new(invalid_id(&e)))?;
    Ok(OpRef::Hold(HoldRef { buyer, seats, legs: legs(span)?, ttl_ms }).into())
}

pub(super) fn set_optional_fields<'a>(
    body: &mut BodyRef<'a>,
    r: &OptionalFields<'a>,
) -> Result<(), InvalidOption> {
    let (options, conditions) =
        hold_options!(r, OptionalFields { entitlements }, r.entitlements, false);
    body.set_options(options)?;
    body.set_conditions(conditions)
}

pub(super) fn hold_best(r: pb::HoldBestRequest) -> Result<NewHold, Problem> {
    let (options, conditions) = hold_options!(
        &r,
        pb::HoldBestRequest {
            trip_id,
            hold_id,
            buyer_id,
            quantity,
            zone,
            require,
            prefer,
            avoid,
            adjacent,
            legs,
            ttl_ms,
            entitlements,
            split_seats
        },
        r.entitlements,
        r.split_seats
    );
    let options = options.to_hold_options();
    let body = CommandBody::HoldBest(HoldBest {
        buyer: buyer_id(&r.buyer_id)?,
        quantity: r.quantity,
        zone: (!r.zone.is_empty()).then(|| ZoneRef::Name(r.zone.into())),
        required: Attributes::from_bits(r.require),
        wanted: Attributes::from_bits(r.prefer),
        avoided: Attributes::from_bits(r.avoid),
        adjacent: if r.adjacent { Adjacent::Required } else { Adjacent::Preferred },
        legs: legs(r.legs)?,
        ttl_ms: r.ttl_ms,
    });
    Ok(NewHold { body, options, conditions })
}

pub(super) fn hold_quantity(r: pb::HoldQuantityRequest) -> Result<NewHold, Problem> {
    let (options, conditions) = hold_options!(
        &r,
        pb::HoldQuantityRequest { trip_id, hold_id, buyer_id, zone, quantity, legs, ttl_ms },
        0,
        false
    );
    let options = options.to_hold_options();
    let body = CommandBody::HoldQuantity(HoldQuantity {
        buyer: buyer_id(&r.buyer_id)?,
        zone: ZoneRef::Name(r.zone.into()),
        quantity: r.quantity,
        legs: legs(r.legs)?,
        ttl_ms: r.ttl_ms,
    });
    Ok(NewHold { body, options, conditions })
}

pub(super) fn stops(from: String, to: String) -> Conditions {
    let mut conditions = Conditions::default();
    conditions.from_stop = from;
    conditions.to_stop = to;
    conditions
}

pub(super) fn invalid_option(error: InvalidOption) -> Problem {
    Problem::invalid(error.field, &error.reason)
}

fn extend(r: &pb::ExtendRequest) -> Result<Command, Problem> {
    let body = Extend { hold: hold_id(&r.hold_id)?, ttl_ms: r.ttl_ms };
    Ok(Command { id: command_id(&r.command_id)?, body: CommandBody::Extend(body) })
}

fn begin_payment(r: &pb::BeginPaymentRequest) -> Result<Command, Problem> {
    let hold = hold_id(&r.hold_id)?;
    let body = BeginPayment { hold, window_ms: r.window_ms };
    with_id(&r.command_id, CommandBody::BeginPayment(body))
}

/// Converts a confirm or release.
#[inline]
pub(super) fn hold_end(end: &HoldEnd<'_>) -> Result<CommandRef<'static>, Problem> {
    let hold = hold_id(end.hold_id)?;
    let body = BodyRef::from(match end.ending {
        Ending::Confirm { fence: number, late } => {
            let late = late_policy(pb::LatePolicy::try_from(late).unwrap_or_default())?;
            OpRef::Confirm(Confirm { hold, fence: fence(number), late })
        }
        _ => OpRef::Release(Release { hold }),
    });
    Ok(CommandRef { id: id_or(end.command_id, || body.derived_id())?, body })
}

fn cancel(r: pb::CancelRequest) -> Result<Command, Problem> {
    let hold = hold_id(&r.hold_id)?;
    let mut conditions = Conditions::default();
    conditions.fence = fence(r.fence).map(Fence::get);
    conditions.if_names = r.if_names;
    let body = Cancel { hold, part: part(r.seats, r.quantity)? };
    // With a derived id, a second cancel of as many places would be answered as a retry.
    if matches!(body.part, Part::Quantity(_)) && r.command_id.is_empty() {
        let cause = "a cancel by quantity needs an id; repeat it only to retry that cancel";
        return Err(Problem::invalid("command_id", cause));
    }
    with_id(
        &r.command_id,
        CommandBody::Cancel(body).with_conditions(conditions).map_err(invalid_option)?,
    )
}

fn swap(r: pb::SwapRequest) -> Result<Command, Problem> {
    let body = Swap {
        hold: hold_id(&r.hold_id)?,
        fence: fence(r.fence),
        give: names(r.give),
        take: names(r.take),
    };
    let mut options = HoldOptions::default();
    options.override_rules = r.override_rules;
    let body = CommandBody::Swap(body).with_options(options).map_err(invalid_option)?;
    named_command(&r.command_id, body, r.if_names)
}

fn block(r: pb::BlockRequest) -> Result<Command, Problem> {
    check_text(&r.reason, || "reason".into())?;
    let stock = match (r.seats.is_empty(), r.zone.is_empty()) {
        (false, true) => Stock::Seats(names(r.seats)),
        (true, false) => Stock::Quantity { zone: ZoneRef::Name(r.zone.into()), count: r.quantity },
        _ => return Err(Problem::invalid("seats", "set either seats, or zone and quantity")),
    };
    let body = Block { stock, legs: legs(r.legs)?, note: Note::new(&r.reason) };
    named_command(&r.command_id, CommandBody::Block(body), r.if_names)
}

fn unblock(r: pb::UnblockRequest) -> Result<Command, Problem> {
    let block = HoldId::from_slice(&r.block_id)
        .map_err(|e| Problem { field: "block_id".into(), ..invalid_id(&e) })?;
    let body = Unblock { block, part: part(r.seats, r.quantity)? };
    named_command(&r.command_id, CommandBody::Unblock(body), r.if_names)
}

fn set_sale(r: &pb::SetSaleRequest) -> Result<Command, Problem> {
    let body = match r.action() {
        pb::SaleAction::Freeze => CommandBody::Freeze,
        pb::SaleAction::Thaw => CommandBody::Thaw,
        pb::SaleAction::Close => CommandBody::CloseSales,
        pb::SaleAction::Unspecified => {
            return Err(Problem::invalid("action", "one of FREEZE, THAW and CLOSE is required"));
        }
    };
    Ok(Command { id: command_id(&r.command_id)?, body })
}

fn open_trip(r: pb::OpenTripRequest) -> Result<Command, Problem> {
    let id = match r.command_id.is_empty() {
        true => derived_id::of_open(&r.trip_id),
        false => command_id(&r.command_id)?,
    };
    Ok(Command { id, body: layout::open(r)? })
}

fn batch(r: pb::BatchRequest) -> Result<Command, Problem> {
    let invalid = |message: String| Problem {
        field: "commands".into(),
        ..Problem::new(Code::BatchInvalid, message)
    };
    if r.commands.len() > MAX_BATCH_COMMANDS {
        let many = r.commands.len();
        return Err(invalid(format!(
            "at most {MAX_BATCH_COMMANDS} commands are allowed, got {many}"
        )));
    }
    let mut commands = Vec::with_capacity(r.commands.len());
    for (place, inner) in r.commands.into_iter().enumerate() {
        let inner = inner.command.ok_or_else(|| invalid(format!("command {place} is empty")))?;
        if matches!(inner, Wire::Batch(_)) {
            return Err(invalid(format!("command {place} is itself a batch")));
        }
        let trip = inner.trip_id();
        if !trip.is_empty() && trip != r.trip_id {
            return Err(invalid(format!("command {place} is for another trip")));
        }
        let at = |problem: Problem| Problem {
            field: format!("commands[{place}].{}", problem.field),
            ..problem
        };
        let mut command = command(inner).map_err(at)?;
        // Cancels of different parts of one booking derive the same id.
        let collides = |other: &Command| other.id == command.id && other.body != command.body;
        if commands.iter().any(collides) && derived_id::is_derived(&command) {
            command.id = derived_id::variant(command_id(&r.command_id)?, place as u64);
        }
        commands.push(command);
    }
    Ok(Command { id: command_id(&r.command_id)?, body: CommandBody::Batch(commands) })
}

pub(crate) fn buyer_id(text: &str) -> Result<BuyerId, Problem> {
    BuyerId::new(text).map_err(|e| invalid_id(&e))
}

fn names(names: Vec<String>) -> Seats {
    Seats::Names(names.into_iter().map(shorten).collect())
}

/// The decomposed form of a valid seat name can exceed the length limit.
pub(super) fn shorten(name: String) -> Box<str> {
    if name.len() > MAX_SEAT_NAME_BYTES { name.nfc().collect() } else { name.into_boxed_str() }
}

fn part(seats: Vec<String>, quantity: u32) -> Result<Part, Problem> {
    match (seats.is_empty(), quantity) {
        (true, 0) => Ok(Part::All),
        (true, quantity) => Ok(Part::Quantity(quantity)),
        (false, 0) => Ok(Part::Seats(names(seats))),
        (false, _) => Err(Problem::invalid("quantity", "set either seats or quantity, not both")),
    }
}

/// Validates a leg range. `None` means the whole trip.
pub(crate) fn legs(wire: Option<pb::Legs>) -> Result<Span, Problem> {
    let Some(pb::Legs { from, to }) = wire else { return Ok(Span::Whole) };
    let invalid = || Problem {
        field: "legs".into(),
        ..Problem::new(
            Code::InvalidLegs,
            format!("from {from} to {to}: `from` must be smaller than `to`, both below 65536"),
        )
    };
    let from = u16::try_from(from);
    let to = u16::try_from(to);
    let (Ok(from), Ok(to)) = (from, to) else { return Err(invalid()) };
    Ok(Span::Legs(Legs::new(from, to).map_err(|_| invalid())?))
}

pub(super) fn fence(number: u64) -> Option<Fence> {
    (number > 0).then(|| Fence::new(number))
}

pub(super) fn late_policy(late: pb::LatePolicy) -> Result<Option<LatePolicy>, Problem> {
    Ok(match late {
        pb::LatePolicy::Unspecified => None,
        pb::LatePolicy::Refuse => Some(LatePolicy::Refuse),
        pb::LatePolicy::Reacquire => Some(LatePolicy::Reacquire),
    })
}

pub(super) fn command_id(bytes: &[u8]) -> Result<CommandId, Problem> {
    CommandId::from_slice(bytes).map_err(|e| invalid_id(&e))
}

/// A random id for a command that is never retried.
pub(crate) fn new_command_id() -> CommandId {
    CommandId::from_u128(rand::random::<u128>() | 1).expect("the lowest bit is set")
}

/// A command that names places, with its `if_names`.
pub(super) fn named_command(
    id: &[u8],
    body: CommandBody,
    if_names: u64,
) -> Result<Command, Problem> {
    Ok(Command { id: command_id(id)?, body: body.if_names(if_names).map_err(invalid_option)? })
}

/// Uses the given id, or else derives one.
pub(super) fn with_id(id: &[u8], body: CommandBody) -> Result<Command, Problem> {
    Ok(Command { id: id_or(id, || derived_id::of(&body))?, body })
}

#[inline]
fn id_or(id: &[u8], derive: impl FnOnce() -> Option<CommandId>) -> Result<CommandId, Problem> {
    id.is_empty().then(derive).flatten().map_or_else(|| command_id(id), Ok)
}
