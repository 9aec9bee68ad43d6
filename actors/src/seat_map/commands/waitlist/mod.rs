//! The waitlist: joining and leaving it, and offers of free places.

mod entries;
pub(super) mod offer;
mod shortage;

pub(super) use entries::{
    check_join, check_leave, check_room, clear, displaced, drop_reasons, join, leave, redefine,
};
