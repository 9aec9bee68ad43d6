//! Gives a command's layout the form that the log stores, and undoes that to compare a retry.

use std::sync::Arc;

use super::stage;
use crate::seat_map::model::{ClusterVersion, CommandBody, Layout, Manage, Open, Update, gate};

/// The definition without its layout's geometry.
pub(crate) fn without_geometry(open: &Arc<Open>) -> Arc<Open> {
    if open.layout.geometry().is_none() {
        return Arc::clone(open);
    }
    let layout = Arc::new((*open.layout).clone().with_geometry(None));
    Arc::new(Open { layout, ..(**open).clone() })
}

/// The definition without the ranks that admission derives from a stage.
pub(crate) fn without_stage_ranks(open: &Arc<Open>) -> Arc<Open> {
    if stage::ranks(&open.layout).is_none_or(|ranks| ranks != open.layout.ranks()) {
        return Arc::clone(open);
    }
    let layout = Arc::new((*open.layout).clone().with_ranks(Vec::new()));
    Arc::new(Open { layout, ..(**open).clone() })
}

/// The layout as a cluster of this version stores it, if that differs. Below version 4 it has no
/// geometry. From version 5 on, the seats of an unranked hall are ranked by its stage.
fn adapted(layout: &Layout, version: ClusterVersion) -> Option<Arc<Layout>> {
    layout.geometry()?;
    if !version.has(gate::GEOMETRY) {
        Some(Arc::new(layout.clone().with_geometry(None)))
    } else if version.has(gate::STAGE_RANKS) && !layout.is_ranked() {
        stage::ranks(layout).map(|ranks| Arc::new(layout.clone().with_ranks(ranks)))
    } else {
        None
    }
}

impl CommandBody {
    /// Prepares the command's layout for the log. Returns whether that changed it.
    #[inline]
    pub(crate) fn adapt_layout(&mut self, version: ClusterVersion) -> bool {
        let open = match self.base_mut() {
            Self::Open(open) => open,
            Self::Manage(manage) => match &mut **manage {
                Manage::Open(open, _) | Manage::OpenDetailed(open, ..) => open,
                Manage::Update(update) => return update.adapt_layout(version),
                _ => return false,
            },
            _ => return false,
        };
        let Some(layout) = adapted(&open.layout, version) else { return false };
        Arc::make_mut(open).layout = layout;
        true
    }
}

impl Update {
    /// See [`CommandBody::adapt_layout`].
    pub(crate) fn adapt_layout(&mut self, version: ClusterVersion) -> bool {
        let Some(layout) = self.layout.as_ref().and_then(|it| adapted(it, version)) else {
            return false;
        };
        self.layout = Some(layout);
        true
    }
}
