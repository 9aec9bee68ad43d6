//! Command-line options for a trip's stops and times.

use std::collections::BTreeMap;

use clap::builder::NonEmptyStringValueParser;
use client_sdk::pb::{Stop, StopPatch};
use jiff::Timestamp;

use crate::base::failure::Failure;
use crate::base::value;

/// The stops of a hold.
#[derive(Clone, Debug, clap::Args)]
pub(crate) struct Ride {
    /// Boarding stop, by id, station or name. With --legs, fails if the legs start elsewhere.
    #[arg(long, value_name = "STOP", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) from: Option<String>,
    /// Alighting stop, like --from.
    #[arg(long, value_name = "STOP", value_parser = NonEmptyStringValueParser::new())]
    pub(crate) to: Option<String>,
}

#[derive(Debug, Default, PartialEq, clap::Args)]
pub(crate) struct Stops {
    /// Names of all stops, at least two. A new trip has a single leg by default.
    #[arg(long, value_delimiter = ',', value_name = "NAME,…")]
    stops: Vec<String>,
    /// Departure from a stop, by name, else number, else id: Bonn=2026-12-01T10:00:00Z. Repeatable.
    #[arg(long, value_name = "STOP=TIME", value_parser = value::named::<Timestamp>)]
    departure: Vec<(String, Timestamp)>,
    /// Arrival at a stop. Repeatable.
    #[arg(long, value_name = "STOP=TIME", value_parser = value::named::<Timestamp>)]
    arrival: Vec<(String, Timestamp)>,
    /// Expected departure, if it is not the planned one. Repeatable.
    #[arg(long, value_name = "STOP=TIME", value_parser = value::named::<Timestamp>)]
    expected_departure: Vec<(String, Timestamp)>,
    /// Expected arrival, if it is not the planned one. Repeatable.
    #[arg(long, value_name = "STOP=TIME", value_parser = value::named::<Timestamp>)]
    expected_arrival: Vec<(String, Timestamp)>,
    /// Stable id of a stop, by which updates and holds recognise it. Repeatable.
    #[arg(long, value_name = "STOP=ID", value_parser = value::named_text)]
    stop_id: Vec<(String, String)>,
    /// Id of the station that a stop is part of. Repeatable.
    #[arg(long, value_name = "STOP=ID", value_parser = value::named_text)]
    station: Vec<(String, String)>,
    /// Platform at a stop. Repeatable.
    #[arg(long, value_name = "STOP=TEXT", value_parser = value::named_text)]
    platform: Vec<(String, String)>,
    /// Whether passengers can board at a stop: Bonn=false. Repeatable.
    #[arg(long, value_name = "STOP=BOOL", value_parser = value::named::<bool>)]
    boarding: Vec<(String, bool)>,
    /// Whether passengers can alight at a stop. Repeatable.
    #[arg(long, value_name = "STOP=BOOL", value_parser = value::named::<bool>)]
    alighting: Vec<(String, bool)>,
}

impl Stops {
    pub(crate) fn is_given(&self) -> bool {
        *self != Self::default()
    }

    /// Applies the options to `old`. A stop keeps the times and restrictions of the old stop with
    /// its id or name or, with `by_index`, its number.
    pub(crate) fn apply_to(&self, old: &[Stop], by_index: bool) -> Result<Vec<Stop>, Failure> {
        if self.stops.len() == 1 {
            return Err(Failure::usage("--stops: a trip needs at least two stops"));
        }
        if let Some(empty) = self.stops.iter().position(|name| name.trim().is_empty()) {
            let message = format!("--stops: the name of stop {} is empty", empty + 1);
            return Err(Failure::usage(message));
        }
        let mut stops = if self.stops.is_empty() { old.to_vec() } else { Vec::new() };
        let mut rest = old.iter();
        for (index, name) in self.stops.iter().enumerate() {
            let skipped = if by_index { Some(0) } else { self.predecessor(index, rest.as_slice()) };
            let matched = skipped.and_then(|skipped| rest.nth(skipped));
            stops.push(Stop { name: name.clone(), ..matched.cloned().unwrap_or_default() });
        }
        set(&mut stops, &self.stop_id, |stop, text| stop.id.clone_from(text))?;
        set(&mut stops, &self.station, |stop, text| stop.station.clone_from(text))?;
        for (index, patch) in self.patches_by_index(&stops)? {
            apply_patch(&mut stops[index], patch);
        }
        Ok(stops)
    }

