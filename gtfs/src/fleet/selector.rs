//! Decides whether a rule applies to a trip.
//!
//! A selector has up to three lists. A trip must match one entry of each list that is not empty.
//!
//! - A route is the short or the long name of the trip's route. `*` stands for any text, and letter
//!   case does not count.
//! - A route id is compared exactly.
//! - A number is compared with `trip_short_name`, or with the route's name if the trip has none.
//!   Digits and ranges are compared with the last digits in that text, and anything else like a
//!   route.
//!
//! For example, the route `ICE 521` without a `trip_short_name` matches the routes `ice *` and
//! `ICE 521`, but not `IC *`. It matches the numbers `521` and `500-599`, but not `52`.

use std::ops::RangeInclusive;

use unicode_normalization::UnicodeNormalization as _;

use crate::Trip;

/// The trips that a rule applies to. The default matches all.
#[derive(Clone, Debug, Default)]
pub struct Selector {
    routes: Vec<Pattern>,
    route_ids: Vec<String>,
    numbers: Vec<Number>,
}

/// An entry of a selector that can match no trip.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SelectorError {
    /// An entry of this list has no text.
    #[error("`{0}` has an empty entry")]
    Empty(&'static str),
    /// A range ends before it starts.
    #[error("the range `{0:.40}` runs backwards; put the lower number first")]
    BackwardRange(String),
}

impl Selector {
    /// A selector with these route names, route ids and train numbers. An empty list allows any.
    ///
    /// # Errors
    /// If an entry is empty, or a range runs backwards.
    pub fn new(
        routes: &[String],
        route_ids: &[String],
        numbers: &[String],
    ) -> Result<Self, SelectorError> {
        for (list, entries) in [("routes", routes), ("route_ids", route_ids), ("numbers", numbers)]
        {
            if entries.iter().any(|entry| entry.trim().is_empty()) {
                return Err(SelectorError::Empty(list));
            }
        }
        Ok(Self {
            routes: routes.iter().map(|route| Pattern::new(route)).collect(),
            route_ids: route_ids.iter().map(|id| id.trim().to_owned()).collect(),
            numbers: numbers.iter().map(|it| Number::new(it)).collect::<Result<_, _>>()?,
        })
    }

    pub(super) fn matches(&self, trip: &Labels<'_>) -> bool {
        let has_route =
            allows(&self.routes, |route| trip.routes.iter().any(|name| route.matches(name)));
        let has_route_id = allows(&self.route_ids, |id| id == trip.route_id);
        let has_number = allows(&self.numbers, |number| number.matches(trip));
        has_route && has_route_id && has_number
    }
}

fn allows<T>(list: &[T], matches: impl Fn(&T) -> bool) -> bool {
    list.is_empty() || list.iter().any(matches)
}

/// What a selector compares of a trip.
pub(super) struct Labels<'a> {
    routes: [String; 2],
    route_id: &'a str,
    number: String,
    /// The last digits in `number`.
    value: Option<u64>,
}

impl<'a> Labels<'a> {
    pub(super) fn of(trip: &'a Trip) -> Self {
        let number = folded(if trip.number.is_empty() { &trip.route } else { &trip.number });
        let digits = number.rsplit(|it: char| !it.is_ascii_digit()).find(|it| !it.is_empty());
        Self {
            routes: [folded(&trip.route), folded(&trip.route_long_name)],
            route_id: &trip.route_id,
            value: digits.and_then(|digits| digits.parse().ok()),
            number,
        }
    }
}

#[derive(Clone, Debug)]
enum Number {
    Range(RangeInclusive<u64>),
    Text(Pattern),
}

impl Number {
    fn new(text: &str) -> Result<Self, SelectorError> {
        // Word processors replace the hyphen with a dash.
        let (first, last) = text.split_once(['-', '–']).unwrap_or((text, text));
        let (Ok(first), Ok(last)) = (first.trim().parse::<u64>(), last.trim().parse()) else {
            return Ok(Self::Text(Pattern::new(text)));
        };
        if first > last {
            return Err(SelectorError::BackwardRange(text.to_owned()));
        }
        Ok(Self::Range(first..=last))
    }

    fn matches(&self, trip: &Labels<'_>) -> bool {
        match self {
            Self::Range(range) => trip.value.is_some_and(|value| range.contains(&value)),
            Self::Text(pattern) => pattern.matches(&trip.number),
        }
    }
}

/// A name in which `*` stands for any text.
#[derive(Clone, Debug)]
struct Pattern(String);

impl Pattern {
    fn new(text: &str) -> Self {
        Self(folded(text))
    }

    /// `name` is already folded.
    fn matches(&self, name: &str) -> bool {
        let Some((start, rest)) = self.0.split_once('*') else { return self.0 == name };
        let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
        let Some(between) = name.strip_prefix(start).and_then(|it| it.strip_suffix(end)) else {
            return false;
        };
        // The earliest occurrence of each part leaves the most text for the later ones.
        let after_parts =
            middle.split('*').try_fold(between, |text, part| Some(text.split_once(part)?.1));
        after_parts.is_some()
    }
}

/// A name in lower case, with composed accents and single spaces.
fn folded(name: &str) -> String {
    let composed = String::from_iter(name.nfkc()).to_lowercase();
    Vec::from_iter(composed.split_whitespace()).join(" ")
}
