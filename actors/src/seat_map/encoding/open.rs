//! Encoding of a trip definition.

use std::sync::Arc;

use super::error::DecodeError;
use super::layout;
use super::tags;
use super::wire::{Reader, flag_if, invalid, put_message, put_moment, put_number, put_text};
use crate::seat_map::model::limits::{MAX_LEGS, MAX_STOP_NAME_BYTES, MAX_TITLE_BYTES};
use crate::seat_map::model::{
    LatePolicy, Layout, LayoutDigest, Open, Replaced, Rules, Stop, TripDetails, ZoneMapping,
};

/// Flags of a stop.
const BOARDING: u8 = 1 << 0;
const ALIGHTING: u8 = 1 << 1;

/// Looks up a layout by digest in the caller's cache or store.
pub type Resolver<'a> = &'a dyn Fn(LayoutDigest) -> Option<Arc<Layout>>;

/// How an encoded trip definition stores its layout.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Layouts {
    /// In full, which makes the encoding self-contained.
    Inline,
    /// By digest. The decoder must already have the layout.
    ByDigest,
}

/// Writes the layout (its digest first), title, stops and rules.
pub(crate) fn put(out: &mut Vec<u8>, open: &Open, layouts: Layouts) {
    let layout = &open.layout;
    out.extend_from_slice(&layout.digest().0);
    match layouts {
        Layouts::ByDigest => out.push(tags::layout::BY_DIGEST),
        Layouts::Inline => {
            out.push(tags::layout::INLINE);
            layout.write_canonical(out);
        }
    }
    put_without_layout(out, open);
}

pub(super) fn put_without_layout(out: &mut Vec<u8>, open: &Open) {
    let Open { title, stops, layout: _, rules } = open;
    put_text(out, title);
    put_stops(out, stops);
    put_rules(out, rules);
}

pub(super) fn put_stops(out: &mut Vec<u8>, stops: &[Stop]) {
    put_number(out, stops.len() as u64);
    for Stop { name, arrives_at, departs_at, boarding, alighting } in stops {
        put_text(out, name);
        put_moment(out, *arrives_at);
        put_moment(out, *departs_at);
        out.push(flag_if(*boarding, BOARDING) | flag_if(*alighting, ALIGHTING));
    }
}

pub(super) fn put_rules(out: &mut Vec<u8>, rules: &Rules) {
    let Rules {
        sale_opens_at,
        sale_closes_at,
        max_seats_per_buyer,
        max_seats_per_hold,
        ttl_min_ms,
        ttl_default_ms,
        ttl_max_ms,
        payment_window_ms,
        hold_cap_ms,
        late,
    } = *rules;
    put_moment(out, sale_opens_at);
    put_moment(out, sale_closes_at);
    put_number(out, max_seats_per_buyer.into());
    put_number(out, max_seats_per_hold.into());
    for ms in [ttl_min_ms, ttl_default_ms, ttl_max_ms, payment_window_ms, hold_cap_ms] {
        put_number(out, ms);
    }
    out.push(put_late(late));
}

/// Reads a trip without running [`Open::check`], whose failures are refusals, not decode errors.
pub(crate) fn get(reader: &mut Reader<'_>, resolver: Resolver<'_>) -> Result<Open, DecodeError> {
    let digest = reader.digest()?;
    let layout = match reader.byte()? {
        tags::layout::BY_DIGEST => resolver(digest).ok_or(DecodeError::UnknownLayout(digest))?,
        tags::layout::INLINE => Arc::new(layout::get(reader)?),
        _ => return invalid("form of the layout"),
    };
    if layout.digest() != digest {
        return invalid("digest of the layout");
    }
    let title = reader.text(MAX_TITLE_BYTES, "title")?.into();
    Ok(Open { title, stops: get_stops(reader)?, layout, rules: get_rules(reader)? })
}

/// Passes over a trip that names its layout by digest, and returns that digest.
pub(crate) fn skip(reader: &mut Reader<'_>) -> Result<LayoutDigest, DecodeError> {
    let digest = reader.digest()?;
    if reader.byte()? != tags::layout::BY_DIGEST {
        return invalid("form of the layout");
    }
    reader.text(MAX_TITLE_BYTES, "title")?;
    get_stops(reader)?;
    get_rules(reader)?;
    Ok(digest)
}

