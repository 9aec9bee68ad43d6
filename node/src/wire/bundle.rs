//! Converts the messages of the `Bundles` and `Parts` services.

use actors::ids::{HoldId, ShardId, Timestamp, TripId};
use actors::request::Answer;
use actors::seat_map::codec::{Layouts, decode_command, encode_command};
use actors::seat_map::{
    BeginPayment, BundleLinks, Cancel, Command, CommandBody, Extend, HoldFilter, LatePolicy,
    Manage, Part, Reply, ReplyStatus, SeatMap,
};
use bytes::Bytes;
use prost::Message as _;
use proto::limits::MAX_BUNDLE_TRIPS;
use proto::pb::bundle_part::Hold as Wire;
use proto::pb::{self, Code, Problem};
use xxhash_rust::xxh3::xxh3_64;

use super::bundle_parts::{Call, NewBundle, NewPart};
use super::query::{Freshness, Query, ReadFn, page_size};
use super::request::{self, NewHold, command_id, invalid_option, late_policy, with_id};
use super::{
    Origin, at_trip, decided_problem, failure_problem, hold_id, holds, layout_hashes,
    refusal_problem, trip_id,
};

pub(crate) fn bundle_id(bytes: &[u8]) -> Result<HoldId, Problem> {
    hold_id(bytes).map_err(|problem| Problem { field: "bundle_id".into(), ..problem })
}

/// The trips of a request, before any other validation.
pub(crate) fn trips(parts: &[pb::BundlePart]) -> Result<Vec<&str>, Problem> {
    let count = parts.len();
    if count > MAX_BUNDLE_TRIPS {
        let message = format!("a bundle has 1 to {MAX_BUNDLE_TRIPS} parts, not {count}");
        return Err(Problem::invalid("parts", message));
    }
    Ok(parts.iter().filter_map(|part| part.hold.as_ref()).map(trip_of).collect())
}

fn trip_of(hold: &Wire) -> &str {
    match hold {
        Wire::Seats(r) => &r.trip_id,
        Wire::Best(r) => &r.trip_id,
        Wire::Quantity(r) => &r.trip_id,
    }
}

pub(super) fn ids_mut(hold: &mut Wire) -> (&mut String, &mut Bytes) {
    match hold {
        Wire::Seats(r) => (&mut r.trip_id, &mut r.hold_id),
        Wire::Best(r) => (&mut r.trip_id, &mut r.hold_id),
        Wire::Quantity(r) => (&mut r.trip_id, &mut r.hold_id),
    }
}

/// A retry may have another `if_names`, so the hash of a request leaves it out.
pub(super) fn without_if_names(mut hold: Wire) -> pb::BundlePart {
    match &mut hold {
        Wire::Seats(r) => r.if_names = 0,
        Wire::Best(r) => r.if_names = 0,
        Wire::Quantity(r) => r.if_names = 0,
    }
    pb::BundlePart { hold: Some(hold) }
}

/// Validates a request to hold a bundle.
///
/// # Errors
/// If the id or a part is invalid.
pub fn new_bundle(mut request: pb::HoldBundleRequest, resent: bool) -> Result<NewBundle, Problem> {
    let id = bundle_id(&request.bundle_id)?;
    for hold in request.parts.iter_mut().filter_map(|part| part.hold.as_mut()) {
        ids_mut(hold).1.clear();
    }
    let hashed = request.parts.iter().filter_map(|part| part.hold.clone()).map(without_if_names);
    let hashed = pb::HoldBundleRequest { bundle_id: request.bundle_id, parts: hashed.collect() };
    let request_hash = xxh3_64(&hashed.encode_to_vec());
    let part = |(index, part): (usize, pb::BundlePart)| {
        let field = format!("parts[{index}]");
        let hold = required(part.hold, &field)?;
        let trip = trip_id(trip_of(&hold)).map_err(|problem| within(&field, problem))?;
        new_part(id, trip.clone(), hold).map_err(|why| at_trip(trip.as_str(), within(&field, why)))
    };
    let parts = request.parts.into_iter().enumerate().map(part).collect::<Result<_, _>>()?;
    Ok(NewBundle { id, parts, request_hash, season: None, resent, obstacle: None })
}

pub(super) fn required(hold: Option<Wire>, field: &str) -> Result<Wire, Problem> {
    hold.ok_or_else(|| Problem::invalid(field, "one of seats, best and quantity is required"))
}

