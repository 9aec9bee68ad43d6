//! Names the trip or node of a command in its error.
//!
//! The cluster's messages, such as "the trip is not on sale", leave out what the request named.

use clap::ArgMatches;
use client_sdk::ids::TripId;

use crate::base::failure::Failure;

/// What a command is about.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Subject {
    Trip(TripId),
    Node(u64),
}

impl Subject {
    /// The argument `trip` of any command, or the node id of a `member` command.
    pub(crate) fn of(root: &ArgMatches) -> Option<Self> {
        let mut command = root;
        while let Some((_, inner)) = command.subcommand() {
            command = inner;
        }
        if root.subcommand_name() == Some("member") {
            let node = command.try_get_one::<u64>("id").ok()??;
            return Some(Self::Node(*node));
        }
        let trip = command.try_get_one::<TripId>("trip").ok()??;
        Some(Self::Trip(trip.clone()))
    }

    pub(crate) fn name_in(&self, failure: Failure) -> Failure {
        match self {
            Self::Trip(trip) => {
                // A bundle can be refused by another trip than the one in the command.
                let trip = failure.trip().unwrap_or_else(|| trip.clone());
                failure.about(&format!("trip {trip}")).fill_hint("TRIP", trip.as_str())
            }
            // The prefix would blame this node for an outage that others may have caused.
            Self::Node(_) if failure.reports_outage() => failure,
            Self::Node(node) => failure.about(&format!("node {node}")),
        }
    }
}

#[cfg(test)]
mod tests {
    use clap::CommandFactory as _;
    use client_sdk::Error;
    use client_sdk::pb::{Code, Problem};

    use super::*;
    use crate::args::Cli;
    use crate::base::failure::Exit;

    fn subject(line: &str) -> Option<Subject> {
        let words = std::iter::once("seatgrid").chain(line.split(' '));
        Subject::of(&Cli::command().try_get_matches_from(words).unwrap())
    }

    fn report(line: &str, failure: Failure) -> String {
        subject(line).unwrap().name_in(failure).as_text()
    }

    #[test]
    fn only_commands_about_one_trip_or_member_have_a_subject() {
        assert_eq!(subject("sale freeze t1"), Some(Subject::Trip(TripId::new("t1").unwrap())));
        assert_eq!(subject("member drain 3"), Some(Subject::Node(3)));
        for line in ["trip list", "holds", "member list", "season show s", "node --id 1"] {
            assert_eq!(subject(line), None, "{line}");
        }
    }

    #[test]
    fn an_error_and_its_hint_name_the_trip() {
        let problem = Problem::new(Code::UnknownSeat, "there is no seat 9Z");
        assert_eq!(
            report("hold t1 9Z", Error::from(problem).into()),
            "error: trip t1: there is no seat 9Z\n\
             hint: `seatgrid trip show t1 --seats` draws the seats\n"
        );
    }

    #[test]
    fn the_error_of_a_bundle_names_only_the_trip_that_refused() {
        let problem = Problem::new(Code::UnknownZone, "there is no zone Z");
        let problem = Problem { trip_id: "t2".into(), ..problem };
        assert_eq!(
            report("bundle show t1 0190f3a27b1c7def8123456789abcdef", Error::from(problem).into()),
            "error: trip t2: there is no zone Z\nhint: `seatgrid trip show t2` lists the zones\n"
        );
    }

    #[test]
    fn a_node_is_named_once_and_not_blamed_for_an_outage() {
        for (exit, message, expected) in [
            (Exit::Refused, "rebalancing is paused", "node 3: rebalancing is paused"),
            (Exit::Refused, "node 3 has not connected yet", "node 3 has not connected yet"),
            (Exit::Refused, "node 31 is down", "node 3: node 31 is down"),
            (Exit::Unavailable, "no leader", "no leader"),
        ] {
            let text = report("member drain 3", Failure::with_exit(exit, message));
            assert_eq!(text, format!("error: {expected}\n"));
        }
    }
}
