//! The fix for a finding. One mismatch has several causes, and the fault tells them apart.

use super::rule::Rule;
use super::step::{Action, Call, Change, Gate, Step, Strike};

/// The fix for a finding after `cause`, the last step of its phase. A random script has none.
pub(super) fn fix(rule: Rule, cause: Option<Step>) -> &'static str {
    let specific = cause.and_then(|step| match rule {
        _ if step.action == Some(Action::Exchange) => for_exchange(rule),
        Rule::PaidWithoutSeat => for_missing_booking(step),
        Rule::SeatWithoutOrder | Rule::RefundedButSold => for_leftover_booking(step),
        Rule::RetryUnderNewId if step.change().is_some_and(Change::moves_seats) => Some(
            "A replay that is superseded with HOLD_FENCED means that the hold stands on other \
             seats. Continue with it, and keep its id for every retry.",
        ),
        _ => None,
    });
    specific.unwrap_or_else(|| usual(rule))
}

fn for_exchange(rule: Rule) -> Option<&'static str> {
    Some(match rule {
        Rule::PaidWithoutSeat | Rule::SeatWithoutOrder | Rule::TicketForOldSeat => {
            "Store the exchange with its id before the first call, and resend its confirm until it \
             is answered. Then read the order's booking again: the new one, or after a refusal the \
             old one, which may have moved or ended."
        }
        Rule::ChargeNotRefunded => {
            "The confirm of an exchange can be refused after the payment. Refund what was charged \
             for the exchange, and leave the old ticket valid."
        }
        _ => return None,
    })
}

fn for_missing_booking(step: Step) -> Option<&'static str> {
    let is_contested = matches!(step.action, Some(Action::BuyTogether | Action::BuyAgain));
    Some(match (step.gate, step.change()) {
        (None, Some(_)) => {
            "Follow the change feed, and refund the order of every booking that it reports as \
             cancelled."
        }
        (Some((Gate::Lose, Call::Confirm)), Some(_)) => {
            "Issue no ticket from a replay that is superseded: its booking may have ended. Read \
             the booking again, and follow the change feed for later cancels."
        }
        (Some((Gate::Open, _)), _) => {
            "End the order without a ticket if its hold is refused. Only a granted hold proves \
             that a seat is left."
        }
        (None, None) if is_contested => {
            "Give each order its own hold id. An id that two orders share replays the first hold."
        }
        _ => return None,
    })
}

fn for_leftover_booking(step: Step) -> Option<&'static str> {
    Some(match (step.gate, step.strike) {
        _ if step.action == Some(Action::Decline) => {
            "Confirm only after the charge has succeeded, or cancel the booking if it fails."
        }
        (_, Some(Strike::KillService)) => return None,
        (Some((Gate::Lose, Call::Confirm)), Some(Strike::Change(_))) => {
            "HOLD_CONFIRMED means that an earlier confirm succeeded and its booking stands. Issue \
             the ticket for its present seats, and do not refund."
        }
        (Some((Gate::Lose | Gate::Delay, Call::Confirm)), _) => {
            "A confirm that timed out may have succeeded. Resend it until it is answered, before \
             you refund or end the order."
        }
        (Some((_, Call::Cancel)), Some(Strike::Change(_))) => {
            "Cancel the whole booking by its id, because its seats and fence can change. Refund \
             after a refusal only if it says that the booking has ended."
        }
        (None, None) if step.action.is_some_and(Action::is_refund) => {
            "Cancel the booking of the order before you refund it. A journey has one on each trip."
        }
        _ => return None,
    })
}

fn usual(rule: Rule) -> &'static str {
    match rule {
        Rule::PaidWithoutSeat => {
            "Issue the ticket only after the confirm has succeeded. Resend a confirm that has no \
             answer or gets OVERLOADED. Refund if it is refused, or if the booking is cancelled."
        }
        Rule::SeatWithoutOrder => {
            "Store the order with its hold id before the first call, and finish stored orders \
             after a restart. A confirm that timed out may have succeeded."
        }
        Rule::RetryUnderNewId => {
            "Choose the hold id once, store it with the order, and send it with every retry."
        }
        Rule::TicketForOldSeat => {
            "Take the seats from the confirm's reply, and follow the change feed to reissue the \
             tickets of reseated bookings."
        }
        Rule::RefundedButSold => {
            "Store the refund as unfinished until the cancel is acknowledged, and keep resending \
             the cancel, also after a restart."
        }
        Rule::WrongRefund => {
            "Store the hold id with each order, and cancel only that booking for its refund."
        }
        Rule::DuplicateOrder => {
            "Store the request's id under a unique key before anything else, and answer a \
             repeated request with the first order."
        }
        Rule::PartialJourney => {
            "Hold and confirm both trips as one bundle, or end the other part and refund when one \
             part fails."
        }
        Rule::BrokenExchange => {
            "Replace the booking with HoldExchange, and not with a confirm and a cancel. A cancel \
             in the feed that has `replaced_by` is owed no refund."
        }
        Rule::TicketWithoutCharge => {
            "Confirm and issue the ticket only after the provider has accepted the charge. \
             Release the hold if it is declined."
        }
        Rule::ChargedTwice => {
            "Send the order's id as the idempotency key of the charge, so that repeating a step \
             cannot charge again."
        }
        Rule::ChargeNotRefunded => {
            "Store the order before the charge, and charge only after the hold. Refund on every \
             path that ends a charged order without a ticket."
        }
        Rule::RefundedTwice => {
            "Send the order's id as the idempotency key of the refund, and refund only an order \
             that was charged."
        }
    }
}
