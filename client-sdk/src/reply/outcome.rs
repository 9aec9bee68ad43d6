//! Relates a command's result to the present state of its hold.

use bytes::Bytes;
use proto::pb::pipeline_command::Command;
use proto::pb::pipeline_reply::Reply;
use proto::pb::{self, Code, HoldState, Problem};

use crate::error::{Error, Refusal};

/// A command's original result, and whether it still applies.
#[derive(Clone, Debug, PartialEq)]
#[non_exhaustive]
pub struct Outcome<T> {
    /// The result of the first execution.
    pub value: T,
    /// Whether an earlier attempt or call with the same id executed the command.
    pub replayed: bool,
    /// The hold's present state. `None` if the command has no single hold, or the hold is no
    /// longer retained.
    pub state: Option<HoldState>,
    /// Whether the hold or block has since ended, lost or changed places, or changed its buyer.
    pub superseded: bool,
    /// The hold's present places. If a new hold or a confirm has none here, they are exactly those
    /// that were granted.
    pub places: Option<Box<pb::HoldPlaces>>,
    /// The fare class of a new hold or waitlist offer, if it has one.
    pub fare_class: Option<String>,
    /// Whether an earlier attempt of this client may have executed the pipelined command.
    pub(crate) resent: bool,
    /// Set if `value` promises places and is superseded.
    refusal: Option<Box<Refusal>>,
}

impl<T> Outcome<T> {
    /// Returns the outcome unchanged if the caller may act on it.
    ///
    /// # Errors
    /// Fails with [`Error::Refused`] if the result promises places and is superseded.
    pub fn check(self) -> Result<Self, Error> {
        match self.refusal {
            Some(refusal) => Err(Error::Refused(refusal)),
            None => Ok(self),
        }
    }

    /// Like [`Outcome::check`], but returns only the value.
    pub fn into_current(self) -> Result<T, Error> {
        Ok(self.check()?.value)
    }

    /// Whether a trip update or a swap has given the hold other places than it was granted.
    #[must_use]
    pub fn moved(&self) -> bool {
        self.places.as_ref().is_some_and(|places| places.moved)
    }

    /// The seats of a split booking between its seat changes, in travel order. Empty for any other
    /// hold. [`Held::seats`](crate::Held) covers only the first segment.
    #[must_use]
    pub fn segments(&self) -> &[pb::SeatSegment] {
        self.places.as_ref().map_or(&[], |places| &places.segments)
    }

    /// What was sold, if the hold's places differ from that.
    #[must_use]
    pub fn ride(&self) -> Option<&pb::Ride> {
        self.places.as_ref()?.ride.as_deref()
    }

    /// Whether this client created the hold and no other request is known to use it.
    pub(crate) fn is_own(&self) -> bool {
        !self.replayed || self.resent && self.state == Some(HoldState::Held)
    }

    pub(crate) fn new(value: T, replayed: bool) -> Self {
        Self {
            value,
            replayed,
            state: None,
            superseded: false,
            places: None,
            fare_class: None,
            resent: false,
            refusal: None,
        }
    }

    pub(crate) fn with_places(self, places: Option<Box<pb::HoldPlaces>>) -> Self {
        Self { places, ..self }
    }

    pub(crate) fn with_class(self, name: &str) -> Self {
        Self { fare_class: (!name.is_empty()).then(|| name.to_owned()), ..self }
    }

    pub(crate) fn with_state(self, state: HoldState, superseded: bool) -> Self {
        Self { state: (state != HoldState::Unspecified).then_some(state), superseded, ..self }
    }

    /// Marks a result that promises a hold's places. `if_live` is the code for a hold that has
    /// changed but not ended.
    pub(crate) fn promising(self, if_live: Code, position: Option<pb::Position>) -> Self {
        let (code, reason) = match self.state {
            Some(HoldState::Cancelled) => (Code::HoldCancelled, "the booking has been cancelled"),
            Some(HoldState::Released) => (Code::HoldReleased, "the hold has been released"),
            Some(HoldState::Expired) => (Code::HoldExpired, "the hold has expired"),
            Some(HoldState::Confirmed) => (if_live, "the booking's places or buyer have changed"),
            Some(HoldState::Held | HoldState::Paying) => {
                (if_live, "the hold's places have changed")
            }
            Some(HoldState::Unspecified) | None => (Code::UnknownHold, "the hold has ended"),
        };
        self.refuse_if_superseded(code, reason, position)
    }

