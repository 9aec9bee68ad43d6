//! Ids for commands that arrive without one. They are stored, so the hashes must not change.

use proto::ids::{CommandId, Fence, HoldId};
use xxhash_rust::xxh3::xxh3_128_with_seed;

use crate::seat_map::model::{
    BodyRef, Claim, Command, CommandBody, CommandRef, LatePolicy, OpRef, Split,
};

#[derive(Clone, Copy)]
enum Seed {
    BeginPayment = 1,
    Confirm,
    Release,
    Cancel,
    Open,
    Variant,
    Join,
    Segment,
    Block,
}

/// The id of the command that opens `trip`.
pub fn of_open(trip: &str) -> CommandId {
    hash(trip.as_bytes(), Seed::Open)
}

/// The id of the command that puts `hold` on the waitlist.
pub fn of_join(hold: HoldId) -> CommandId {
    hash(hold.as_bytes(), Seed::Join)
}

/// The id of a segment of a split booking. The first has the id of the booking.
pub fn of_segment(booking: HoldId, index: u32) -> HoldId {
    match index {
        0 => booking,
        _ => hash(&[&booking.as_bytes()[..], &index.to_be_bytes()].concat(), Seed::Segment).into(),
    }
}

/// The id of the block that an update makes. The update's own id names its outcome.
pub fn of_block(update: CommandId) -> HoldId {
    hash(update.as_bytes(), Seed::Block).into()
}

/// The id of a payment, confirm, release or cancel. Other commands need their own.
pub fn of(body: &CommandBody) -> Option<CommandId> {
    body.borrowed().derived_id()
}

/// An id for one of several commands that would otherwise share `id`.
pub fn variant(id: CommandId, discriminator: u64) -> CommandId {
    hash(&[&id.as_bytes()[..], &discriminator.to_be_bytes()].concat(), Seed::Variant)
}

/// Whether the caller left the id out.
pub fn is_derived(command: &Command) -> bool {
    command.borrowed().has_derived_id()
}

impl BodyRef<'_> {
    /// See [`of`].
    pub fn derived_id(&self) -> Option<CommandId> {
        Some(match &self.op {
            OpRef::BeginPayment(pay) => hash(pay.hold.as_bytes(), Seed::BeginPayment),
            OpRef::Confirm(confirm) => of_confirm(confirm.hold, confirm.fence, confirm.late),
            OpRef::Release(release) => hash(release.hold.as_bytes(), Seed::Release),
            OpRef::Cancel(cancel) => hash(cancel.hold.as_bytes(), Seed::Cancel),
            _ => return None,
        })
    }
}

impl CommandRef<'_> {
    pub(crate) fn has_derived_id(&self) -> bool {
        // The canonical form of a confirm has a late policy that the request may not have had.
        self.body.derived_id() == Some(self.id)
            || matches!(&self.body.op, OpRef::Confirm(confirm)
            if of_confirm(confirm.hold, confirm.fence, None) == self.id)
    }
}

impl Split {
    /// The ids of all segments, in travel order.
    pub(crate) fn ids(&self) -> impl Iterator<Item = HoldId> + use<> {
        let booking = self.booking();
        (0..self.count).map(move |index| of_segment(booking, index))
    }
}

impl Claim {
    /// The ids of all segments of its booking, in travel order. Empty unless it is the first.
    pub(crate) fn segment_ids(&self) -> Vec<HoldId> {
        match &self.options.split {
            None => vec![self.id],
            Some(split) if split.index == 0 => split.ids().collect(),
            Some(_) => Vec::new(),
        }
    }
}

/// A confirm with another fence or late policy is another command.
fn of_confirm(hold: HoldId, fence: Option<Fence>, late: Option<LatePolicy>) -> CommandId {
    let mut input = [0; 28];
    input[..16].copy_from_slice(hold.as_bytes());
    input[16..24].copy_from_slice(&fence.map_or(0, Fence::get).to_be_bytes());
    input[27] = match late {
        None => 0,
        Some(LatePolicy::Refuse) => 1,
        Some(LatePolicy::Reacquire) => 2,
    };
    hash(&input, Seed::Confirm)
}

fn hash(input: &[u8], seed: Seed) -> CommandId {
    CommandId::from_u128(xxh3_128_with_seed(input, seed as u64) | 1).expect("the lowest bit is set")
}
