//! Links a certificate to its renewals, so that one revocation covers all of them.
//!
//! The link is part of the serial number, because a revocation may know nothing else. A renewal's
//! serial number is [`MARKER`], the holder's id and eight bytes of its public key. That of a first
//! certificate is [`FIRST_MARKER`] and sixteen bytes of its key. So either shows that Seatgrid has
//! issued the certificate.

use aws_lc_rs::digest::{SHA256, digest};

const MARKER: &[u8; 4] = b"SGr1";
const FIRST_MARKER: &[u8; 4] = b"SGi1";

/// The serial number of a holder's first certificate.
#[cfg(feature = "issue")]
pub(crate) fn first_serial(public_key: &[u8]) -> Vec<u8> {
    FIRST_MARKER.iter().chain(public_key.iter().rev().take(16)).copied().collect()
}

/// Whether a serial number is one that Seatgrid gives to a first certificate or to a renewal.
pub(crate) fn is_marked(serial: &[u8]) -> bool {
    serial.len() == 20 && (serial.starts_with(FIRST_MARKER) || serial.starts_with(MARKER))
}

/// Whether a serial number is the one that releases up to 0.5.0 gave to a first certificate: the
/// start of the SHA-256 hash of its key, as a positive integer.
pub(crate) fn is_derived_from_key(serial: &[u8], public_key: &[u8]) -> bool {
    let mut derived = digest(&SHA256, public_key).as_ref()[..20].to_vec();
    derived[0] &= 0x7f;
    derived.iter().skip_while(|byte| **byte == 0).eq(serial)
}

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
