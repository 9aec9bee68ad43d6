//! Converts the layout, stops and rules of a trip.

use std::sync::Arc;

use actors::ids::{SeatNo, Timestamp, ZoneNo};
use actors::seat_map::limits::{MAX_LEGS, MAX_PLACES, MAX_ROWS, MAX_ZONES};
use actors::seat_map::{
    Attributes, CommandBody, FileHash, Layout, LayoutFault, LayoutSpec, Manage, Open, Refusal,
    Rules, SeatSpec, Stop, StopDetails, TripDetails, TripPolicy, ZoneKind, ZoneSpec,
};
use proto::limits::MAX_DECODED_LIST_BYTES;
use proto::pb::{self, Code, Problem};

use super::problem::refusal_problem;
use super::request::late_policy;
use super::text::{check_name, check_text};
use super::{geometry, layout_file, patches};

const _: () = {
    let rows = MAX_ROWS * size_of::<pb::Row>() + MAX_PLACES * size_of::<pb::Place>();
    let zones = MAX_ZONES * size_of::<pb::Zone>();
    let stops = (MAX_LEGS + 1) * size_of::<pb::Stop>();
    let command = size_of::<pb::PipelineCommand>();
    assert!(command + rows + zones + stops <= MAX_DECODED_LIST_BYTES, "the largest trip must fit");
};

/// Validates the request and builds the command body.
pub(super) fn open(r: pb::OpenTripRequest) -> Result<CommandBody, Problem> {
    let given_rules = r.given_rules();
    let mut details = TripDetails::new(stop_details(&r.stops)?, r.source_key);
    details.suspensions = patches::suspensions(r.suspensions, "suspensions")?;
    let title = title(r.title)?;
    let stops = stops(r.stops)?;
    let (layout, file) =
        layout(r.layout.ok_or_else(|| Problem::invalid("layout", "a layout is required"))?)?;
    let (rules, mut policy) = rules(given_rules)?;
    policy.source = r.source;
    let open = Arc::new(Open { title, stops, layout, rules });
    Ok(match file {
        Some(file) => Manage::OpenFromFile(open, policy, Arc::new(details), file).into(),
        None => CommandBody::open(open, policy, details),
    })
}

pub(super) fn title(text: String) -> Result<Box<str>, Problem> {
    check_text(&text, || "title".into()).map(|()| text.into())
}

/// The layout of a request, and the hash of its file if it was read from one.
pub(super) fn layout(mut wire: pb::Layout) -> Result<(Arc<Layout>, Option<FileHash>), Problem> {
    let Some(file) = wire.file.take() else { return Ok((listed(wire)?, None)) };
    if wire != pb::Layout::default() {
        return Err(Problem::invalid(
            "layout.file",
            "a layout with a file must have no other field",
        ));
    }
    let layout = of_file(&file, layout_file::parse(&file)?.to_wire())?;
    Ok((layout, Some(layout_file::hash(&file))))
}

/// Answers `ReadLayout`. It accepts the same files as a request to open a trip.
pub(crate) fn read_layout(file: &pb::LayoutFile) -> Result<pb::ReadLayoutResponse, Problem> {
    let document = layout_file::parse(file)?;
    let wire = document.to_wire();
    of_file(file, wire.clone())?;
    Ok(pb::ReadLayoutResponse { layout: Some(wire), warnings: document.warnings })
}

/// A file can be valid and exceed a limit of the cluster, such as its number of decks.
fn of_file(file: &pb::LayoutFile, parsed: pb::Layout) -> Result<Arc<Layout>, Problem> {
    // A short file can describe many seats, so the size of the request has not covered them.
    crate::call_memory::reserve(place_count(&parsed) * crate::call_memory::SEAT_BYTES)?;
    listed(parsed).map_err(|problem| {
        layout_file::invalid(file, &format!("{}: {}", problem.field, problem.message))
    })
}

