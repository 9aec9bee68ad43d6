//! Command-line options for a trip's stops and times.

use client_sdk::pb::Stop;
use jiff::Timestamp;

use crate::failure::Failure;
use crate::value;

#[derive(Debug, clap::Args)]
pub(super) struct Stops {
    /// Names of all stops, at least two. A new trip has a single leg by default.
    #[arg(long, value_delimiter = ',', value_name = "NAME,…")]
    stops: Vec<String>,
    /// Departure from a stop, given by name or number: Bonn=2026-12-01T10:00:00Z. Repeatable.
    #[arg(long, value_name = "STOP=TIME", value_parser = value::named::<Timestamp>)]
    departure: Vec<(String, Timestamp)>,
    /// Arrival at a stop. Repeatable.
    #[arg(long, value_name = "STOP=TIME", value_parser = value::named::<Timestamp>)]
    arrival: Vec<(String, Timestamp)>,
}

impl Stops {
    pub(super) fn is_given(&self) -> bool {
        !(self.stops.is_empty() && self.departure.is_empty() && self.arrival.is_empty())
    }

    /// Applies the options to `old`. A stop keeps the times and restrictions of the old stop with
    /// its name or, with `by_index`, its number.
    pub(super) fn apply_to(&self, old: &[Stop], by_index: bool) -> Result<Vec<Stop>, Failure> {
        if self.stops.len() == 1 {
            return Err(Failure::usage("--stops: a trip needs at least two stops"));
        }
        if let Some(empty) = self.stops.iter().position(|name| name.trim().is_empty()) {
            let message = format!("--stops: the name of stop {} is empty", empty + 1);
            return Err(Failure::usage(message));
        }
        let mut stops = if self.stops.is_empty() { old.to_vec() } else { Vec::new() };
        let mut rest = old.iter();
        for name in &self.stops {
            let skipped = rest.clone().position(|stop| by_index || stop.name == *name);
            let matched = skipped.and_then(|skipped| rest.nth(skipped));
            stops.push(Stop { name: name.clone(), ..matched.cloned().unwrap_or_default() });
        }
        for (stop, time) in &self.departure {
            let index = find(&stops, stop)?;
            stops[index].departure_ms = value::unix_ms(*time);
        }
        for (stop, time) in &self.arrival {
            let index = find(&stops, stop)?;
            stops[index].arrival_ms = value::unix_ms(*time);
        }
        Ok(stops)
    }
}

/// Shifts the known times at and after the stop `from`.
pub(super) fn delay(stops: &mut [Stop], from: Option<&str>, ms: i64) -> Result<(), Failure> {
    let first = from.map_or(Ok(0), |stop| find(stops, stop))?;
    let times =
        stops[first..].iter_mut().flat_map(|stop| [&mut stop.arrival_ms, &mut stop.departure_ms]);
    let known = Vec::from_iter(times.filter(|time| **time > 0));
    if known.is_empty() {
        return Err(Failure::usage("--delay: the stops have no times").hint("see --departure"));
    }
    for time in known {
        *time = time.saturating_add_signed(ms).max(1);
    }
    Ok(())
}

/// Finds a stop by its name, or else by its number.
fn find(stops: &[Stop], wanted: &str) -> Result<usize, Failure> {
    let mut named = (0..stops.len()).filter(|&index| stops[index].name == wanted);
    let found = named.next().or(wanted.parse().ok().filter(|&index| index < stops.len()));
    let problem = match (found, named.next()) {
        (Some(index), None) => return Ok(index),
        (Some(_), Some(_)) => "more than one stop",
        (None, _) => "no stop",
    };
    let listed =
        Vec::from_iter((0..).zip(stops).map(|(index, stop)| format!("{index} {}", stop.name)));
    let hint = if listed.is_empty() {
        "name the stops with --stops".to_owned()
    } else {
        format!("use a name or number: {}", listed.join(", "))
    };
    Err(Failure::usage(format!("the trip has {problem} named {wanted:?}")).hint(hint))
}
