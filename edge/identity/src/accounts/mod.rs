//! User accounts and their passwords.

pub mod password;
pub mod reads;
pub mod users;
