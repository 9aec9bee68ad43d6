//! Converts enquiries and their answers.

use actors::ids::LogPosition;
use actors::seat_map::{Enquiry, EnquiryAnswer, SaleStatus, Span};
use actors::shard::EnquiryItem;
use proto::ids::ShardId;
use proto::limits::MAX_ENQUIRY_ITEMS;
use proto::pb::enquiry_result::Result as Outcome;
use proto::pb::{self, Problem};

use super::problem::legs_out;
use super::request::invalid_option;
use super::{availability, legs, malformed, trip_id};

/// Refuses a call with too many items.
pub(crate) fn check_size(request: &pb::EnquireRequest) -> Result<(), Problem> {
    let count = request.items.len();
    if count <= MAX_ENQUIRY_ITEMS {
        return Ok(());
    }
    let reason = format!("at most {MAX_ENQUIRY_ITEMS} are allowed, got {count}");
    Err(malformed(Problem::invalid("items", reason)))
}

/// Validates an item.
pub(crate) fn item(wire: pb::Enquiry) -> Result<EnquiryItem, Problem> {
    let trip = trip_id(&wire.trip_id)?;
    let enquiry = Enquiry {
        legs: legs(wire.legs)?,
        from_stop: wire.from_stop,
        to_stop: wire.to_stop,
        seller: wire.seller.map(availability::options).transpose()?.map(Box::new),
        party_size: wire.party_size,
    };
    enquiry.validate().map_err(invalid_option)?;
    let after = (wire.min_position != 0).then(|| LogPosition::from_packed(wire.min_position));
    Ok(EnquiryItem { trip, enquiry, after })
}

/// The inverse of [`item`], for forwarding.
pub(crate) fn wire_item(EnquiryItem { trip, enquiry, after }: &EnquiryItem) -> pb::Enquiry {
    pb::Enquiry {
        trip_id: trip.as_str().to_owned(),
        legs: match enquiry.legs {
            Span::Whole => None,
            Span::Legs(legs) => Some(legs_out(legs)),
        },
        from_stop: enquiry.from_stop.clone(),
        to_stop: enquiry.to_stop.clone(),
        seller: enquiry.seller.as_deref().map(availability::seller),
        party_size: enquiry.party_size,
        min_position: after.map_or(0, LogPosition::packed),
    }
}

pub(crate) fn answered(
    answer: &EnquiryAnswer,
    shard: ShardId,
    position: LogPosition,
) -> pb::EnquiryResult {
    let zones = answer.layout.zones().iter().zip(&answer.zones);
    let zones = zones.map(|(zone, places)| pb::ZonePlaces {
        zone: String::from(&*zone.name),
        available: places.available,
        free: places.free,
        taken: places.taken,
        together: places.together,
    });
    let classes = answer.classes.iter().map(|class| pb::ClassPlaces {
        name: class.name.as_str().to_owned(),
        zone: class.zone.as_str().to_owned(),
        rank: class.rank,
        available: class.available,
    });
    let sale = match answer.sale {
        SaleStatus::Open => pb::SaleStatus::Open,
        SaleStatus::NotYetOpen => pb::SaleStatus::NotYetOpen,
        SaleStatus::Frozen => pb::SaleStatus::Frozen,
        SaleStatus::Closed => pb::SaleStatus::Closed,
        SaleStatus::Cancelled => pb::SaleStatus::Cancelled,
    };
    let answer = pb::EnquiryAnswer {
        sale: sale.into(),
        zones: zones.collect(),
        classes: classes.collect(),
        version: answer.version,
        legs: Some(legs_out(answer.legs)),
        names_id: answer.names_id,
        position: Some(pb::Position { shard: shard.get(), index: position.packed() }),
    };
    pb::EnquiryResult { result: Some(Outcome::Answer(answer)) }
}

/// The memory of an answer, unless it is so small that the window of enquiries bounds it.
pub(crate) fn large_answer_bytes(result: &pb::EnquiryResult) -> Option<usize> {
    /// A zone or a class with its name, decoded and encoded.
    const LINE_BYTES: usize = 192;
    const MAX_SMALL_LINES: usize = 16;

    let Some(Outcome::Answer(answer)) = &result.result else { return None };
    let lines = answer.zones.len() + answer.classes.len();
    (lines > MAX_SMALL_LINES).then_some(lines * LINE_BYTES)
}

pub(crate) fn failed(problem: Problem) -> pb::EnquiryResult {
    pb::EnquiryResult { result: Some(Outcome::Problem(problem.into())) }
}

/// The error of an item that has failed.
pub(crate) fn problem_of(result: &pb::EnquiryResult) -> Option<&Problem> {
    match &result.result {
        Some(Outcome::Problem(problem)) => Some(problem),
        Some(Outcome::Answer(_)) | None => None,
    }
}
