//! Encodes an `EnquireResponse` from borrowed answers, and decodes one faster than prost.

use prost::Message as _;
use prost::encoding::message;

use super::problem::position;
use crate::pb::enquiry_result::Result as Outcome;
use crate::pb::{
    ClassPlaces, EnquireResponse, EnquiryAnswer, EnquiryResult, Legs, Position, SaleStatus,
    ZonePlaces,
};
use crate::pipeline::fields::{Fields, ROOM_BYTES, Writer, append};

/// Bytes to reserve for an answer with two zones.
const TYPICAL_ANSWER_BYTES: usize = 80;

const RESULTS_FIELD: u32 = 1;
const NAMES_ID_FIELD: u64 = 6;

/// Protobuf field keys.
mod key {
    use crate::pipeline::fields::{delimited, varint};

    pub(super) const RESULTS: u64 = delimited(super::RESULTS_FIELD as u64);
    pub(super) const ANSWER: u64 = delimited(1);

    pub(super) const SALE: u64 = varint(1);
    pub(super) const ZONES: u64 = delimited(2);
    pub(super) const CLASSES: u64 = delimited(3);
    pub(super) const VERSION: u64 = varint(4);
    pub(super) const LEGS: u64 = delimited(5);
    pub(super) const POSITION: u64 = delimited(7);

    pub(super) const ZONE: u64 = delimited(1);
    pub(super) const AVAILABLE: u64 = varint(2);
    pub(super) const FREE: u64 = varint(3);
    pub(super) const TAKEN: u64 = varint(4);
    pub(super) const TOGETHER: u64 = varint(5);

    pub(super) const CLASS_NAME: u64 = delimited(1);
    pub(super) const CLASS_ZONE: u64 = delimited(2);
    pub(super) const CLASS_RANK: u64 = varint(3);
    pub(super) const CLASS_AVAILABLE: u64 = varint(4);
}

/// A borrowed [`EnquiryAnswer`].
#[derive(Clone, Copy, Debug)]
pub struct AnswerRef<Zones, Classes> {
    pub sale: SaleStatus,
    pub zones: Zones,
    pub classes: Classes,
    pub version: u64,
    pub legs: Legs,
    pub names_id: u64,
    pub position: Position,
}

/// A borrowed [`ZonePlaces`].
#[derive(Clone, Copy, Debug)]
pub struct ZoneRef<'a> {
    pub zone: &'a str,
    pub available: u32,
    pub free: u32,
    pub taken: u32,
    pub together: Option<bool>,
}

/// A borrowed [`ClassPlaces`].
#[derive(Clone, Copy, Debug)]
pub struct ClassRef<'a> {
    pub name: &'a str,
    pub zone: &'a str,
    pub rank: u32,
    pub available: u32,
}

impl<'a, Zones, Classes> AnswerRef<Zones, Classes>
where
    Zones: Iterator<Item = ZoneRef<'a>> + Clone,
    Classes: Iterator<Item = ClassRef<'a>> + Clone,
{
    /// The result with this answer, for a unary call.
    pub fn into_result(self) -> EnquiryResult {
        let zones = self.zones.map(|ZoneRef { zone, available, free, taken, together }| {
            ZonePlaces { zone: zone.to_owned(), available, free, taken, together }
        });
        let classes = self.classes.map(|ClassRef { name, zone, rank, available }| ClassPlaces {
            name: name.to_owned(),
            zone: zone.to_owned(),
            rank,
            available,
        });
        let answer = EnquiryAnswer {
            sale: self.sale.into(),
            zones: zones.collect(),
            classes: classes.collect(),
            version: self.version,
            legs: Some(self.legs),
            names_id: self.names_id,
            position: Some(self.position),
        };
        EnquiryResult { result: Some(Outcome::Answer(answer)) }
    }

    #[inline]
    fn write(&self, into: &mut Writer<'_>) {
        into.number(key::SALE, self.sale as u64);
        for places in self.zones.clone() {
            let nested = into.begin(key::ZONES);
            into.bytes(key::ZONE, places.zone.as_bytes());
            into.number(key::AVAILABLE, places.available.into());
            into.number(key::FREE, places.free.into());
            into.number(key::TAKEN, places.taken.into());
            if let Some(together) = places.together {
                into.head(key::TOGETHER, together.into());
            }
            into.end(nested);
        }
        for class in self.classes.clone() {
            let nested = into.begin(key::CLASSES);
            into.bytes(key::CLASS_NAME, class.name.as_bytes());
            into.bytes(key::CLASS_ZONE, class.zone.as_bytes());
            into.number(key::CLASS_RANK, class.rank.into());
            into.number(key::CLASS_AVAILABLE, class.available.into());
            into.end(nested);
        }
        into.number(key::VERSION, self.version);
        into.pair(key::LEGS, self.legs.from.into(), self.legs.to.into());
        into.fixed64(NAMES_ID_FIELD, self.names_id);
        into.pair(key::POSITION, self.position.shard.into(), self.position.index);
    }
}

