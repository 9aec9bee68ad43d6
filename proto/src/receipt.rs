//! The message `Receipt`. It is written by hand because the SDK promises that it is `Copy`, which a
//! generated message with a `bytes` field is not.

use bytes::{Buf, BufMut};
use prost::encoding::{DecodeContext, WireType};
use prost::{DecodeError, Message};

use crate::ids::CommandId;
use crate::pb::Position;

macro_rules! receipt {
    ($($(#[doc = $doc:literal])+ #[prost($($wire:tt)+)] $field:ident: $type:ty,)+) => {
        /// The result of a management command.
        #[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
        pub struct Receipt {
            $($(#[doc = $doc])+ pub $field: $type,)+
            /// The id of the block that an update has made.
            pub block_id: Option<CommandId>,
        }

        /// The message as `management.proto` declares it.
        #[derive(Message)]
        struct Wire {
            $(#[prost($($wire)+)] $field: $type,)+
            #[prost(bytes = "vec", tag = "10")]
            block_id: Vec<u8>,
        }

        impl From<&Receipt> for Wire {
            fn from(receipt: &Receipt) -> Self {
                let block_id = receipt.block_id.map_or_else(Vec::new, |id| id.as_bytes().to_vec());
                Self { $($field: receipt.$field,)+ block_id }
            }
        }

        impl From<Wire> for Receipt {
            fn from(wire: Wire) -> Self {
                let block_id = CommandId::from_slice(&wire.block_id).ok();
                Self { $($field: wire.$field,)+ block_id }
            }
        }
    };
}

receipt! {
    /// The command's log position.
    #[prost(message, optional, tag = "1")]
    position: Option<Position>,
    /// See `HoldResponse.replayed`.
    #[prost(bool, tag = "2")]
    replayed: bool,
    /// The trip's version after the command.
    #[prost(uint64, tag = "3")]
    version: u64,
    /// Holds, bookings and blocks that got other places.
    #[prost(uint32, tag = "4")]
    moved: u32,
    /// Holds, bookings and blocks that were ended or archived.
    #[prost(uint32, tag = "5")]
    ended: u32,
    /// The holds and bookings whose ride was shortened.
    #[prost(uint32, tag = "6")]
    shortened: u32,
    /// For an update: the part of `moved` that has `Move.ride_over`. For a cancellation: the
    /// bookings of `ended` whose ride was over.
    #[prost(uint32, tag = "7")]
    rides_over: u32,
    /// The trip's displaced bookings after an update or `DisplaceTrip`, including earlier ones.
    #[prost(uint32, tag = "8")]
    displaced: u32,
    /// The bookings that were displaced before an update, and have all their places after it.
    #[prost(uint32, tag = "9")]
    seated: u32,
}

impl Message for Receipt {
    fn encode_raw(&self, into: &mut impl BufMut) {
        Wire::from(self).encode_raw(into);
    }

    fn merge_field(
        &mut self,
        tag: u32,
        wire_type: WireType,
        from: &mut impl Buf,
        context: DecodeContext,
    ) -> Result<(), DecodeError> {
        let mut wire = Wire::from(&*self);
        wire.merge_field(tag, wire_type, from, context)?;
        *self = wire.into();
        Ok(())
    }

    fn encoded_len(&self) -> usize {
        Wire::from(self).encoded_len()
    }

    fn clear(&mut self) {
        *self = Self::default();
    }
}

#[cfg(test)]
mod tests {
    use prost::encoding::{decode_key, skip_field};
    use protox::prost_reflect::DescriptorPool;

    use super::*;

    #[test]
    fn it_has_every_field_of_the_declared_message() {
        let receipt = Receipt {
            position: Some(Position { shard: 1, index: 2 }),
            replayed: true,
            version: 3,
            moved: 4,
            ended: 5,
            shortened: 6,
            rides_over: 7,
            displaced: 8,
            seated: 9,
            block_id: CommandId::from_u128(10).ok(),
        };
        let bytes = receipt.encode_to_vec();
        assert_eq!(Receipt::decode(bytes.as_slice()), Ok(receipt));

        let mut rest = bytes.as_slice();
        let mut numbers = Vec::new();
        while !rest.is_empty() {
            let (number, wire_type) = decode_key(&mut rest).unwrap();
            skip_field(wire_type, number, &mut rest, DecodeContext::default()).unwrap();
            numbers.push(number);
        }
        let pool = DescriptorPool::decode(crate::pb::DESCRIPTORS).unwrap();
        let declared = pool.get_message_by_name("seatgrid.v1.Receipt").unwrap();
        assert_eq!(numbers, Vec::from_iter(declared.fields().map(|field| field.number())));
    }
}
