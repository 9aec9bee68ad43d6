//! Encoding of a trip's update. Stops, rules and the layout are embedded in their own encodings.

use std::sync::Arc;

use proto::ids::HoldId;

use super::error::DecodeError;
use super::wire::{from_bytes, invalid, to_bytes};
use super::{layout, open};
use crate::seat_map::model::{
    FileHash, NewBlock, OtherZone, RuleScope, RuleSet, StopDetails, StopPatch, Suspension,
    TripPolicy, Update, ZoneMapping,
};

#[derive(prost::Message)]
pub(super) struct StoredUpdate {
    #[prost(string, optional, tag = "1")]
    title: Option<String>,
    #[prost(bytes = "vec", optional, tag = "2")]
    stops: Option<Vec<u8>>,
    #[prost(bool, tag = "3")]
    rename_stops: bool,
    #[prost(bytes = "vec", optional, tag = "4")]
    rules: Option<Vec<u8>>,
    #[prost(message, optional, tag = "5")]
    policy: Option<TripPolicy>,
    #[prost(bool, tag = "20")]
    may_omit_selection_rules: bool,
    #[prost(message, repeated, tag = "6")]
    capacities: Vec<StoredCapacity>,
    #[prost(bytes = "vec", optional, tag = "7")]
    layout: Option<Vec<u8>>,
    #[prost(bool, tag = "8")]
    force: bool,
    #[prost(uint64, optional, tag = "9")]
    if_version: Option<u64>,
    #[prost(fixed64, optional, tag = "10")]
    source: Option<u64>,
    #[prost(message, repeated, tag = "11")]
    stop_details: Vec<StopDetails>,
    #[prost(string, optional, tag = "12")]
    source_key: Option<String>,
    #[prost(btree_map = "string, string", tag = "13")]
    zone_mapping: ZoneMapping,
    #[prost(bool, optional, tag = "15")]
    keep_seats: Option<bool>,
    #[prost(fixed64, optional, tag = "14")]
    if_plan: Option<u64>,
    #[prost(uint32, optional, tag = "16")]
    departed_stops: Option<u32>,
    #[prost(bool, tag = "17")]
    keep_past_departures: bool,
    #[prost(bool, tag = "18")]
    shorten_rides: bool,
    #[prost(fixed64, optional, tag = "19")]
    layout_file: Option<u64>,
    #[prost(uint32, optional, tag = "21")]
    named_rules: Option<u32>,
    #[prost(uint32, optional, tag = "22")]
    given_rules: Option<u32>,
    #[prost(bool, tag = "23")]
    displace: bool,
    #[prost(message, repeated, tag = "24")]
    stop_patches: Vec<StopPatch>,
    #[prost(message, optional, tag = "25")]
    block: Option<NewBlock>,
    #[prost(bytes = "vec", repeated, tag = "26")]
    unblock: Vec<Vec<u8>>,
    #[prost(message, repeated, tag = "27")]
    other_zones: Vec<OtherZone>,
    #[prost(message, repeated, tag = "28")]
    suspend: Vec<Suspension>,
    #[prost(string, repeated, tag = "29")]
    resume: Vec<String>,
}

#[derive(prost::Message)]
struct StoredCapacity {
    #[prost(string, tag = "1")]
    zone: String,
    #[prost(uint32, tag = "2")]
    capacity: u32,
}

pub(super) fn store_update(update: &Update) -> StoredUpdate {
    let Update {
        title,
        stops,
        rename_stops,
        keep_seats,
        rules,
        rule_scope,
        may_omit_selection_rules,
        capacities,
        layout,
        layout_file,
        force,
        displace,
        stop_patches,
        block,
        unblock,
        other_zones,
        suspend,
        resume,
        if_version,
        source,
        stop_details,
        source_key,
        zone_mapping,
        if_plan,
        departed_stops,
        keep_past_departures,
        shorten_rides,
    } = update;
    let (named_rules, given_rules) = match *rule_scope {
        RuleScope::All => (None, None),
        RuleScope::Named(named) => (Some(named.0), None),
        RuleScope::Given(given) => (None, Some(given.0)),
    };
    StoredUpdate {
        named_rules,
        given_rules,
        title: title.as_deref().map(String::from),
        stops: stops.as_ref().map(|stops| to_bytes(|out| open::put_stops(out, stops))),
        rename_stops: *rename_stops,
        keep_seats: *keep_seats,
        rules: rules.as_ref().map(|(rules, _)| to_bytes(|out| open::put_rules(out, rules))),
        policy: rules.as_ref().map(|(_, policy)| *policy),
        may_omit_selection_rules: *may_omit_selection_rules,
        capacities: capacities
            .iter()
            .map(|(zone, capacity)| StoredCapacity { zone: zone.to_string(), capacity: *capacity })
            .collect(),
        layout: layout.as_ref().map(|layout| to_bytes(|out| layout.write_canonical(out))),
        layout_file: layout_file.map(|file| file.0),
        force: *force,
        displace: *displace,
        stop_patches: stop_patches.clone(),
        block: block.clone(),
        unblock: unblock.iter().map(|id| id.as_bytes().to_vec()).collect(),
        other_zones: other_zones.clone(),
        suspend: suspend.clone(),
        resume: resume.clone(),
        if_version: *if_version,
        source: *source,
        stop_details: stop_details.clone(),
        source_key: source_key.clone(),
        zone_mapping: zone_mapping.clone(),
        if_plan: *if_plan,
        departed_stops: *departed_stops,
        keep_past_departures: *keep_past_departures,
        shorten_rides: *shorten_rides,
    }
}

pub(super) fn load_update(stored: StoredUpdate) -> Result<Update, DecodeError> {
    let rules = match (stored.rules, stored.policy) {
        (Some(rules), Some(policy)) => Some((from_bytes(&rules, open::get_rules)?, policy)),
        (None, None) => None,
        _ => return invalid("set of rules"),
    };
    let rule_scope = match (stored.named_rules, stored.given_rules) {
        (None, None) => RuleScope::All,
        (Some(bits), None) => RuleScope::Named(RuleSet(bits)),
        (None, Some(bits)) => RuleScope::Given(RuleSet(bits)),
        (Some(_), Some(_)) => return invalid("scope of rules"),
    };
    Ok(Update {
        title: stored.title.map(Box::from),
        stops: stored.stops.map(|bytes| from_bytes(&bytes, open::get_stops)).transpose()?,
        rename_stops: stored.rename_stops,
        keep_seats: stored.keep_seats,
        rules,
        rule_scope,
        may_omit_selection_rules: stored.may_omit_selection_rules,
        capacities: stored
            .capacities
            .into_iter()
            .map(|new| (new.zone.into(), new.capacity))
            .collect(),
        layout: stored
            .layout
            .map(|bytes| from_bytes(&bytes, layout::get))
            .transpose()?
            .map(Arc::new),
        layout_file: stored.layout_file.map(FileHash),
        force: stored.force,
        displace: stored.displace,
        stop_patches: stored.stop_patches,
        block: stored.block,
        unblock: stored
            .unblock
            .iter()
            .map(|id| HoldId::from_slice(id).or(invalid("block id")))
            .collect::<Result<_, _>>()?,
        other_zones: stored.other_zones,
        suspend: stored.suspend,
        resume: stored.resume,
        if_version: stored.if_version,
        source: stored.source,
        stop_details: stored.stop_details,
        source_key: stored.source_key,
        zone_mapping: stored.zone_mapping,
        if_plan: stored.if_plan,
        departed_stops: stored.departed_stops,
        keep_past_departures: stored.keep_past_departures,
        shorten_rides: stored.shorten_rides,
    })
}
