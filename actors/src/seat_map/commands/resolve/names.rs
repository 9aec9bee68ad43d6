//! Names across updates: the precondition of a command, and the translation of earlier names.

use proto::ids::ZoneNo;

use crate::seat_map::model::{BodyRef, Cause, OpRef, Refusal, ZoneMapping, gate};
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
        let required = body.conditions().if_names;
        if required == 0 || required == self.terms.names_id {
            return Ok(());
        }
        Err(Cause::NamesChanged(()).into())
    }
}
