//! The options that let an update take places, and the advice on which one a plan needs.

use client_sdk::pb::{self, HoldState};

use super::plan_id::id_text;

/// The first cluster version that keeps displaced bookings and patches single stops.
const DISRUPTIONS_VERSION: u32 = 8;

/// Whether the trip's shard accepts `displace` and stop patches yet.
pub(super) fn handles_disruptions(trip: &pb::GetTripResponse) -> bool {
    trip.cluster_version >= DISRUPTIONS_VERSION
}

#[derive(Clone, Copy, Debug, clap::Args)]
pub(super) struct Consent {
    /// Accept the plan's losses, and keep the bookings that do not fit. They get places as soon as
    /// there are any. Unpaid holds and blocks that do not fit end.
    #[arg(long)]
    pub(super) displace: bool,
    /// Like --displace, but end the bookings that get no place and are not on board.
    #[arg(long, conflicts_with = "displace")]
    pub(super) force: bool,
}

impl Consent {
    pub(super) fn is_given(self) -> bool {
        self.displace || self.force
    }

    /// Whether the hold, booking or block ends if its plan is applied.
    pub(super) fn ends(self, one: &pb::Move) -> bool {
        let cannot_be_kept = !one.unfit_reason.is_empty() && !one.is_kept;
        cannot_be_kept || self.force && one.ends_if_forced
    }

    /// Names the options that apply exactly this plan, the gentlest consent first.
    pub(super) fn how_to_apply(
        self,
        plan: &pb::PreviewUpdateResponse,
        trip: &pb::GetTripResponse,
    ) -> String {
        let has_losses = plan.unfit > 0 || plan.shrunk > 0;
        // New times that archive the trip end its bookings, to which --displace does not consent.
        let can_displace = handles_disruptions(trip) && !plan.moves.iter().any(is_lost_booking);
        let consent = match has_losses {
            false => "",
            true if can_displace && !self.force => " --displace",
            true => " --force",
        };
        let mut text = format!(
            "apply with --plan {}{consent}, or --if-version {}{consent}",
            id_text(plan.plan_id),
            plan.version
        );
        if plan.only_shortened > 0 && !self.is_given() {
            let count = plan.only_shortened;
            text += &format!("; --shorten-rides is enough for {count} of these");
        }
        if plan.ends_if_forced > 0 {
            let count = plan.ends_if_forced;
            text += &match self.force {
                true => format!("; --displace would keep the {count} that get no place"),
                false => format!("; --force would end the {count} that get no place"),
            };
        }
        text
    }
}

/// Whether a booking or payment ends with any consent.
fn is_lost_booking(one: &pb::Move) -> bool {
    let state = one.hold.as_ref().map(pb::GetHoldResponse::state);
    let is_paid = matches!(state, Some(HoldState::Paying | HoldState::Confirmed));
    is_paid && !one.unfit_reason.is_empty() && !one.is_kept
}
