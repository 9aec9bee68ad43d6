//! Output of `run --trace`: faults, leader changes, holds and bookings in time order.

use std::fmt;

use seatgrid_chaos::real::Report;

use seatgrid_chaos::verify::call::{Call, Kind, Legs, Outcome};

/// The changes of one run.
pub(super) struct Changes<'a>(pub(super) &'a Report);

impl fmt::Display for Changes<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Report { fired, leaders, history, .. } = self.0;
        let mut lines: Vec<(u64, String)> = Vec::new();
        for fired in fired {
            let fault = fired.step.fault;
            let nodes = &fired.nodes;
            if let Some(at_ms) = fired.fired_ms {
                lines.push((at_ms * 1_000, format!("{fault} on nodes {nodes:?} started")));
                lines.push((fired.ended_ms * 1_000, format!("{fault} on nodes {nodes:?} ended")));
            }
        }
        for led in leaders {
            let by = led.node.map_or("none".to_owned(), |node| format!("node {node}"));
            lines.push((led.at_ms * 1_000, format!("shard {} leader: {by}", led.shard)));
        }
        let acknowledged = |call: &&Call| call.outcome == Outcome::Ok && !call.again;
        for call in history.calls().iter().filter(acknowledged) {
            let trip = history.trip(call.trip);
            let hold = history.hold(call.hold);
            let what = match call.kind {
                Kind::Hold => "held",
                Kind::Confirm => "sold",
                Kind::Release => "released",
                Kind::Extend => "extended",
                Kind::Cancel => "cancelled",
                Kind::Other => "swapped",
            };
            let seats: Vec<String> =
                history.seats(call).iter().map(|&seat| history.seat(seat)).collect();
            let Legs { from, to } = call.legs;
            let place = match seats.is_empty() {
                true => String::new(),
                false => format!(" seat {} on legs {from}..{to}", seats.join(" and ")),
            };
            let position = call.position.map_or(0, std::num::NonZeroU64::get);
            let shard = call.shard;
            let line = format!("{trip}{place} {what}, hold {hold}, at {shard}/{position}");
            lines.push((call.completed_us, line));
        }
        lines.sort_by_key(|(at_us, _)| *at_us);
        lines.iter().try_for_each(|(at_us, line)| {
            writeln!(f, "{:>6}.{:06} {line}", at_us / 1_000_000, at_us % 1_000_000)
        })
    }
}
