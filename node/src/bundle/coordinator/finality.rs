//! Decides whether the refusal of a command on a bundle is final: whether no other attempt of the
//! command can still run.
//!
//! A part's own answer does not say that, because it concerns one step. The state of the bundle
//! does. Example: the cancel of an open bundle is refused, but a delayed attempt would succeed after
//! a confirm, so that is not final. The cancel of a released bundle is refused for good.

use proto::pb::Problem;

use super::machine::{Goal, Machine};
use super::part::Part;
use super::problems::is_refusal;

pub(super) fn judge(m: &Machine, problem: Problem) -> Problem {
    Problem { is_final: is_refusal(&problem) && is_final(m, &problem), ..problem }
}

fn is_final(m: &Machine, refusal: &Problem) -> bool {
    let lead = m.view.part(&m.view.lead);
    // No step revives a released lead part, and no bundle is confirmed without it.
    let is_aborted = !m.view.is_committed && lead.is_some_and(Part::is_released);
    if is_aborted {
        return true;
    }
    match m.goal {
        // Every attempt holds the lead part first, under the bundle's id.
        Goal::Hold(_) => refusal.is_final && refusal.trip_id == m.view.lead.as_str(),
        // A commit is never undone. It rules out a release, and another confirm adds nothing.
        Goal::Release | Goal::Confirm(_) => m.view.is_committed,
        // An extension or payment needs a live hold, and no part becomes one again.
        Goal::Change { .. } => lead.is_some() && !m.view.any(Part::is_held),
        Goal::Cancel
        | Goal::Join(_)
        | Goal::Announce
        | Goal::Get
        | Goal::Locate
        | Goal::Recover => false,
    }
}
