//! The simulated workload: buyers that hold, confirm, release, extend and swap seats, a manager
//! that changes and deletes trips, consumers of the change feed, and the sale of fare classes,
//! bundles and split seats.

mod buyer;
mod call;
mod consumer;
mod dispatcher;
mod disruptor;
pub(crate) mod inventory;
mod manager;
mod misuse;
mod request;
mod restorer;
mod service;
mod session;
mod subscriber;

pub use buyer::{Buyer, PERSONAS, Persona, Tally};
pub use call::{Client, MAX_COPIES};
pub(crate) use consumer::Consumer;
pub(crate) use dispatcher::Dispatcher;
pub(crate) use disruptor::Disruptor;
pub(crate) use manager::Manager;
pub(crate) use restorer::Restorer;
pub use service::{Service, start_service};
pub(crate) use session::{Acknowledged, SessionReader};

pub use crate::oracle::Called;
pub use crate::trips::{HOLD_CAP_MS, TTL_DEFAULT_MS, coach, trip_id};
