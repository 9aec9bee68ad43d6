//! Names across updates: the precondition of a command, and the translation of earlier names.
//!
//! A command with a names id runs only while the trip has that id. One without runs on the present
//! names, unless it has bare legs and an update has given a stop index to another stop.
//!
//! # Example
//! A trip calls at Bonn, Mainz and Ulm, and Essen is added in front. The legs 1..2 meant Mainz to
//! Ulm, and now mean Bonn to Mainz. Nothing tells which ride a hold of these legs is for.

use proto::ids::ZoneNo;

use crate::seat_map::model::{
    BodyRef, Cause, ClassUpdate, Conditions, Manage, OpRef, Refusal, Span, Update, ZoneMapping,
    gate,
};
use crate::seat_map::state::SeatMap;

/// Where the stops and zones of an earlier definition are now.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct NameMapping {
    /// The present index of each old stop; `None` if it was removed.
    pub stops: Vec<Option<u16>>,
    /// The present name of each old zone that still exists.
    pub zones: ZoneMapping,
}

impl SeatMap {
    /// The id that a command can require, or `None` before cluster version 6.
    pub fn names_id(&self) -> Option<u64> {
        self.has(gate::NAMES_ID).then_some(self.terms.names_id)
    }

    /// Whether a stop index has stood for different stops, so that it is ambiguous by itself.
    pub fn has_reused_stop_indexes(&self) -> bool {
        self.has_reused_stop_indexes
    }

    /// Composes the mappings of all updates since the trip last had this names id. Returns `None`
    /// if it never had it.
    pub fn map_names(&self, names_id: u64) -> Option<NameMapping> {
        let earlier = self.revisions.iter().map(|old| &old.definition.open);
        let definitions = Vec::from_iter(earlier.chain([&self.open]));
        let first = definitions.iter().rposition(|open| open.names_id() == names_id)?;
        let old = definitions[first];
        let mut stops = Vec::from_iter((0..=old.leg_count()).map(Some));
        let mut zones =
            Vec::from_iter((0..).map(ZoneNo::new).map(Some).take(old.layout.zones().len()));
        for (revision, next) in self.revisions[first..].iter().zip(&definitions[first + 1..]) {
            let update = &revision.definition;
            for stop in &mut stops {
                *stop = stop.and_then(|index| *update.stops.get(usize::from(index))?);
            }
            for zone in &mut zones {
                *zone = zone.and_then(|number| update.layouts(next).zone(number));
            }
        }
        let zones = old.layout.zones().iter().zip(zones).filter_map(|(was, is)| {
            Some((was.name.to_string(), self.layout().zone(is?)?.name.to_string()))
        });
        Some(NameMapping { stops, zones: zones.collect() })
    }

    /// Precedes the resolution of names, so that a vanished seat is reported as a change too.
    #[inline]
    pub(in crate::seat_map) fn check_names(&self, body: &BodyRef<'_>) -> Result<(), Refusal> {
        let OpRef::Batch(commands) = &body.op else { return self.check_names_of_one(body) };
        (0..).zip(commands).try_for_each(|(place, command)| {
            self.check_names_of_one(&command.body)
                .map_err(|refusal| Refusal::InBatch { place, refusal: Box::new(refusal) })
        })
    }

    #[inline]
    fn check_names_of_one(&self, body: &BodyRef<'_>) -> Result<(), Refusal> {
        let if_names = body.conditions().if_names;
        // Almost no trip has the flag, and then the command need not be examined.
        let has_bare_legs = self.has_reused_stop_indexes && has_bare_legs(body);
        self.check_names_of(if_names, has_bare_legs)
    }

    /// Refuses a command whose names may not mean what its caller has read. Legs are bare if they
    /// are given as stop indexes, without the names of both stops. An `if_names` of 0 is none.
    #[inline]
    pub(in crate::seat_map) fn check_names_of(
        &self,
        if_names: u64,
        has_bare_legs: bool,
    ) -> Result<(), Refusal> {
        if if_names == self.terms.names_id {
            return Ok(());
        }
        if if_names != 0 {
            return Err(Cause::NamesChanged(()).into());
        }
        if has_bare_legs && self.has_reused_stop_indexes && self.has(gate::GUARDED_LEGS) {
            return Err(Cause::BareLegs(()).into());
        }
        Ok(())
    }
}

fn has_bare_legs(body: &BodyRef<'_>) -> bool {
    // One named stop does not vouch for the index of the other.
    let is_bare = |legs: Span, stops: &Conditions| {
        legs != Span::Whole && (stops.from_stop.is_empty() || stops.to_stop.is_empty())
    };
    match &body.op {
        OpRef::Hold(hold) => is_bare(hold.legs, body.conditions()),
        OpRef::HoldBest(hold) => is_bare(hold.legs, body.conditions()),
        OpRef::HoldQuantity(hold) => is_bare(hold.legs, body.conditions()),
        OpRef::Block(block) => block.legs != Span::Whole,
        _ => match body.manage() {
            Some(Manage::JoinWaitlist(join)) => is_bare(join.request.legs, &join.conditions),
            Some(Manage::SetClass(update)) => update.names_legs(),
            Some(Manage::SetClasses(all)) => all.changes.iter().any(ClassUpdate::names_legs),
            Some(Manage::Update(update)) => update_has_bare_legs(update),
            _ => false,
        },
    }
}

/// Whether an update selects a stop or the legs of its block by index alone.
fn update_has_bare_legs(update: &Update) -> bool {
    let has_bare_patch =
        update.stop_patches.iter().any(|it| it.stop.is_empty() && it.index.is_some());
    // The indexes of a block refer to the stops that the update itself lists, if it has any.
    let has_bare_block =
        update.stops.is_none() && update.block.as_ref().is_some_and(|it| it.to != 0);
    has_bare_patch || has_bare_block
}
