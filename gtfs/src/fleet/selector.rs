//! Decides whether a rule applies to a trip.
//!
//! A selector has up to four lists. A trip must match one entry of each list that is not empty.
//!
//! - A route is the short or the long name of the trip's route. `*` stands for any text, and letter
//!   case does not count.
//! - A route id is compared exactly.
//! - A number is compared with `trip_short_name`, or with the route's name if the trip has none
//!   (`number`).
//! - A route type is a value of `route_type`, or a kind of vehicle such as `bus`.
//!
//! For example, the route `ICE 521` without a `trip_short_name` matches the routes `ice *` and
//! `ICE 521`, but not `IC *`. It matches the numbers `521` and `500-599`, but not `52`.

use super::Transport;
use super::number::{Number, TrainNumber};
use super::pattern::{Pattern, folded};
use crate::Trip;

/// The trips that a rule applies to. The default matches all.
#[derive(Clone, Debug, Default)]
pub struct Selector {
    routes: Vec<Pattern>,
    route_ids: Vec<String>,
    numbers: Vec<Number>,
    route_types: Vec<RouteType>,
}

/// An entry of a selector that can match no trip.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum SelectorError {
    /// An entry of this list has no text.
    #[error("`{0}` has an empty entry")]
    Empty(&'static str),
    /// A range ends before it starts.
    #[error(
        "the range `{0:.40}` runs backwards; put the lower number first, or write a space for the \
         hyphen if it is one train's number"
    )]
    BackwardRange(String),
    /// A route type is neither a number nor a kind of vehicle.
    #[error("unknown route type `{0:.40}`; expected a number, rail, bus, ferry, air or taxi")]
    UnknownRouteType(String),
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
            route_types: Vec::new(),
        })
    }

    /// Also asks for one of these route types. An empty list allows any.
    ///
    /// # Errors
    /// If an entry is no route type.
    pub fn route_types(self, types: &[String]) -> Result<Self, SelectorError> {
        let route_types = types.iter().map(|it| RouteType::new(it)).collect::<Result<_, _>>()?;
        Ok(Self { route_types, ..self })
    }

    pub(super) fn matches_all(&self) -> bool {
        let Self { routes, route_ids, numbers, route_types } = self;
        routes.is_empty() && route_ids.is_empty() && numbers.is_empty() && route_types.is_empty()
    }

    pub(super) fn matches(&self, trip: &Labels<'_>) -> bool {
        let has_route =
            allows(&self.routes, |route| trip.routes.iter().any(|name| route.matches(name)));
        let has_route_id = allows(&self.route_ids, |id| id == trip.route_id);
        let has_number = allows(&self.numbers, |number| number.matches(&trip.number));
        let has_type =
            allows(&self.route_types, |it| trip.route_type.is_some_and(|own| it.matches(own)));
        has_route && has_route_id && has_number && has_type
    }
}

fn allows<T>(list: &[T], matches: impl Fn(&T) -> bool) -> bool {
    list.is_empty() || list.iter().any(matches)
}

/// What a selector compares of a trip.
pub(super) struct Labels<'a> {
    routes: [String; 2],
    route_id: &'a str,
    number: TrainNumber,
    route_type: Option<u32>,
}

impl<'a> Labels<'a> {
    pub(super) fn of(trip: &'a Trip) -> Self {
        Self {
            routes: [folded(&trip.route), folded(&trip.route_long_name)],
            route_id: &trip.route_id,
            number: TrainNumber::new(&trip.route, &trip.number),
            route_type: trip.route_type,
        }
    }
}

#[derive(Clone, Debug)]
enum RouteType {
    Exact(u32),
    Group(Transport),
}

impl RouteType {
    fn new(entry: &str) -> Result<Self, SelectorError> {
        let text = folded(entry);
        if let Ok(number) = text.parse() {
            return Ok(Self::Exact(number));
        }
        let group = Transport::ALL.into_iter().find(|it| it.name() == text);
        group.map(Self::Group).ok_or_else(|| SelectorError::UnknownRouteType(entry.to_owned()))
    }

    fn matches(&self, route_type: u32) -> bool {
        match *self {
            Self::Exact(number) => number == route_type,
            Self::Group(group) => Transport::of(route_type) == Some(group),
        }
    }
}
