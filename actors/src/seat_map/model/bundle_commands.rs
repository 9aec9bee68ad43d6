//! Converts between the state of a bundle and the commands that change it.

use proto::ids::{BuyerId, CommandId, HoldId};

use super::arguments::{Seats, Span, ZoneRef};
use super::bundle_links::{BundleIntent, BundleLinks, IntentKind};
use super::bundle_step::JoiningPart;
use super::command::{Command, CommandBody};
use super::operations::{BeginPayment, Extend, Hold, HoldQuantity};

impl BundleIntent {
    /// `None` unless the command is an extension or a payment.
    pub fn of(command: &Command) -> Option<Self> {
        let (kind, duration_ms) = match &command.body {
            CommandBody::Extend(extend) => (IntentKind::Extend, extend.ttl_ms),
            CommandBody::BeginPayment(payment) => (IntentKind::BeginPayment, payment.window_ms),
            _ => return None,
        };
        Some(Self { kind: kind.into(), command_id: command.id.as_bytes().to_vec(), duration_ms })
    }

    /// The inverse of [`BundleIntent::of`].
    pub fn command(&self, hold: HoldId) -> Option<Command> {
        let body = match self.kind() {
            IntentKind::Extend => CommandBody::Extend(Extend { hold, ttl_ms: self.duration_ms }),
            IntentKind::BeginPayment => {
                CommandBody::BeginPayment(BeginPayment { hold, window_ms: self.duration_ms })
            }
            IntentKind::Release | IntentKind::Cancel | IntentKind::Join => return None,
        };
        Some(Command { id: CommandId::from_slice(&self.command_id).ok()?, body })
    }
}

impl JoiningPart {
    /// A hold of the same places, without options.
    pub(crate) fn hold(&self) -> CommandBody {
        let buyer = BuyerId::new(&self.buyer).unwrap_or_default();
        let legs = Span::Whole;
        let ttl_ms = 0;
        if self.seats.is_empty() {
            let zone = ZoneRef::Name(self.zone.as_str().into());
            let quantity = self.quantity;
            return CommandBody::HoldQuantity(HoldQuantity { buyer, zone, quantity, legs, ttl_ms });
        }
        let seats = Seats::Names(self.seats.iter().map(|name| name.as_str().into()).collect());
        CommandBody::Hold(Hold { buyer, seats, legs, ttl_ms })
    }
}

impl CommandBody {
    /// Replaces the [links](super::BundleMark::links) of a hold for a bundle, and returns the old ones.
    pub fn replace_bundle_links(&mut self, links: Option<BundleLinks>) -> Option<BundleLinks> {
        let Self::WithOptions(with) = self else { return None };
        std::mem::replace(&mut with.options.bundle.as_mut()?.links, links)
    }
}
