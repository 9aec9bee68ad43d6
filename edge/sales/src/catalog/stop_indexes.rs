//! Refuses stop indexes without `if_names` once an update has given an index to another stop.
//!
//! The cluster has this rule too, but cannot apply it to the shop's commands, which all have the
//! show's present `names_id`.
//!
//! For example, a trip calls at Bonn, Mainz and Ulm, and staff add Essen in front. The stops 1 to 2
//! meant Mainz to Ulm, and now mean Bonn to Mainz. Nothing tells which ride a request is for.

use std::sync::Arc;

use base::error::{Code, Result};
use client_sdk::pb;
use serde::{Deserialize, Serialize};

use super::names::{self, NamesId};
use super::shows::{Show, Terms};
use crate::app::App;

/// What the updates since a show was published have done to its stop indexes.
#[derive(Clone, Copy, Default, PartialEq, Serialize, Deserialize)]
pub(super) struct StopIndexes {
    are_reused: bool,
    /// Stops were removed from the end, so a new last stop gets one of their indexes.
    was_shortened: bool,
}

impl StopIndexes {
    /// For the `new` terms of a show whose trip may have been updated.
    pub(super) async fn after_update(app: &App, show: &Show, new: &Terms) -> Result<Self> {
        let old = &show.terms;
        let before = old.stop_indexes;
        let pairs = || old.stops.iter().zip(&new.stops);
        let has_other_name = pairs().any(|(old, new)| old.name != new.name);
        // A stop that only has a new name keeps its index.
        let moves_stops = has_other_name && !keeps_indexes(app, show, pairs().count()).await?;
        let refills_end = before.was_shortened && new.stops.len() > old.stops.len();
        Ok(Self {
            are_reused: before.are_reused || moves_stops || refills_end,
            was_shortened: before.was_shortened || new.stops.len() < old.stops.len(),
        })
    }
}

/// Whether the cluster says that the show's first `count` stops still have their indexes.
async fn keeps_indexes(app: &App, show: &Show, count: usize) -> Result<bool> {
    let Some(since) = show.terms.names_id else { return Ok(false) };
    let Some(mapping) = names::mapping(app, show, since).await? else { return Ok(false) };
    let stops = pb::MapNamesResponse::from(mapping).stops;
    Ok(stops.into_iter().take(count).zip(0..).all(|(now, before)| now == before))
}

fn ensure_unambiguous(show: &Show, seen: Option<NamesId>) -> Result<()> {
    if seen.is_none() && show.terms.stop_indexes.are_reused {
        return Err(Code::from(pb::Code::NamesChanged).error(
            "the trip's stops have changed, so an index alone is ambiguous; read the trip, and send \
            its names_id as if_names",
        ));
    }
    Ok(())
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