pub(super) fn get_stops(reader: &mut Reader<'_>) -> Result<Box<[Stop]>, DecodeError> {
    let count = reader.count(MAX_LEGS + 1, "number of stops")?;
    // Allocate the exact capacity, since the trip retains the stops.
    let mut stops = Vec::with_capacity(count);
    for _ in 0..count {
        stops.push(get_stop(reader)?);
    }
    Ok(stops.into())
}

pub(super) fn get_rules(reader: &mut Reader<'_>) -> Result<Rules, DecodeError> {
    Ok(Rules {
        sale_opens_at: reader.moment()?,
        sale_closes_at: reader.moment()?,
        max_seats_per_buyer: reader.small("seats per buyer")?,
        max_seats_per_hold: reader.small("seats per hold")?,
        ttl_min_ms: reader.number()?,
        ttl_default_ms: reader.number()?,
        ttl_max_ms: reader.number()?,
        payment_window_ms: reader.number()?,
        hold_cap_ms: reader.number()?,
        late: get_late(reader.byte()?)?,
    })
}

fn get_stop(reader: &mut Reader<'_>) -> Result<Stop, DecodeError> {
    let name = reader.text(MAX_STOP_NAME_BYTES, "stop name")?.into();
    let arrives_at = reader.moment()?;
    let departs_at = reader.moment()?;
    let flags = reader.byte()?;
    if flags & !(BOARDING | ALIGHTING) != 0 {
        return invalid("flags of a stop");
    }
    let boarding = flags & BOARDING != 0;
    let alighting = flags & ALIGHTING != 0;
    Ok(Stop { name, arrives_at, departs_at, boarding, alighting })
}

pub(crate) fn put_late(late: LatePolicy) -> u8 {
    match late {
        LatePolicy::Refuse => tags::late::REFUSE,
        LatePolicy::Reacquire => tags::late::REACQUIRE,
    }
}

pub(crate) fn get_late(byte: u8) -> Result<LatePolicy, DecodeError> {
    match byte {
        tags::late::REFUSE => Ok(LatePolicy::Refuse),
        tags::late::REACQUIRE => Ok(LatePolicy::Reacquire),
        _ => invalid("late policy"),
    }
}

/// Ends a replaced definition, unless it is empty. It is empty before cluster version 4.
#[derive(PartialEq, prost::Message)]
struct ReplacedExt {
    #[prost(message, required, tag = "1")]
    details: TripDetails,
    #[prost(btree_map = "string, string", tag = "2")]
    zones: ZoneMapping,
    #[prost(bool, tag = "3")]
    reuses_seat_names: bool,
}

/// Writes a definition that an update replaced. A removed stop is 0, others their new index plus 1.
pub(crate) fn put_replaced(out: &mut Vec<u8>, replaced: &Replaced) {
    let Replaced { open, policy, details, stops, zones, reuses_seat_names } = replaced;
    put(out, open, Layouts::ByDigest);
    put_message(out, policy);
    stops.iter().for_each(|stop| put_number(out, stop.map_or(0, |stop| u64::from(stop) + 1)));
    let ext = ReplacedExt {
        details: TripDetails::clone(details),
        zones: zones.clone(),
        reuses_seat_names: *reuses_seat_names,
    };
    if ext != ReplacedExt::default() {
        put_message(out, &ext);
    }
}

/// Reads a replaced definition, which must be the last value of `reader`.
pub(crate) fn get_replaced(
    reader: &mut Reader<'_>,
    resolver: Resolver<'_>,
) -> Result<Replaced, DecodeError> {
    let open = get(reader, resolver)?;
    let policy = reader.message()?;
    if open.check().is_err() || resolver(open.layout.digest()).is_none() {
        return invalid("trip");
    }
    let stops = open.stops.iter().map(|_| Ok(reader.small::<u16>("stop")?.checked_sub(1)));
    let stops = stops.collect::<Result<_, _>>()?;
    let ext = (!reader.is_at_end()).then(|| reader.message()).transpose()?;
    if ext == Some(ReplacedExt::default()) {
        return invalid("set of tagged fields");
    }
    let ReplacedExt { details, zones, reuses_seat_names } = ext.unwrap_or_default();
    Ok(Replaced {
        open: Arc::new(open),
        policy,
        details: Arc::new(details),
        stops,
        zones,
        reuses_seat_names,
    })
}