/// Makes the field of a problem relative to the whole request.
pub(super) fn within(parent: &str, problem: Problem) -> Problem {
    let field = match problem.field.as_str() {
        "" => parent.to_owned(),
        field => format!("{parent}.{field}"),
    };
    Problem { field, ..problem }
}

pub(super) fn new_part(id: HoldId, trip: TripId, hold: Wire) -> Result<NewPart, Problem> {
    let NewHold { body, options, conditions } = match hold {
        Wire::Seats(r) => request::hold(r),
        Wire::Best(r) => request::hold_best(r),
        Wire::Quantity(r) => request::hold_quantity(r),
    }?;
    if options.split_seats {
        let problem = Problem::new(Code::NotSupported, "a part of a bundle cannot be split");
        return Err(Problem { field: "split_seats".into(), ..problem });
    }
    options.validate().map_err(invalid_option)?;
    let command = Command { id: id.into(), body };
    command.check_readable().map_err(|refusal| refusal_problem(&refusal, None, true))?;
    Ok(NewPart { trip, hold: command.body, options, conditions })
}

pub(crate) fn extend(hold: HoldId, r: &pb::ExtendBundleRequest) -> Result<Command, Problem> {
    let body = CommandBody::Extend(Extend { hold, ttl_ms: r.ttl_ms });
    Ok(Command { id: command_id(&r.command_id)?, body })
}

pub(crate) fn begin_payment(
    hold: HoldId,
    r: &pb::BeginBundlePaymentRequest,
) -> Result<Command, Problem> {
    with_id(&r.command_id, CommandBody::BeginPayment(BeginPayment { hold, window_ms: r.window_ms }))
}

pub(crate) fn late(r: &pb::ConfirmBundleRequest) -> Result<Option<LatePolicy>, Problem> {
    late_policy(r.late())
}

pub(crate) fn part_request(trip: &TripId, bundle: HoldId, call: Call) -> pb::RunPartRequest {
    let encode = |command: &Command| Bytes::from(encode_command(command, Layouts::ByDigest));
    let trip_id = trip.to_string();
    let bundle_id = Bytes::copy_from_slice(bundle.as_bytes());
    let read = pb::RunPartRequest { trip_id, bundle_id, ..Default::default() };
    match call {
        Call::Read => read,
        Call::DryRun(command) => pb::RunPartRequest { dry_run: encode(&command), ..read },
        Call::Run { mut command, .. } => {
            let links = command.body.replace_bundle_links(None).unwrap_or_default().encode_to_vec();
            pb::RunPartRequest { command: encode(&command), links: links.into(), ..read }
        }
    }
}

/// The inverse of [`part_request`].
pub(crate) fn part_call(
    bundle: HoldId,
    request: &pb::RunPartRequest,
    resent: bool,
) -> Result<Call, Problem> {
    let Some(mut command) = part_command(bundle, &request.command)? else {
        return Ok(part_command(bundle, &request.dry_run)?.map_or(Call::Read, Call::DryRun));
    };
    if !request.links.is_empty() {
        let links = BundleLinks::decode(&request.links[..]).ok().filter(BundleLinks::is_valid);
        let links = links.ok_or_else(|| Problem::invalid("links", "are malformed"))?;
        command.body.replace_bundle_links(Some(links));
    }
    Ok(Call::Run { command, resent })
}

/// Decodes the command of a `RunPart` call, if it has one. It must be a coordinator's command for
/// this bundle.
fn part_command(bundle: HoldId, bytes: &[u8]) -> Result<Option<Command>, Problem> {
    if bytes.is_empty() {
        return Ok(None);
    }
    let command = decode_command(bytes, &|_| None)
        .map_err(|error| Problem::invalid("command", error.to_string()))?;
    let hold = match (&command.body, command.body.base(), command.body.manage()) {
        (
            CommandBody::WithOptions(_),
            CommandBody::Hold(_) | CommandBody::HoldBest(_) | CommandBody::HoldQuantity(_),
            _,
        ) => Some(command.id.into()),
        (
            _,
            CommandBody::Extend(Extend { hold, .. })
            | CommandBody::BeginPayment(BeginPayment { hold, .. })
            | CommandBody::Cancel(Cancel { hold, part: Part::All }),
            _,
        ) => Some(*hold),
        (.., Some(Manage::Bundle(step))) => Some(step.bundle),
        _ => None,
    };
    if hold != Some(bundle) {
        return Err(Problem::invalid("command", "is not a coordinator's command for this bundle"));
    }
    Ok(Some(command))
}