/// An encoded `EnquireResponse`, for [`ReplyWriter::enquired`](super::ReplyWriter::enquired).
#[derive(Debug)]
pub struct EncodedResults(pub(super) Vec<u8>);

impl EncodedResults {
    /// A response without results, and with room for this many.
    #[must_use]
    pub fn with_capacity(results: usize) -> Self {
        Self(Vec::with_capacity(results * TYPICAL_ANSWER_BYTES + ROOM_BYTES))
    }

    /// Appends a result.
    pub fn push(&mut self, result: &EnquiryResult) {
        message::encode(RESULTS_FIELD, result, &mut self.0);
    }

    /// Appends the result with this answer.
    #[inline]
    pub fn push_answer<'a, Zones, Classes>(&mut self, answer: &AnswerRef<Zones, Classes>)
    where
        Zones: Iterator<Item = ZoneRef<'a>> + Clone,
        Classes: Iterator<Item = ClassRef<'a>> + Clone,
    {
        append(&mut self.0, |into| {
            let result = into.begin(key::RESULTS);
            let nested = into.begin(key::ANSWER);
            answer.write(into);
            into.end(nested);
            into.end(result);
        });
    }
}

/// Decodes an `EnquireResponse`. On `None`, fall back to prost.
#[inline(never)]
pub(super) fn enquired(response: &[u8]) -> Option<EnquireResponse> {
    let mut count = 0;
    let mut fields = Fields::of(response);
    while fields.has(key::RESULTS) {
        fields.content()?;
        count += 1;
    }
    fields.end()?;
    let mut results = Vec::with_capacity(count);
    let mut fields = Fields::of(response);
    while fields.has(key::RESULTS) {
        let result = fields.content()?;
        results.push(match answer(result) {
            Some(answer) => EnquiryResult { result: Some(Outcome::Answer(answer)) },
            None => EnquiryResult::decode(result).ok()?,
        });
    }
    Some(EnquireResponse { results })
}

/// Decodes an `EnquiryResult` that has an answer.
#[inline]
fn answer(result: &[u8]) -> Option<EnquiryAnswer> {
    let mut result = Fields::of(result);
    if !result.has(key::ANSWER) {
        return None;
    }
    let mut fields = Fields::of(result.content()?);
    result.end()?;
    let sale = fields.number(key::SALE)? as i32;
    let mut zones = Vec::new();
    while fields.has(key::ZONES) {
        zones.push(zone(fields.content()?)?);
    }
    let mut classes = Vec::new();
    while fields.has(key::CLASSES) {
        classes.push(class(fields.content()?)?);
    }
    let version = fields.number(key::VERSION)?;
    let legs = fields.pair(key::LEGS)?.map(|(from, to)| Legs { from: from as u32, to: to as u32 });
    let names_id = fields.fixed64(NAMES_ID_FIELD)?;
    let position = position(&mut fields, key::POSITION)?;
    fields.end()?;
    Some(EnquiryAnswer { sale, zones, classes, version, legs, names_id, position })
}

