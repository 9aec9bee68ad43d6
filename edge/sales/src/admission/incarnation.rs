//! A show keeps its id when its trip is deleted and opened again. Passes and places in a queue
//! record the trip's incarnation, so that they do not carry over.

use crate::catalog::shows::Show;

/// As it is stored. Unknown for the oldest shows.
pub fn of(show: &Show) -> Option<i64> {
    show.terms.incarnation.map(u64::cast_signed)
}

pub fn is_current(recorded: Option<i64>, show: &Show) -> bool {
    recorded.zip(of(show)).is_none_or(|(recorded, current)| recorded == current)
}
