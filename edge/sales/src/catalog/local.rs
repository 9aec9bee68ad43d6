//! Dates and times of day without a time zone, as JSON.

use jiff::civil;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use utoipa::ToSchema;

/// A date.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, ToSchema)]
#[schema(value_type = String, format = Date, example = "2030-06-03")]
pub struct Day(pub civil::Date);

impl Day {
    /// The range leaves room for arithmetic on any date.
    const FIRST: civil::Date = civil::date(1970, 1, 1);
    const LAST: civil::Date = civil::date(2999, 12, 31);

    pub fn nearest(date: civil::Date) -> Self {
        Self(date.clamp(Self::FIRST, Self::LAST))
    }
}

impl Serialize for Day {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0)
    }
}

impl<'de> Deserialize<'de> for Day {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        match civil::Date::strptime("%Y-%m-%d", String::deserialize(deserializer)?) {
            Ok(date) if (Self::FIRST..=Self::LAST).contains(&date) => Ok(Self(date)),
            _ => Err(de::Error::custom("expected a date from 1970 to 2999, such as 2030-06-03")),
        }
    }
}

/// A time of day.
#[derive(Clone, Copy, ToSchema)]
#[schema(value_type = String, example = "08:30")]
pub struct TimeOfDay(pub civil::Time);

impl Serialize for TimeOfDay {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        serializer.collect_str(&self.0.strftime("%H:%M"))
    }
}

impl<'de> Deserialize<'de> for TimeOfDay {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let time = civil::Time::strptime("%H:%M", String::deserialize(deserializer)?);
        time.map(Self).map_err(|_| de::Error::custom("expected a time of day such as 08:30"))
    }
}
