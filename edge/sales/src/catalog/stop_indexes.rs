//! Refuses stop indexes without `if_names` once an update has given an index to another stop.
//!
//! For example, a trip calls at Bonn, Mainz and Ulm, and staff add Essen in front. The stops 1 to 2
//! meant Mainz to Ulm, and now mean Bonn to Mainz. Nothing tells which ride a request is for.

use std::sync::Arc;

use base::error::Result;

use super::names::{self, NamesId};
use super::shows::Show;
use crate::app::App;

fn ensure_unambiguous(show: &Show, seen: Option<NamesId>) -> Result<()> {
    NamesId::require_for_indexes(seen, show.terms.reuses_stop_indexes)
}

/// Like [`names::as_seen`], for a request for places that can name its `stops` by their indexes.
pub async fn as_seen(
    app: &App,
    show: Arc<Show>,
    seen: Option<NamesId>,
    stops: [Option<u16>; 2],
) -> Result<Arc<Show>> {
    let show = names::as_seen(app, show, seen).await?;
    if stops.iter().any(Option::is_some) {
        ensure_unambiguous(&show, seen)?;
    }
    Ok(show)
}

/// For a change of the trip that names a stop by its index. Call it after reading the trip whose
/// `names_id` goes with the command.
#[base::boxed]
pub async fn check(app: &App, show: &Show, seen: Option<NamesId>) -> Result<()> {
    let refreshed = names::refreshed(app, show).await?;
    ensure_unambiguous(refreshed.as_ref().unwrap_or(show), seen)
}
