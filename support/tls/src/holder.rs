//! Links a certificate to its renewals, so that one revocation covers all of them.
//!
//! The link is part of the serial number, because a revocation may know nothing else. A renewal's
//! serial number is [`MARKER`], the holder's id and eight bytes of its public key.

use aws_lc_rs::digest::{SHA256, digest};

const MARKER: &[u8; 4] = b"SGr1";

/// The same for a certificate and for every renewal of it by `seatgrid certs rotate`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct HolderId([u8; 8]);

impl HolderId {
    /// The holder of the certificate with this [serial number](crate::Certificate::serial).
    #[must_use]
    pub fn of_serial(serial: &str) -> Self {
        let mut bytes = [0; 20];
        let mut id = [0; 8];
        if hex::decode_to_slice(serial, &mut bytes).is_ok() && bytes.starts_with(MARKER) {
            id.copy_from_slice(&bytes[4..12]);
        } else {
            // Hashed, because other CAs issue serial numbers that differ in one byte.
            id.copy_from_slice(&digest(&SHA256, serial.as_bytes()).as_ref()[..8]);
        }
        Self(id)
    }

    /// The serial number of a renewal with a new `public_key`.
    #[cfg(feature = "issue")]
    pub(crate) fn renewal_serial(self, public_key: &[u8]) -> Vec<u8> {
        MARKER.iter().chain(&self.0).chain(public_key.iter().rev().take(8)).copied().collect()
    }
}
