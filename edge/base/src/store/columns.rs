//! Maps Rust values to the two column types in use, `TEXT` and `BIGINT`.
//!
//! sqlx's derive macros are not used: they would compile SQLite and TLS again for the build host.

use serde::Serialize;
use serde::de::DeserializeOwned;
use sqlx::error::BoxDynError;
use sqlx::{Any, Decode, Encode, Type};

use crate::time::Time;

/// A value that can be bound to a statement.
pub trait Parameter {
    type Sql: Encode<'static, Any> + Type<Any> + 'static;
    fn to_sql(&self) -> Self::Sql;
}

/// A value that can be read from a row.
pub trait Column: Sized {
    type Sql: for<'r> Decode<'r, Any> + Type<Any> + DeserializeOwned;
    fn from_sql(value: Self::Sql) -> Result<Self, BoxDynError>;
}

/// Implements both traits from a pair of conversions.
#[macro_export]
macro_rules! stored_as {
    ($type:ty, $sql:ty, $encode:expr, $decode:expr) => {
        impl $crate::store::columns::Parameter for $type {
            type Sql = $sql;
            fn to_sql(&self) -> $sql {
                $encode(self)
            }
        }

        impl $crate::store::columns::Column for $type {
            type Sql = $sql;
            fn from_sql(value: $sql) -> std::result::Result<Self, sqlx::error::BoxDynError> {
                $decode(value)
            }
        }
    };
}

stored_as!(String, String, String::clone, Ok);
stored_as!(i64, i64, i64::clone, Ok);
stored_as!(u32, i64, |n: &u32| (*n).into(), |n: i64| Ok(n.try_into()?));
stored_as!(u16, i64, |n: &u16| (*n).into(), |n: i64| Ok(n.try_into()?));
stored_as!(bool, i64, |flag: &bool| (*flag).into(), |n: i64| Ok(n != 0));
stored_as!(Time, i64, |time: &Time| time.0, |ms| Ok(Time(ms)));
stored_as!(client_sdk::ids::TripId, String, ToString::to_string, |id: String| Ok(id.parse()?));
stored_as!(client_sdk::ids::HoldId, String, ToString::to_string, |id: String| Ok(id.parse()?));

impl Parameter for str {
    type Sql = String;
    fn to_sql(&self) -> String {
        self.to_owned()
    }
}

impl<T: Parameter + ?Sized> Parameter for &T {
    type Sql = T::Sql;
    fn to_sql(&self) -> T::Sql {
        T::to_sql(self)
    }
}

impl<T: Parameter> Parameter for Option<T> {
    type Sql = Option<T::Sql>;
    fn to_sql(&self) -> Self::Sql {
        self.as_ref().map(T::to_sql)
    }
}

impl<T: Column> Column for Option<T> {
    type Sql = Option<T::Sql>;
    fn from_sql(value: Self::Sql) -> Result<Self, BoxDynError> {
        value.map(T::from_sql).transpose()
    }
}

impl<T: Serialize> Parameter for Vec<T> {
    type Sql = String;

    fn to_sql(&self) -> String {
        to_json(self)
    }
}

impl<T: DeserializeOwned> Column for Vec<T> {
    type Sql = String;

    fn from_sql(value: String) -> Result<Self, BoxDynError> {
        from_json(value)
    }
}

pub fn to_json(value: &impl Serialize) -> String {
    serde_json::to_string(value).expect("all map keys are strings")
}

pub fn from_json<T: DeserializeOwned>(text: String) -> Result<T, BoxDynError> {
    Ok(serde_json::from_str(&text)?)
}

/// Stores and displays a unit enum by its serde name.
#[macro_export]
macro_rules! text_enum {
    ($type:ty) => {
        impl std::fmt::Display for $type {
            fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                serde::Serialize::serialize(self, f)
            }
        }

        impl std::str::FromStr for $type {
            type Err = serde::de::value::Error;
            fn from_str(text: &str) -> std::result::Result<Self, Self::Err> {
                serde::Deserialize::deserialize(serde::de::value::StrDeserializer::new(text))
            }
        }

        $crate::stored_as!($type, String, ToString::to_string, |text: String| {
            Ok(text.parse()?)
        });
    };
}

/// Implements `Row` for a struct whose fields are named like its columns. In a statement that
/// returns the struct, `*` stands for all of these fields.
#[macro_export]
macro_rules! row {
    ($type:ty: $($field:ident),* $(,)?) => {
        impl sqlx::FromRow<'_, sqlx::any::AnyRow> for $type {
            fn from_row(row: &sqlx::any::AnyRow) -> sqlx::Result<Self> {
                Ok(Self { $($field: $crate::store::columns::get(row, stringify!($field))?,)* })
            }
        }

        impl $crate::store::Row for $type {
            fn columns() -> Vec<&'static str> {
                vec![$(stringify!($field)),*]
            }
        }

        impl $crate::store::lists::Listed for $type {
            // Compiled only for the few types that use it.
            #[inline]
            fn from_values(values: &mut $crate::store::lists::Values) -> $crate::error::Result<Self> {
                Ok(Self { $($field: values.take(stringify!($field))?,)* })
            }
        }
    };
}

pub fn get<T: Column>(row: &sqlx::any::AnyRow, name: &str) -> sqlx::Result<T> {
    T::from_sql(sqlx::Row::try_get(row, name)?)
        .map_err(|source| sqlx::Error::ColumnDecode { index: name.to_owned(), source })
}

pub use {row, stored_as, text_enum};
