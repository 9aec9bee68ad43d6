//! A first-come, first-served queue per show. All of its state is in SQL.

pub(crate) mod admission;
pub(crate) mod pass;
mod queue;
mod routes;

pub(crate) use self::queue::depth;
pub(crate) use self::routes::routes;