/// The fields of a `RunPart` response that come from the answer to its command.
pub(crate) fn executed(
    shard: ShardId,
    answer: &Answer,
    status: Option<&ReplyStatus>,
) -> Result<pb::RunPartResponse, Problem> {
    let granted_seats = match answer {
        Answer::Decided { outcome: Ok(Reply::Held(grant)), layout: Some(layout), .. } => {
            holds::seat_names(&grant.places, layout)
        }
        Answer::Decided { outcome: Ok(_), .. } => Vec::new(),
        Answer::Decided { outcome: Err(refusal), position, layout } => {
            let origin = Origin { shard, position: *position };
            return Err(decided_problem(refusal, layout.as_deref(), origin, status, true));
        }
        Answer::Failed(failure) => return Err(failure_problem(*failure, |_| None)),
    };
    let (replayed, superseded) = status.map_or((false, false), |it| (it.replayed, it.superseded));
    Ok(pb::RunPartResponse { replayed, superseded, granted_seats, ..Default::default() })
}

/// Adds the present state of the part to `response`.
pub(crate) fn read_part(
    map: &SeatMap,
    trip: &TripId,
    shard: ShardId,
    bundle: HoldId,
    now: Timestamp,
    mut response: pb::RunPartResponse,
) -> Result<pb::RunPartResponse, Problem> {
    let hold = Some(holds::get_part(map, trip, shard, bundle, now)?);
    let details = map.hold_details(bundle);
    // The places of a part whose ride is over can be those of an earlier vehicle.
    let own_layout = details.as_ref().map_or(map.layout(), |found| found.layout);
    let mark = details.and_then(|found| found.options.bundle);
    let mark = mark.map(|mark| mark.encode_to_vec().into()).unwrap_or_default();
    if let Some(grant) = map.history(bundle).first() {
        let layout = &map.definition_at_version(grant.version).layout;
        if response.granted_seats.is_empty() {
            response.granted_seats = holds::seat_names(&grant.places, layout);
        }
        response.layout = Some(layout_hashes::of_layout(own_layout));
        response.granted_layout = Some(layout_hashes::of_layout(layout));
        response.swapped = map.is_swapped(bundle);
    }
    let cluster_version = map.cluster_version().get();
    let transferred = map.is_transferred(bundle);
    Ok(pb::RunPartResponse { hold, mark, cluster_version, transferred, ..response })
}

/// Adds the result of a dry run, if `call` is one, to the response of a read.
#[must_use]
pub fn dry_run_response(
    map: &SeatMap,
    call: &Call,
    read: pb::RunPartResponse,
) -> pb::RunPartResponse {
    let Call::DryRun(command) = call else { return read };
    let result = map.dry_run(command);
    let refusal = result.as_ref().err().map(|it| refusal_problem(it, Some(map.layout()), true));
    pb::RunPartResponse { replayed: result == Ok(true), refusal, ..read }
}

pub(crate) fn list_tickets(
    request: &pb::ListTicketsRequest,
) -> Result<Query<impl ReadFn<pb::ListTicketsResponse> + use<>>, Problem> {
    let mut filter = HoldFilter::default();
    let limit = page_size(request.limit);
    filter.season = Some(request.season.clone());
    filter.after = (!request.after.is_empty()).then(|| bundle_id(&request.after)).transpose()?;
    let read = move |map: &SeatMap, _| {
        let found = map.list_holds(&filter, limit);
        let ids = found.iter().map(|part| Bytes::copy_from_slice(part.hold.id.as_bytes()));
        Ok(pb::ListTicketsResponse { bundle_ids: ids.collect() })
    };
    Ok(Query { trip: trip_id(&request.trip_id)?, freshness: Freshness::Linearizable, read })
}

/// The response of `RunPart`, given the answer to its command if it had one.
///
/// # Errors
/// If the command was refused or failed, or the part does not exist.
pub fn part_response(
    map: &SeatMap,
    trip: &TripId,
    shard: ShardId,
    bundle: HoldId,
    answered: Option<(&Answer, Option<&ReplyStatus>)>,
) -> Result<pb::RunPartResponse, Problem> {
    let response = answered.map(|(answer, status)| executed(shard, answer, status)).transpose()?;
    read_part(map, trip, shard, bundle, map.clock(), response.unwrap_or_default())
}