/// Converts a layout that lists its zones and rows. Other calls do not wait for a large one.
fn listed(wire: pb::Layout) -> Result<Arc<Layout>, Problem> {
    const MANY_PLACES: usize = 2_000;
    if place_count(&wire) < MANY_PLACES {
        return index(wire);
    }
    raft::runtime::long_running(|| index(wire))
}

fn place_count(wire: &pb::Layout) -> usize {
    wire.rows.iter().map(|row| row.places.len()).sum()
}

fn index(mut wire: pb::Layout) -> Result<Arc<Layout>, Problem> {
    let drawing = wire.geometry.take().unwrap_or_default();
    let places = wire.rows.iter().flat_map(|row| &row.places);
    let units = places.filter(|place| !place.seat.is_empty()).map(|place| place.unit).collect();
    let (spec, ranks) = spec(wire)?;
    let layout = Layout::ranked(spec, ranks).map_err(layout_problem)?;
    let layout = layout.with_units(units).map_err(|error| Problem {
        field: "layout".into(),
        ..Problem::new(Code::InvalidLayout, error.reason)
    })?;
    layout.check_equivalent_names().map_err(layout_problem)?;
    let geometry = geometry::parse(&drawing, &layout)?;
    Ok(Arc::new(layout.with_geometry(geometry)))
}

fn layout_problem(fault: LayoutFault) -> Problem {
    let code = match fault {
        LayoutFault::DuplicateNames { .. } => Code::DuplicateSeat,
        _ => Code::InvalidLayout,
    };
    let problem = refusal_problem(&Refusal::from(fault), None, true);
    Problem { code: code.into(), field: "layout".into(), ..problem }
}

/// Numbers the seats in row order, and returns their ranks too.
fn spec(wire: pb::Layout) -> Result<(LayoutSpec, Vec<u16>), Problem> {
    for (number, zone) in wire.zones.iter().enumerate() {
        check_name(&zone.name, || format!("layout.zones[{number}].name"))?;
    }
    let zones = wire.zones.into_iter().map(|zone| ZoneSpec {
        name: zone.name.into(),
        kind: match zone.general_admission_capacity {
            None => ZoneKind::Numbered,
            Some(capacity) => ZoneKind::GeneralAdmission { capacity },
        },
    });
    let mut spec = LayoutSpec { zones: zones.collect(), ..LayoutSpec::default() };
    let mut ranks = Vec::new();
    for (number, row) in wire.rows.into_iter().enumerate() {
        let invalid = |what: &str, found: u32, max: u32| Problem {
            field: format!("layout.rows[{number}].{what}"),
            ..Problem::new(Code::InvalidLayout, format!("must be at most {max}, got {found}"))
        };
        let deck = u8::try_from(row.deck).map_err(|_| invalid("deck", row.deck, 255))?;
        let mut places = Vec::with_capacity(row.places.len());
        for place in row.places {
            if place.seat.is_empty() {
                places.push(None);
                continue;
            }
            check_name(&place.seat, || {
                format!("layout.rows[{number}].places[{}].seat", places.len())
            })?;
            let zone = u16::try_from(place.zone);
            let zone = zone.map_err(|_| invalid("places.zone", place.zone, 1_023))?;
            let rank = u16::try_from(place.rank);
            ranks.push(rank.map_err(|_| invalid("places.rank", place.rank, 65_535))?);
            let seat = u32::try_from(spec.seats.len()).expect("the message size is bounded");
            places.push(Some(SeatNo::new(seat)));
            spec.seats.push(SeatSpec {
                name: place.seat.into(),
                zone: ZoneNo::new(zone),
                deck,
                attributes: Attributes::from_bits(place.attributes),
            });
        }
        spec.rows.push(places);
    }
    Ok((spec, ranks))
}

