//! Deprecated API, implemented on the ordinary decode and apply path.
#![expect(deprecated)]

use proto::ids::{Legs, LogPosition, Timestamp};

use super::commands::resolve::canonical::is_numbered;
use super::model::Outcome;
use super::state::SeatMap;
use super::{Command, CommandBody, Grant, Link, Places, Reply, Span};

/// A hold in canonical form.
#[deprecated(note = "use `Command`")]
#[derive(Clone, Debug, PartialEq)]
pub struct PlainHold(pub(super) Command);

impl PlainHold {
    /// The equivalent command.
    pub fn to_command(&self) -> Command {
        self.0.clone()
    }

    /// The reply for this hold when it is granted at the given time and position.
    pub fn granted(&self, at: Timestamp, pos: LogPosition) -> Outcome {
        let CommandBody::Hold(hold) = &self.0.body else { unreachable!("checked when decoded") };
        Ok(Reply::Held(Grant {
            hold: self.0.id.into(),
            fence: pos.into(),
            expires_at: at.plus_ms(hold.ttl_ms),
            legs: hold.legs.legs(),
            places: Places::Seats(hold.seats.numbers().clone()),
        }))
    }
}

/// A command to prefetch for.
#[deprecated(note = "the shard prefetches internally")]
#[derive(Clone, Copy)]
pub enum Coming<'a> {
    /// A hold that will be applied.
    Hold(&'a PlainHold),
    /// A command that will be applied.
    Command(&'a Command),
    /// A command that will be checked.
    Check(&'a Command),
}

impl<'a> Coming<'a> {
    fn command(self) -> &'a Command {
        match self {
            Self::Hold(PlainHold(command)) | Self::Command(command) | Self::Check(command) => {
                command
            }
        }
    }
}

impl SeatMap {
    /// Applies a new hold if it can be granted; otherwise changes nothing and returns `false`.
    #[deprecated(note = "use `apply`")]
    pub fn grant(&mut self, at: Timestamp, pos: LogPosition, plain: &PlainHold) -> bool {
        let at = at.max(self.clock);
        pos > self.position
            && self.known(at, &plain.0.borrowed()).is_none()
            && self.refuse(at, plain.0.id, &plain.0.body.borrowed()).is_ok()
            && self.apply(at, pos, &plain.0).is_ok()
    }

    /// Prefetches the tables that a command reads. Returns whether there are links to follow.
    #[deprecated(note = "the shard prefetches internally")]
    pub fn prefetch(&self, coming: Coming<'_>, at: Timestamp) -> bool {
        self.prefetch_tables(&coming.command().borrowed(), at)
    }

    /// Prefetches one more level of indirection.
    #[deprecated(note = "the shard prefetches internally")]
    pub fn prefetch_link(&self, link: Link, coming: Coming<'_>, at: Timestamp) {
        self.prefetch_holds(link, &coming.command().borrowed(), at);
    }
}

impl Command {
    /// Whether this is a hold that is canonical except for its legs.
    #[deprecated(note = "use `SeatMap::canonical`")]
    pub fn is_complete_hold(&self) -> bool {
        matches!(&self.body, CommandBody::Hold(hold)
            if is_numbered(&hold.seats.borrowed()) && hold.ttl_ms != 0)
    }

    /// Sets the legs of a hold that covers the whole trip.
    #[deprecated(note = "use `SeatMap::canonical`")]
    pub fn complete(&mut self, whole: Legs) {
        if let CommandBody::Hold(hold) = &mut self.body
            && hold.legs == Span::Whole
        {
            hold.legs = Span::Legs(whole);
        }
    }
}

/// Former name of [`super::InlineVec`].
#[deprecated(note = "renamed to `InlineVec`")]
pub type Few<T, const N: usize> = super::InlineVec<T, N>;
