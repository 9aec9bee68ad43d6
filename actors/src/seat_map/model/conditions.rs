//! Optional fields that are checked when a command runs, and are not kept with its hold.

use proto::commands::CommandKind;
use proto::ids::SeatNo;

use super::invalid_option::InvalidOption;
use super::limits::{MAX_SEATS, MAX_STOP_NAME_BYTES};

/// The stops and excluded seats of a hold, the fence of a cancel, the names id of any command that
/// names places, or the revision of any command on a booking.
#[derive(Clone, PartialEq, Eq, prost::Message)]
#[non_exhaustive]
pub struct Conditions {
    /// The boarding stop by id, station or name. With [`super::Span::Whole`] it selects the legs;
    /// otherwise the legs must begin there.
    #[prost(string, tag = "1")]
    pub from_stop: String,
    /// Likewise, the alighting stop.
    #[prost(string, tag = "2")]
    pub to_stop: String,
    /// The fence that the booking must have.
    #[prost(uint64, optional, tag = "3")]
    pub fence: Option<u64>,
    /// The seats that a best-available hold must not choose: bit `n % 8` of byte `n / 8` for seat
    /// `n`. They are not part of the fingerprint, so a retry may have others.
    #[prost(bytes = "vec", tag = "4")]
    pub unavailable: Vec<u8>,
    /// The [names id](super::Open::names_id) that the trip must have, or 0 to skip the check. It is
    /// not part of the fingerprint either.
    #[prost(fixed64, tag = "5")]
    pub if_names: u64,
    /// The revision that the hold or booking must have, or 0 to skip the check. It is not part of
    /// the fingerprint. Needs cluster version 8.
    #[prost(uint64, tag = "6")]
    pub if_revision: u64,
}

impl Conditions {
    pub(crate) const NONE: &Self = &Self {
        from_stop: String::new(),
        to_stop: String::new(),
        fence: None,
        unavailable: Vec::new(),
        if_names: 0,
        if_revision: 0,
    };

    /// Whether no field is set.
    pub fn is_empty(&self) -> bool {
        self.if_names == 0 && self.if_revision == 0 && self.has_only_guards()
    }

    /// Whether no field is set but those that a retry may change: the names id and the revision.
    pub(crate) fn has_only_guards(&self) -> bool {
        !self.names_stops() && self.fence.is_none() && self.unavailable.is_empty()
    }

    #[inline]
    pub(crate) fn excludes(&self, seat: SeatNo) -> bool {
        let byte = self.unavailable.get(seat.index() / 8);
        byte.is_some_and(|byte| byte >> (seat.index() % 8) & 1 == 1)
    }

    pub(crate) fn names_stops(&self) -> bool {
        !self.from_stop.is_empty() || !self.to_stop.is_empty()
    }

    /// Checks conditions that are not empty for a kind of command.
    pub(crate) fn validate_for(&self, kind: CommandKind) -> Result<(), InvalidOption> {
        let changes_a_booking = matches!(
            kind,
            CommandKind::Extend
                | CommandKind::BeginPayment
                | CommandKind::Confirm
                | CommandKind::Release
                | CommandKind::Cancel
                | CommandKind::Swap
                | CommandKind::Transfer
        );
        let has_only_revision = self.if_names == 0 && self.has_only_guards();
        let (field, reason) = match kind {
            _ if self.if_revision != 0 && !changes_a_booking => {
                ("if_revision", "applies only to commands on a hold or booking")
            }
            _ if has_only_revision => return Ok(()),
            CommandKind::HoldBest => return self.validate_stops(),
            _ if !self.unavailable.is_empty() => {
                ("unavailable", "applies only to best-available holds")
            }
            CommandKind::Hold | CommandKind::HoldQuantity => return self.validate_stops(),
            CommandKind::Cancel if !self.names_stops() => return Ok(()),
            CommandKind::Swap
            | CommandKind::Block
            | CommandKind::Unblock
            | CommandKind::JoinWaitlist
            | CommandKind::SetChannel
            | CommandKind::SetClass
            | CommandKind::SetClasses
            | CommandKind::UpdateTrip
                if self.has_only_guards() =>
            {
                return Ok(());
            }
            _ => ("conditions", "do not apply to this command"),
        };
        Err(InvalidOption { field, reason: reason.into() })
    }

    /// Checks the conditions that a waitlist entry keeps.
    pub(crate) fn validate_entry(&self) -> Result<(), InvalidOption> {
        if self.if_names != 0 || self.if_revision != 0 {
            let reason = "belongs to the command, not to its waitlist entry".into();
            return Err(InvalidOption { field: "if_names", reason });
        }
        self.validate_stops()
    }

    fn validate_stops(&self) -> Result<(), InvalidOption> {
        let Self { from_stop, to_stop, fence, unavailable, if_names: _, if_revision: _ } = self;
        if unavailable.len() > MAX_SEATS.div_ceil(8) {
            let reason = "has more seats than any layout".into();
            return Err(InvalidOption { field: "unavailable", reason });
        }
        if fence.is_some() {
            return Err(InvalidOption { field: "fence", reason: "applies only to cancels".into() });
        }
        InvalidOption::check_text("from_stop", from_stop, MAX_STOP_NAME_BYTES)?;
        InvalidOption::check_text("to_stop", to_stop, MAX_STOP_NAME_BYTES)
    }
}