    fn refuse_if_superseded(
        mut self,
        code: Code,
        reason: &str,
        position: Option<pb::Position>,
    ) -> Self {
        if self.superseded {
            let problem = Problem { position, replayed: true, ..Problem::new(code, "") };
            let message = format!("the command succeeded earlier, but {reason} since");
            let refusal = Refusal::new(problem, message);
            self.refusal = Some(Box::new(Refusal {
                superseded: true,
                state: self.state,
                places: self.places.clone(),
                ..refusal
            }));
        }
        self
    }

    pub(crate) fn try_map<U>(
        self,
        convert: impl FnOnce(T) -> Result<U, Error>,
    ) -> Result<Outcome<U>, Error> {
        let Self { value, replayed, state, superseded, places, fare_class, resent, refusal } = self;
        Ok(Outcome {
            value: convert(value)?,
            replayed,
            state,
            superseded,
            places,
            fare_class,
            resent,
            refusal,
        })
    }
}

/// Reads the status fields of a pipeline reply.
pub(crate) fn status(command: &Command, reply: &Reply) -> Outcome<()> {
    let plain = |replayed| Outcome::new((), replayed);
    macro_rules! of_hold {
        ($reply:ident) => {
            plain($reply.replayed)
                .with_state($reply.state(), $reply.superseded)
                .with_places($reply.places.clone())
        };
    }
    match reply {
        Reply::Held(r) => {
            of_hold!(r).with_class(&r.fare_class).promising(Code::HoldFenced, r.position)
        }
        Reply::Extended(r) => of_hold!(r).promising(Code::HoldFenced, r.position),
        Reply::PaymentBegun(r) => of_hold!(r).promising(Code::HoldFenced, r.position),
        Reply::Swapped(r) => of_hold!(r).promising(Code::HoldFenced, r.position),
        // The booking stands, and callers refund the payment on any other code.
        Reply::Confirmed(r) => of_hold!(r).promising(Code::HoldConfirmed, r.position),
        Reply::Cancelled(r) => of_hold!(r),
        Reply::Released(r) => plain(r.replayed).with_state(r.state(), false),
        Reply::Blocked(r) => {
            let reason = "places of the block have been unblocked or moved";
            let status = Outcome { superseded: r.superseded, ..plain(r.replayed) };
            status.refuse_if_superseded(Code::UnknownBlock, reason, r.position)
        }
        Reply::Unblocked(r) => Outcome { superseded: r.superseded, ..plain(r.replayed) },
        Reply::SaleSet(r) => plain(r.replayed),
        Reply::Opened(r) => plain(r.replayed),
        Reply::Problem(r) => plain(r.replayed),
        Reply::Batch(r) => batch_status(command, r),
        Reply::Hold(_) | Reply::Enquired(_) => plain(false),
    }
}

/// A batch is superseded if one of its commands is, unless the batch itself ended that hold.
fn batch_status(command: &Command, response: &pb::BatchResponse) -> Outcome<()> {
    let mut batch = Outcome::new((), response.replayed);
    let Command::Batch(request) = command else { return batch };
    let mut ended = Vec::new();
    for (command, reply) in request.commands.iter().zip(&response.replies).rev() {
        let (Some(command), Some(reply)) = (&command.command, &reply.reply) else { continue };
        let part = status(command, reply);
        if let Reply::Released(_)
        | Reply::Cancelled(pb::CancelResponse { left: 0, .. })
        | Reply::Unblocked(pb::UnblockResponse { left: 0, .. }) = reply
        {
            ended.push(subject(command));
        } else if part.superseded && !ended.contains(&subject(command)) {
            batch.superseded = true;
            batch.refusal = part.refusal.or(batch.refusal);
        }
    }
    batch
}

/// The id of the hold or block that a command acts on.
fn subject(command: &Command) -> Option<&Bytes> {
    let (id, target) = command.ids();
    let is_for_trip =
        matches!(command, Command::SetSale(_) | Command::OpenTrip(_) | Command::Batch(_));
    (!is_for_trip).then_some(target.unwrap_or(id))
}
