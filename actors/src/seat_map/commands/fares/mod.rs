//! Which seller and which fare class may sell a place, and the commands that set this.

pub(super) mod channel;
pub(super) mod class_limits;
pub(super) mod class_room;
pub(super) mod fare_class;