/// Empty if no stop has details, which keeps the fingerprint of such a request.
pub(super) fn stop_details(wire: &[pb::Stop]) -> Result<Vec<StopDetails>, Problem> {
    let mut all = Vec::new();
    for (number, stop) in wire.iter().enumerate() {
        let text = |text: &str, field: &str| {
            check_text(text, || format!("stops[{number}].{field}")).map(|()| text.to_owned())
        };
        let mut details = StopDetails::default();
        details.id = text(&stop.id, "id")?;
        details.station = text(&stop.station, "station")?;
        details.platform = text(&stop.platform, "platform")?;
        details.expected_arrival_ms = stop.expected_arrival_ms;
        details.expected_departure_ms = stop.expected_departure_ms;
        if details != StopDetails::default() {
            all.resize(number, StopDetails::default());
            all.push(details);
        }
    }
    Ok(all)
}

/// A trip without stops is an event, modelled as a single leg.
pub(super) fn stops(wire: Vec<pb::Stop>) -> Result<Box<[Stop]>, Problem> {
    for (number, stop) in wire.iter().enumerate() {
        check_text(&stop.name, || format!("stops[{number}].name"))?;
    }
    let time = |ms: u64| (ms > 0).then(|| Timestamp::from_unix_ms(ms));
    let event = |name: &str| Stop {
        name: name.into(),
        arrives_at: None,
        departs_at: None,
        boarding: true,
        alighting: true,
    };
    if wire.is_empty() {
        return Ok([event("start"), event("end")].into());
    }
    let stop = |stop: pb::Stop| Stop {
        name: stop.name.into(),
        arrives_at: time(stop.arrival_ms),
        departs_at: time(stop.departure_ms),
        boarding: !stop.no_boarding,
        alighting: !stop.no_alighting,
    };
    Ok(wire.into_iter().map(stop).collect())
}

/// Zero selects the default. Defaults adapt to the limits that are set, so a caller can set one TTL
/// limit without contradicting the others.
pub(super) fn rules(wire: pb::SaleRules) -> Result<(Rules, TripPolicy), Problem> {
    let default = Rules::default();
    let late = late_policy(wire.late())?.unwrap_or(default.late);
    let or = |value: u64, default: u64| if value == 0 { default } else { value };
    let time = |ms: u64| (ms > 0).then(|| Timestamp::from_unix_ms(ms));
    let ttl_min_ms = or(wire.min_hold_ttl_ms, default.ttl_min_ms);
    let ttl_max_ms = match (wire.max_hold_ttl_ms, wire.default_hold_ttl_ms) {
        (0, asked) => default.ttl_max_ms.max(asked).max(ttl_min_ms),
        (max, _) => max,
    };
    let ttl_default_ms = match wire.default_hold_ttl_ms {
        0 => default.ttl_default_ms.clamp(ttl_min_ms.min(ttl_max_ms), ttl_max_ms),
        asked => asked,
    };
    let rules = Rules {
        sale_opens_at: time(wire.sale_opens_at_ms),
        sale_closes_at: time(wire.sale_closes_at_ms),
        max_seats_per_buyer: wire.max_seats_per_buyer,
        max_seats_per_hold: match wire.max_seats_per_hold {
            0 => default.max_seats_per_hold,
            max => max,
        },
        ttl_min_ms,
        ttl_default_ms,
        ttl_max_ms,
        payment_window_ms: or(wire.max_payment_window_ms, default.payment_window_ms),
        hold_cap_ms: or(wire.hold_cap_ms, default.hold_cap_ms.max(ttl_max_ms)),
        late,
    };
    let mut policy = TripPolicy::default();
    policy.close_at_departure = wire.close_at_departure;
    policy.close_offset_ms = wire.close_offset_ms;
    policy.entitlements = wire.entitlements;
    policy.companion_needs_accessible = wire.companion_needs_accessible;
    policy.archive_after_ms = wire.archive_after_ms;
    policy.whole_units = wire.whole_units;
    policy.no_single_gaps = wire.no_single_gaps;
    Ok((rules, policy))
}