    /// Whether [`Self::patches`] has all that the options say.
    pub(crate) fn are_patches(&self) -> bool {
        self.stops.is_empty() && self.stop_id.is_empty() && self.station.is_empty()
    }

    /// One patch for each of the trip's `stops` that the options name.
    pub(crate) fn patches(&self, stops: &[Stop]) -> Result<Vec<StopPatch>, Failure> {
        Ok(self.patches_by_index(stops)?.into_values().collect())
    }

    fn patches_by_index(&self, stops: &[Stop]) -> Result<BTreeMap<usize, StopPatch>, Failure> {
        let mut patches = Patches { stops, by_index: BTreeMap::new() };
        let ms = |at: &Timestamp| Some(value::unix_ms(*at));
        patches.set(&self.platform, |it, text| it.platform = Some(text.clone()))?;
        patches.set(&self.departure, |it, at| it.departure_ms = ms(at))?;
        patches.set(&self.arrival, |it, at| it.arrival_ms = ms(at))?;
        patches.set(&self.expected_departure, |it, at| it.expected_departure_ms = ms(at))?;
        patches.set(&self.expected_arrival, |it, at| it.expected_arrival_ms = ms(at))?;
        patches.set(&self.boarding, |it, can| it.no_boarding = Some(!can))?;
        patches.set(&self.alighting, |it, can| it.no_alighting = Some(!can))?;
        Ok(patches.by_index)
    }

    /// Warns of each option whose stop is also the id of another one.
    pub(crate) fn ambiguities(&self, stops: &[Stop]) -> Vec<String> {
        let times =
            [&self.departure, &self.arrival, &self.expected_departure, &self.expected_arrival];
        let keys = times.into_iter().flatten().map(|(key, _)| key);
        let keys = keys.chain(self.station.iter().chain(&self.platform).map(|(key, _)| key));
        let keys = keys.chain(self.boarding.iter().chain(&self.alighting).map(|(key, _)| key));
        let warnings = keys.filter_map(|key| {
            let taken = Some(&stops[find(stops, key).ok()?]).filter(|stop| stop.id != *key)?;
            let other = stops.iter().find(|stop| stop.id == *key)?;
            Some(format!(
                "warning: {key} means {} here, not {} with that id",
                taken.name, other.name
            ))
        });
        warnings.collect()
    }

    /// The position among `old` of the stop that entry `index` of `--stops` continues.
    fn predecessor(&self, index: usize, old: &[Stop]) -> Option<usize> {
        let name = &self.stops[index];
        let is_this = |key: &String| key == name || *key == index.to_string();
        let id = self.stop_id.iter().find(|(key, id)| is_this(key) && !id.is_empty());
        let by_id = id.and_then(|(_, id)| old.iter().position(|stop| stop.id == *id));
        let found = by_id.or_else(|| old.iter().position(|stop| stop.name == *name))?;
        // If a visit is added, it is the one that is given another time.
        let visits = self.stops[index..].iter().filter(|other| *other == name).count();
        let old_visits = old.iter().filter(|stop| stop.name == old[found].name).count();
        let differs = |times: &[(String, Timestamp)], old_ms| {
            old_ms > 0
                && times.iter().any(|(key, at)| is_this(key) && value::unix_ms(*at) != old_ms)
        };
        let is_retimed = differs(&self.departure, old[found].departure_ms)
            || differs(&self.arrival, old[found].arrival_ms);
        (visits <= old_visits || !is_retimed).then_some(found)
    }
}

struct Patches<'a> {
    stops: &'a [Stop],
    by_index: BTreeMap<usize, StopPatch>,
}

