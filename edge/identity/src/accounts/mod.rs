//! User accounts and their passwords.

pub mod address;
pub mod guests;
pub mod password;
pub mod reads;
pub mod users;
