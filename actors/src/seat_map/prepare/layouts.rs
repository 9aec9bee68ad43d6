//! Gives a command's layout the form that the log stores, and undoes that to compare a retry.

use std::sync::Arc;

use super::stage;
use crate::seat_map::model::{CommandBody, Layout, Manage, Open, Update};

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

/// The layout with its seats ranked by its stage, if it has a stage and no ranks of its own.
fn ranked_by_stage(layout: &Layout) -> Option<Arc<Layout>> {
    if layout.is_ranked() {
        return None;
    }
    stage::ranks(layout).map(|ranks| Arc::new(layout.clone().with_ranks(ranks)))
}

impl CommandBody {
    /// Ranks the seats of the command's layout by its stage, before the command is logged.
    #[inline]
    pub(crate) fn rank_by_stage(&mut self) {
        let open = match self.base_mut() {
            Self::Open(open) => open,
            Self::Manage(manage) => match &mut **manage {
                Manage::Open(open, _)
                | Manage::OpenDetailed(open, ..)
                | Manage::OpenFromFile(open, ..) => open,
                Manage::Update(update) => return update.rank_by_stage(),
                _ => return,
            },
            _ => return,
        };
        if let Some(layout) = ranked_by_stage(&open.layout) {
            Arc::make_mut(open).layout = layout;
        }
    }
}

impl Update {
    /// See [`CommandBody::rank_by_stage`].
    pub(crate) fn rank_by_stage(&mut self) {
        if let Some(layout) = self.layout.as_deref().and_then(ranked_by_stage) {
            self.layout = Some(layout);
        }
    }
}