impl Patches<'_> {
    fn set<T>(
        &mut self,
        values: &[(String, T)],
        assign: impl Fn(&mut StopPatch, &T),
    ) -> Result<(), Failure> {
        for (key, value) in values {
            let index = find(self.stops, key)?;
            // With both, the patch fails if another stop has that index by now.
            let Stop { id, name, .. } = &self.stops[index];
            let stop = if id.is_empty() { name } else { id };
            let new = || StopPatch { index: Some(index as u32), ..StopPatch::of(stop) };
            assign(self.by_index.entry(index).or_insert_with(new), value);
        }
        Ok(())
    }
}

fn apply_patch(stop: &mut Stop, patch: StopPatch) {
    stop.arrival_ms = patch.arrival_ms.unwrap_or(stop.arrival_ms);
    stop.departure_ms = patch.departure_ms.unwrap_or(stop.departure_ms);
    stop.expected_arrival_ms = patch.expected_arrival_ms.unwrap_or(stop.expected_arrival_ms);
    stop.expected_departure_ms = patch.expected_departure_ms.unwrap_or(stop.expected_departure_ms);
    stop.no_boarding = patch.no_boarding.unwrap_or(stop.no_boarding);
    stop.no_alighting = patch.no_alighting.unwrap_or(stop.no_alighting);
    if let Some(platform) = patch.platform {
        stop.platform = platform;
    }
}

/// Warns of each stop that the trip reaches before it leaves the previous one.
pub(crate) fn backward_times(stops: &[Stop]) -> Vec<String> {
    let time = |expected, planned| value::non_zero(expected).or(value::non_zero(planned));
    let warnings = stops.array_windows().filter_map(|[from, to]| {
        let left = time(from.expected_departure_ms, from.departure_ms)?;
        let reached = time(to.expected_arrival_ms, to.arrival_ms)
            .or(time(to.expected_departure_ms, to.departure_ms))?;
        (reached < left).then(|| {
            format!("warning: the trip reaches {} before it leaves {}", to.name, from.name)
        })
    });
    warnings.collect()
}

fn set<T>(
    stops: &mut [Stop],
    values: &[(String, T)],
    assign: impl Fn(&mut Stop, &T),
) -> Result<(), Failure> {
    for (stop, value) in values {
        let index = find(stops, stop)?;
        assign(&mut stops[index], value);
    }
    Ok(())
}

/// A shift of times, in milliseconds.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Delay {
    /// Moves the timetable, with any expected times.
    Planned(i64),
    /// Sets the expected times relative to the planned ones.
    Expected(i64),
}

/// Shifts the known times at and after the stop `from`.
pub(crate) fn delay(stops: &mut [Stop], from: Option<&str>, delay: Delay) -> Result<(), Failure> {
    let first = from.map_or(Ok(0), |stop| find(stops, stop))?;
    if stops[first..].iter().all(|stop| stop.arrival_ms == 0 && stop.departure_ms == 0) {
        return Err(Failure::usage("the stops have no times to delay").hint("see --departure"));
    }
    let shift = |time: u64, ms| if time > 0 { time.saturating_add_signed(ms).max(1) } else { 0 };
    for stop in &mut stops[first..] {
        for (planned, expected) in [
            (&mut stop.arrival_ms, &mut stop.expected_arrival_ms),
            (&mut stop.departure_ms, &mut stop.expected_departure_ms),
        ] {
            (*planned, *expected) = match delay {
                Delay::Planned(ms) => (shift(*planned, ms), shift(*expected, ms)),
                Delay::Expected(0) => (*planned, 0),
                Delay::Expected(ms) => (*planned, shift(*planned, ms)),
            };
        }
    }
    Ok(())
}

/// Finds a stop by its name, or else by its number, or else by its id.
pub(crate) fn find(stops: &[Stop], wanted: &str) -> Result<usize, Failure> {
    let matching = |key: fn(&Stop) -> &str| {
        Vec::from_iter(
            (0..stops.len()).filter(|&at| !wanted.is_empty() && key(&stops[at]) == wanted),
        )
    };
    let number = wanted.parse::<usize>().ok().filter(|&index| index < stops.len());
    let candidates =
        [matching(|stop| &stop.name), Vec::from_iter(number), matching(|stop| &stop.id)];
    let problem = match candidates.iter().map(Vec::as_slice).find(|found| !found.is_empty()) {
        Some([index]) => return Ok(*index),
        Some(_) => "more than one stop",
        None => "no stop",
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