#[inline]
fn zone(places: &[u8]) -> Option<ZonePlaces> {
    let mut fields = Fields::of(places);
    let places = ZonePlaces {
        zone: fields.text(key::ZONE)?.to_owned(),
        available: fields.number(key::AVAILABLE)? as u32,
        free: fields.number(key::FREE)? as u32,
        taken: fields.number(key::TAKEN)? as u32,
        together: if fields.has(key::TOGETHER) { Some(fields.varint()? != 0) } else { None },
    };
    fields.end().map(|()| places)
}

fn class(places: &[u8]) -> Option<ClassPlaces> {
    let mut fields = Fields::of(places);
    let places = ClassPlaces {
        name: fields.text(key::CLASS_NAME)?.to_owned(),
        zone: fields.text(key::CLASS_ZONE)?.to_owned(),
        rank: fields.number(key::CLASS_RANK)? as u32,
        available: fields.number(key::CLASS_AVAILABLE)? as u32,
    };
    fields.end().map(|()| places)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::pb::pipeline_reply::Reply;
    use crate::pb::{Code, PipelineReply, PipelineResponse, Problem};
    use crate::pipeline::fields::{damaged, with_unknown_field};
    use crate::pipeline::replies::ReplyWriter;

    /// Three answers and a problem.
    fn response() -> (EncodedResults, EnquireResponse) {
        let long = "é".repeat(ROOM_BYTES / 2);
        let zones = [("", None), ("first", Some(false)), (long.as_str(), Some(true))].map(
            |(zone, together)| ZoneRef { zone, available: 0, free: 70_000, taken: 3, together },
        );
        let classes = [ClassRef { name: "saver", zone: "first", rank: 1, available: 200 }; 2];
        let mut encoded = EncodedResults::with_capacity(1);
        let mut results = Vec::new();
        for (lines, number) in [(3, u64::MAX), (0, 0), (1, 1 << 40)] {
            let answer = AnswerRef {
                sale: SaleStatus::Frozen,
                zones: zones.into_iter().take(lines),
                classes: classes.into_iter().take(lines),
                version: number,
                legs: Legs { from: 0, to: number as u32 },
                names_id: number,
                position: Position { shard: number as u32, index: number },
            };
            encoded.push_answer(&answer);
            results.push(answer.into_result());
        }
        let problem = Outcome::Problem(Problem::new(Code::Unavailable, "no").into());
        results.push(EnquiryResult { result: Some(problem) });
        encoded.push(&results[3]);
        (encoded, EnquireResponse { results })
    }

    #[test]
    fn encoding_matches_prost() {
        let (encoded, response) = response();
        let mut replies = ReplyWriter::default();
        replies.enquired(300, &encoded);
        let reply = PipelineReply { tag: 300, reply: Some(Reply::Enquired(response)) };
        let whole = PipelineResponse { replies: vec![reply] };
        assert_eq!(replies.finish().as_bytes(), whole.encode_to_vec());
    }

    #[test]
    fn decoding_matches_prost_or_is_left_to_it() {
        let (EncodedResults(bytes), response) = response();
        assert!(response.results[..3].iter().all(|it| answer(&it.encode_to_vec()).is_some()));
        assert_eq!(enquired(&bytes).as_ref(), Some(&response));
        for path in [&[1][..], &[1, 1], &[1, 1, 2], &[1, 1, 3], &[1, 1, 7]] {
            let newer = with_unknown_field(&bytes, path);
            assert_eq!(enquired(&newer).as_ref(), Some(&response), "{path:?}");
        }
        for damaged in damaged(&bytes) {
            if let Some(read) = enquired(&damaged) {
                assert_eq!(Ok(read), EnquireResponse::decode(damaged.as_slice()));
            }
        }
    }
}
