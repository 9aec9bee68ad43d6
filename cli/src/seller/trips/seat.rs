//! `seatgrid seat explain`: a seat's owners and history.

use clap::Subcommand;
use clap::builder::NonEmptyStringValueParser;
use client_sdk::ids::{Legs, TripId};
use client_sdk::pb;
use serde::Serialize;

use super::watch::ChangeView;
use crate::base::escape;
use crate::base::failure::Failure;
use crate::base::output::{Show, table, table_text};
use crate::base::value::{id_text, legs_text, unix_ms_text, word};
use crate::context::Context;

#[derive(Debug, Subcommand)]
pub(crate) enum SeatCommand {
    /// Show a seat's owners and change history.
    Explain {
        /// Trip id.
        trip: TripId,
        /// Seat name.
        #[arg(value_parser = NonEmptyStringValueParser::new())]
        seat: String,
        /// Leg number, starting at 0. Default: all legs.
        #[arg(long, value_name = "N", value_parser = clap::value_parser!(u16).range(..65_535))]
        leg: Option<u16>,
    },
}

#[derive(Debug, Serialize)]
struct Explained {
    seat: String,
    zone: String,
    owners: Vec<Owner>,
    story: Vec<ChangeView>,
    story_from_version: u64,
}

#[derive(Debug, Serialize)]
struct Owner {
    legs: String,
    state: String,
    hold: String,
    buyer: String,
    fence: u64,
    expires_at_ms: u64,
    reason: String,
}

impl From<pb::SeatOwner> for Owner {
    fn from(owner: pb::SeatOwner) -> Self {
        Self {
            legs: owner.legs.map(legs_text).unwrap_or_default(),
            state: word(owner.state().as_str_name(), "SEAT_STATE_"),
            hold: id_text(&owner.hold_id),
            buyer: owner.buyer_id,
            fence: owner.fence,
            expires_at_ms: owner.expires_at_ms,
            reason: owner.reason,
        }
    }
}

impl Show for Explained {
    fn text(&self) -> String {
        let mut owners = table(["LEGS", "STATE", "HOLD", "BUYER", "UNTIL", "REASON"]);
        for owner in &self.owners {
            let until = if owner.expires_at_ms > 0 {
                unix_ms_text(owner.expires_at_ms)
            } else {
                String::new()
            };
            owners.add_row([
                &owner.legs,
                &owner.state,
                &owner.hold,
                &owner.buyer,
                &until,
                &owner.reason,
            ]);
        }
        let mut story = table(["VERSION", "TIME", "CHANGE", "LEGS", "HOLD", "BUYER"]);
        for change in &self.story {
            story.add_row([
                change.version.to_string(),
                unix_ms_text(change.at_ms),
                change.kind.clone(),
                change.legs.clone().unwrap_or_default(),
                change.hold.clone(),
                change.buyer.clone(),
            ]);
        }
        let title = escape::inline(&format!("seat {} ({})", self.seat, self.zone));
        let forgotten = if self.story_from_version > 1 {
            format!("\n(changes before version {} may be missing)", self.story_from_version)
        } else {
            String::new()
        };
        let owners = table_text(&owners);
        let story = table_text(&story);
        format!("{title}\n\n{owners}\n\n{story}{forgotten}")
    }
}

pub(crate) async fn run(context: &Context, command: SeatCommand) -> Result<(), Failure> {
    let SeatCommand::Explain { trip, seat, leg } = command;
    let legs = leg
        .map(|leg| Legs::new(leg, leg.saturating_add(1)))
        .transpose()
        .map_err(|error| Failure::usage(error.to_string()))?;
    let reply = context.client().await?.explain_seat(&trip, &seat, legs).await?;
    context.print(&Explained {
        seat: reply.seat,
        zone: reply.zone,
        owners: reply.owners.into_iter().map(Owner::from).collect(),
        story: reply.story.into_iter().map(ChangeView::from).collect(),
        story_from_version: reply.story_from_version,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stored_control_characters_are_escaped() {
        let stored = || "\x1b[2J\n".to_owned();
        let owners = vec![pb::SeatOwner { reason: stored(), ..Default::default() }.into()];
        let seat = stored();
        let zone = stored();
        let text = Explained { seat, zone, owners, story: vec![], story_from_version: 0 }.text();
        assert_eq!(text.matches(r"\u{1b}[2J\n").count(), 3, "{text}");
    }
}
