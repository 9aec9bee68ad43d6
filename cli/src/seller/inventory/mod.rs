//! Who may buy which places: fare classes and channels.

pub(crate) mod availability;
pub(crate) mod channel;
pub(crate) mod class;
pub(crate) mod class_file;
pub(crate) mod enquire;
