//! Converts enquiries and their answers.

use actors::ids::LogPosition;
use actors::seat_map::{Enquiry, EnquiryAnswer, SaleStatus, Span};
use actors::shard::EnquiryItem;
use proto::ids::ShardId;
use proto::limits::MAX_ENQUIRY_ITEMS;
use proto::pb::enquiry_result::Result as Outcome;
use proto::pb::{self, Problem};
use proto::pipeline::Envelope;
use proto::pipeline::enquire::{EnquireRef, ItemRef};
use proto::pipeline::replies::enquired::{AnswerRef, ClassRef, EncodedResults, ZoneRef};

use super::problem::legs_out;
use super::request::invalid_option;
use super::{availability, legs, malformed, trip_id};

/// An `EnquireRequest` whose items have been validated, each on its own.
pub(crate) struct EnquiryCall {
    pub(crate) items: Vec<Result<EnquiryItem, Box<Problem>>>,
    pub(crate) max_staleness_ms: u32,
    pub(crate) local_only: bool,
}

impl EnquiryCall {
    /// Refuses a call with too many items.
    pub(crate) fn new(request: &pb::EnquireRequest) -> Result<Self, Problem> {
        check_size(request)?;
        let items = request.items.iter().map(|wire| item(wire.into())).collect();
        Ok(Self {
            items,
            max_staleness_ms: request.max_staleness_ms,
            local_only: request.local_only,
        })
    }

    /// Reads a `PipelineCommand` without copying its items first. On `None`, fall back to prost.
    #[inline(never)]
    pub(super) fn read(command: &[u8]) -> Option<(Envelope, Self)> {
        let (envelope, request) = EnquireRef::read(command)?;
        let EnquireRef { item_count, max_staleness_ms, local_only, .. } = request;
        if item_count > MAX_ENQUIRY_ITEMS {
            return None;
        }
        let mut items = Vec::with_capacity(item_count);
        request.read_items(|wire| items.push(item(wire)))?;
        Some((envelope, Self { items, max_staleness_ms, local_only }))
    }
}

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
fn item(wire: ItemRef<'_>) -> Result<EnquiryItem, Box<Problem>> {
    let trip = trip_id(wire.trip_id)?;
    let enquiry = Enquiry {
        legs: legs(wire.legs)?,
        from_stop: wire.from_stop.to_owned(),
        to_stop: wire.to_stop.to_owned(),
        seller: wire.seller.cloned().map(availability::options).transpose()?.map(Box::new),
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

/// The result of an item.
pub(crate) enum ItemResult {
    /// The answer of a local shard. A pipeline encodes it without building a message.
    Counted(Counted),
    /// A problem, or the answer of another node.
    Message(Box<pb::EnquiryResult>),
}

pub(crate) struct Counted {
    pub(crate) answer: EnquiryAnswer,
    pub(crate) shard: ShardId,
    pub(crate) position: LogPosition,
}

impl Counted {
    fn borrowed(
        &self,
    ) -> AnswerRef<
        impl Iterator<Item = ZoneRef<'_>> + Clone,
        impl Iterator<Item = ClassRef<'_>> + Clone,
    > {
        let Self { answer, shard, position } = self;
        let zones = answer.layout.zones().iter().zip(answer.zones.iter());
        let zones = zones.map(|(zone, places)| ZoneRef {
            zone: &zone.name,
            available: places.available,
            free: places.free,
            taken: places.taken,
            together: places.together,
        });
        let classes = answer.classes.iter().map(|class| ClassRef {
            name: class.name.as_str(),
            zone: class.zone.as_str(),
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
        AnswerRef {
            sale,
            zones,
            classes,
            version: answer.version,
            legs: legs_out(answer.legs),
            names_id: answer.names_id,
            position: pb::Position { shard: shard.get(), index: position.packed() },
        }
    }
}

impl ItemResult {
    pub(crate) fn failed(problem: Problem) -> Self {
        Self::Message(Box::new(failed(problem)))
    }

    /// The error of an item that has failed.
    pub(crate) fn problem(&self) -> Option<&Problem> {
        match self {
            Self::Counted(_) => None,
            Self::Message(result) => problem_of(result),
        }
    }

    /// The memory of an answer, unless it is so small that the window of enquiries bounds it.
    pub(crate) fn large_answer_bytes(&self) -> Option<usize> {
        /// A zone or a class with its name, decoded and encoded.
        const LINE_BYTES: usize = 192;
        const MAX_SMALL_LINES: usize = 16;

        let lines = match self {
            Self::Counted(Counted { answer, .. }) => answer.zones.len() + answer.classes.len(),
            Self::Message(result) => match &result.result {
                Some(Outcome::Answer(answer)) => answer.zones.len() + answer.classes.len(),
                Some(Outcome::Problem(_)) | None => 0,
            },
        };
        (lines > MAX_SMALL_LINES).then_some(lines * LINE_BYTES)
    }
}

/// The response of a unary call.
pub(crate) fn response(results: Vec<ItemResult>) -> pb::EnquireResponse {
    let results = results.into_iter().map(|result| match result {
        ItemResult::Counted(counted) => counted.borrowed().into_result(),
        ItemResult::Message(result) => *result,
    });
    pb::EnquireResponse { results: results.collect() }
}

/// The same response for a pipeline.
pub(crate) fn encode(results: &[ItemResult]) -> EncodedResults {
    let mut encoded = EncodedResults::with_capacity(results.len());
    for result in results {
        match result {
            ItemResult::Counted(counted) => encoded.push_answer(&counted.borrowed()),
            ItemResult::Message(result) => encoded.push(result),
        }
    }
    encoded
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
