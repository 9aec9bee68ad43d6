//! User accounts and their passwords.

pub mod guests;
pub mod password;
pub mod reads;
pub mod users;
