//! After a hold, offer or swap, a party has all or none of the seats of each unit that it touched.
//! Late confirms and reseating are exempt. The workload blocks no seats.

use actors::seat_map::{ChangeKind, HoldView, Manage, Places, SeatMap};

use super::grants::{Decision, GrantRule};

#[derive(Default)]
pub(super) struct WholeUnits;

impl GrantRule for WholeUnits {
    const NAME: &str = "whole_units";
    const DEMANDS: &str = "no grant or swap divides a unit";

    fn check(&mut self, decision: &Decision<'_>) -> Result<(), String> {
        let Decision { command, map, ref grants, ref sharing, .. } = *decision;
        if map.layout().units().is_empty() || !map.policy().whole_units {
            return Ok(());
        }
        let is_step = matches!(command.body.manage(), Some(Manage::Bundle(_)));
        for grant in grants {
            let is_late = grant.change.kind == ChangeKind::Reacquired
                || is_step && grant.options.bundle.is_some();
            if !is_late && let Some(hold) = grant.change.hold.and_then(|id| map.view().hold(id)) {
                check(map, &hold, &grant.change.places)?;
            }
        }
        sharing.iter().try_for_each(|part| check(map, &part.hold, &part.hold.places))
    }
}

fn check(map: &SeatMap, hold: &HoldView, touched: &Places) -> Result<(), String> {
    let units = map.layout().units();
    for unit in touched.seats().iter().map(|seat| units[seat.index()]) {
        let size = units.iter().filter(|own| **own == unit).count();
        let has = hold.places.seats().iter().filter(|it| units[it.index()] == unit).count();
        if unit != 0 && has != 0 && has != size {
            let id = hold.id;
            return Err(format!("hold {id} has {has} of a unit's {size} seats"));
        }
    }
    Ok(())
}
