//! One view of the three encodings of the command that opens a trip.

use std::sync::Arc;

use super::borrowed::{BodyRef, OpRef};
use super::command::CommandBody;
use super::details::TripDetails;
use super::file_hash::FileHash;
use super::manage::Manage;
use super::open::Open;
use super::policy::TripPolicy;
use super::restore::{RestoreAction, RestoreStep, Source};

/// The whole definition of a new trip.
#[derive(Clone, Copy)]
pub(crate) struct Opening<'a> {
    pub(crate) open: &'a Arc<Open>,
    pub(crate) policy: TripPolicy,
    pub(crate) details: Option<&'a Arc<TripDetails>>,
}

impl<'a> Opening<'a> {
    /// A trip without a policy or details.
    pub(crate) fn plain(open: &'a Arc<Open>) -> Self {
        Self { open, policy: TripPolicy::default(), details: None }
    }

    pub(crate) fn details_or_default(self) -> Arc<TripDetails> {
        self.details.cloned().unwrap_or_default()
    }
}

impl CommandBody {
    /// Opens a trip, in the encoding that needs the lowest cluster version.
    #[doc(hidden)]
    pub fn open(open: Arc<Open>, policy: TripPolicy, details: TripDetails) -> Self {
        if policy == TripPolicy::default() && details.is_empty() {
            Self::Open(open)
        } else {
            Manage::open(open, policy, details).into()
        }
    }

    /// The definition, if the command opens a trip.
    pub fn opens(&self) -> Option<(&Arc<Open>, TripPolicy)> {
        match self {
            Self::Open(open) => Some((open, TripPolicy::default())),
            _ => self.manage()?.opening().map(|opening| (opening.open, opening.policy)),
        }
    }
}

impl BodyRef<'_> {
    #[inline]
    pub(crate) fn opening(&self) -> Option<Opening<'_>> {
        match &self.op {
            OpRef::Open(open) => Some(Opening::plain(open)),
            _ => self.manage()?.opening(),
        }
    }

    /// The file that the command's layout was read from.
    pub(crate) fn layout_file(&self) -> Option<FileHash> {
        match self.manage()? {
            Manage::OpenFromFile(.., file) => Some(*file),
            Manage::Update(update) => update.layout_file,
            _ => None,
        }
    }
}

impl Manage {
    pub(crate) fn opening(&self) -> Option<Opening<'_>> {
        let (open, &policy, details) = match self {
            Self::Open(open, policy) => (open, policy, None),
            Self::OpenDetailed(open, policy, details) => (open, policy, Some(details)),
            Self::OpenFromFile(open, policy, details, _) => (open, policy, Some(details)),
            Self::Restore(step) => return step.opening(),
            _ => return None,
        };
        Some(Opening { open, policy, details })
    }

    /// Whether it opens a trip that has suspensions.
    pub(super) fn opens_suspended(&self) -> bool {
        let details = self.opening().and_then(|opening| opening.details);
        details.is_some_and(|details| !details.suspensions.is_empty())
    }
}

impl RestoreStep {
    fn opening(&self) -> Option<Opening<'_>> {
        let RestoreAction::Open { source, .. } = &self.action else { return None };
        Some(source.opening())
    }
}

impl Source {
    pub(crate) fn opening(&self) -> Opening<'_> {
        Opening { open: &self.open, policy: self.policy, details: Some(&self.details) }
    }
}
