//! Who may buy which places: fare classes, channels and blocks.

pub(crate) mod availability;
pub(crate) mod block;
pub(crate) mod channel;
pub(crate) mod class;
pub(crate) mod class_file;
pub(crate) mod enquire;
