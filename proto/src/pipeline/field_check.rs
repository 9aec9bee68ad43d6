//! Fails to compile when a message with a hand-written fast path gains a field.
//!
//! The fast-path decoders fall back to prost on any field they do not know. The encoders do not use
//! the generated structs, so they would silently omit it. Either add the field to the encoder and
//! list it below, or list it under `prost_only` and use prost wherever it can be set.

use crate::pb;

/// Rebuilds each message from the listed fields, so the compiler names any that is missing.
macro_rules! check_fields {
    ($($message:ident { $($field:ident),+ } $(prost_only { $($other:ident),+ })?;)+) => {
        $(const _: fn(pb::$message) -> pb::$message = |message| pb::$message {
            $($field: message.$field,)+
            $($($other: message.$other,)+)?
        };)+
    };
}

check_fields! {
    // `Elements` and `Envelope`. `Elements` skips unknown fields instead of falling back.
    PipelineRequest { commands };
    PipelineResponse { replies };
    PipelineCommand { tag, command, timeout_ms, resent } prost_only { traceparent };

    // `SeatHold`, `OptionalFields` and `HoldEnd`.
    HoldRequest {
        trip_id, hold_id, buyer_id, seat_numbers, legs, ttl_ms,
        seats, reference, channel, entitlements, from_stop, to_stop, after_departure, fare_class,
        cheapest_class, override_rules, after_close, override_buyer_limit, if_names
    };
    ConfirmRequest { trip_id, hold_id, command_id, fence, late } prost_only { if_revision };
    ReleaseRequest { trip_id, hold_id, command_id } prost_only { if_revision };
    Legs { from, to };

    // `ReplyWriter`.
    PipelineReply { tag, reply };
    HoldResponse { fence, expires_at_ms, position, state, fare_class }
        prost_only { seats, replayed, superseded, places };
    ConfirmResponse { position, reacquired, fence, state }
        prost_only { replayed, superseded, places };
    ReleaseResponse { position, state } prost_only { replayed };
    Problem { code, blocking, retry_at_ms, alternatives, position } prost_only {
        message, field, retry_after_ms, leader, fence, requested, available, replayed, next_class,
        trip_id, is_final, other_cluster, layout_file
    };
    BlockingSeat { seat, legs, state };
    Position { shard, index };

    // `EncodedEnquire`, `EnquireRef` and `EncodedResults`.
    EnquireRequest { items, max_staleness_ms, local_only };
    Enquiry { trip_id, legs, from_stop, to_stop, seller, party_size, min_position };
    EnquireResponse { results };
    EnquiryResult { result };
    EnquiryAnswer { sale, zones, classes, version, legs, names_id, position };
    ZonePlaces { zone, available, free, taken, together };
    ClassPlaces { name, zone, rank, available };
}
