//! After a hold, offer or swap, a party has all or none of the seats of each unit that it touched.
//! Late confirms and reseating are exempt. The workload blocks no seats.

use actors::seat_map::{ChangeKind, Manage};

use super::grants::Grants;
use super::{Event, Invariant, Observation, Subject};

#[derive(Default)]
pub(super) struct WholeUnits {
    grants: Grants,
}

impl Invariant for WholeUnits {
    fn name(&self) -> &'static str {
        "whole_units"
    }

    fn demands(&self) -> &'static str {
        "no grant or swap divides a unit"
    }

    fn subject(&self) -> Subject {
        Subject::Decision
    }

    fn observe(&mut self, observation: &Observation<'_>) -> Result<(), String> {
        self.grants.observe(observation);
        Ok(())
    }

    fn look(&mut self, event: &Event<'_>) -> Result<(), String> {
        let Event::Decided { trip, position, command, map, .. } = *event else { return Ok(()) };
        let (grants, units) = (self.grants.take(), map.layout().units());
        if units.is_empty() || !map.policy().whole_units {
            return Ok(());
        }
        let is_step = matches!(command.body.manage(), Some(Manage::Bundle(_)));
        for grant in grants {
            let is_late = grant.change.kind == ChangeKind::Reacquired
                || is_step && grant.options.bundle.is_some();
            let hold = grant.change.hold.and_then(|id| map.view().hold(id));
            let Some(hold) = hold.filter(|_| !is_late) else { continue };
            for unit in grant.change.places.seats().iter().map(|seat| units[seat.index()]) {
                let size = units.iter().filter(|own| **own == unit).count();
                let has = hold.places.seats().iter().filter(|it| units[it.index()] == unit).count();
                if unit != 0 && has != 0 && has != size {
                    let id = hold.id;
                    return Err(format!(
                        "trip {trip} at {position}: hold {id} has {has} of a unit's {size} seats"
                    ));
                }
            }
        }
        Ok(())
    }
}
