//! The types of the values that the node's components keep in the metadata group.

use prost::Message as _;

use super::stop_reservations;
use crate::backup::Records;
use crate::bundle::season_limits;
use crate::security;

/// Whether `value` has the type that belongs to `key`. Unknown keys are those of a newer release.
pub(super) fn decodes(key: &str, value: &[u8]) -> bool {
    if key == Records::KEY {
        return Records::decode(value).is_ok();
    }
    if key == stop_reservations::KEY {
        return proto::pb::StopReservations::decode(value).is_ok();
    }
    if key.starts_with(season_limits::KEY_PREFIX) {
        return proto::pb::Season::decode(value).is_ok();
    }
    if key.starts_with(super::reopening::EDGE_PREFIX) {
        return u64::decode(value).is_ok();
    }
    security::is_decodable(key, value)
}

#[cfg(test)]
mod tests {
    use bytes::Bytes;

    use super::*;
    use crate::metadata::{Command, State, Transaction};

    #[test]
    fn a_value_that_does_not_decode_is_named() {
        let known =
            ["backup/records", "season/a", "auth/token/a", "auth/revoked/a", "stop/reservations"];
        for key in
            known.into_iter().chain(["auth/tenant/a", "auth/deleted-tenant/a", "audit/head/trips"])
        {
            assert!(decodes(key, &[]));
            let write = Transaction::default().put(key, Bytes::from_static(&[0xff]));
            let command = Command::Transact(write);
            assert!(command.check_values(decodes).unwrap_err().contains(key));
            let mut state = State::default();
            state.apply(1, command).unwrap();
            assert!(state.check_values(decodes).unwrap_err().contains(key));
        }
        assert!(decodes("of/a/newer/release", &[0xff]));
    }
}
