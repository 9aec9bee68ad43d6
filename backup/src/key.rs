//! Key files, and the checksums and encryption of stored objects.
//!
//! | object | layout |
//! |---|---|
//! | plain | content, SHA-256 of label and content |
//! | encrypted | random nonce, AES-256-GCM ciphertext and tag, with the label as associated data |
//!
//! The label is the backup's id and the object's name, which includes its position. An object
//! that is renamed, reordered or taken from another backup therefore fails like a damaged one.

use std::fs::File;
use std::io::Write as _;
use std::os::unix::fs::OpenOptionsExt as _;
use std::path::Path;

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::digest::{self, SHA256, SHA256_OUTPUT_LEN};
use aws_lc_rs::{constant_time, hkdf, hmac};
use bytes::Bytes;

use crate::Error;

const KEY_BYTES: usize = 32;

/// The secret of a key file. It has no `Debug`, so that it cannot be logged.
pub struct Key([u8; KEY_BYTES]);

impl Key {
    /// Reads the text of a key file.
    pub fn parse(text: &str) -> Result<Self, Error> {
        let mut key = [0; KEY_BYTES];
        // The decoder's error would quote part of the file.
        hex::decode_to_slice(text.trim(), &mut key).map_err(|_| Error::InvalidKey)?;
        Ok(Self(key))
    }

    /// Writes a random key to a new file that only its owner can read.
    pub fn generate(path: &Path) -> Result<(), Error> {
        let key = hex::encode(random::<KEY_BYTES>()?);
        let file = File::options().write(true).create_new(true).mode(0o600).open(path);
        file.and_then(|mut file| writeln!(file, "{key}").and_then(|()| file.sync_all()))
            .map_err(|error| Error::local(format!("create {}", path.display()), &error))
    }
}

pub(crate) fn random<const N: usize>() -> Result<[u8; N], Error> {
    let mut bytes = [0; N];
    aws_lc_rs::rand::fill(&mut bytes).map_err(|_| Error::Crypto("read random bytes"))?;
    Ok(bytes)
}

/// Protects the objects of one backup or archive.
pub struct Cipher {
    id: String,
    keys: Option<DerivedKeys>,
}

/// Keys that are used for one id only.
struct DerivedKeys {
    objects: LessSafeKey,
    documents: hmac::Key,
}

impl Cipher {
    /// Without a key, objects only get checksums.
    pub(crate) fn new(id: &str, key: Option<&Key>) -> Self {
        const FITS: &str = "HKDF can produce 32 bytes";
        let keys = key.map(|key| {
            let secret = hkdf::Salt::new(hkdf::HKDF_SHA256, id.as_bytes()).extract(&key.0);
            let objects = secret.expand(&[b"seatgrid backup objects"], &AES_256_GCM).expect(FITS);
            let documents =
                secret.expand(&[b"seatgrid backup documents"], hmac::HMAC_SHA256).expect(FITS);
            DerivedKeys {
                objects: LessSafeKey::new(UnboundKey::from(objects)),
                documents: documents.into(),
            }
        });
        Self { id: id.to_owned(), keys }
    }

    pub fn id(&self) -> &str {
        &self.id
    }

    /// A public value that tells a wrong key from a damaged object.
    pub fn key_check(&self) -> Option<String> {
        self.keys.as_ref().map(|_| self.checksum("key check", &[]))
    }

    /// The checksum of content that is stored as plain text. With a key, it is an HMAC.
    pub(crate) fn checksum(&self, name: &str, content: &[u8]) -> String {
        match &self.keys {
            Some(keys) => {
                hex::encode(hmac::sign(&keys.documents, &[&self.label(name)[..], content].concat()))
            }
            None => hex::encode(self.sha256(name, content)),
        }
    }

    pub(crate) fn has_checksum(&self, name: &str, content: &[u8], checksum: &str) -> bool {
        let expected = self.checksum(name, content);
        constant_time::verify_slices_are_equal(expected.as_bytes(), checksum.as_bytes()).is_ok()
    }

    pub(crate) fn seal(&self, name: &str, mut content: Vec<u8>) -> Result<Vec<u8>, Error> {
        let Some(keys) = &self.keys else {
            let checksum = self.sha256(name, &content);
            content.extend_from_slice(checksum.as_ref());
            return Ok(content);
        };
        let nonce = random::<NONCE_LEN>()?;
        let label = Aad::from(self.label(name));
        keys.objects
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), label, &mut content)
            .map_err(|_| Error::Crypto("encrypt"))?;
        Ok([&nonce[..], &content].concat())
    }

    /// The bytes that `seal` adds.
    pub(crate) fn overhead(is_encrypted: bool) -> u64 {
        (if is_encrypted { NONCE_LEN + AES_256_GCM.tag_len() } else { SHA256_OUTPUT_LEN }) as u64
    }

    /// Returns the content, or `None` if the object is damaged.
    pub(crate) fn open(&self, name: &str, object: &Bytes) -> Option<Bytes> {
        let Some(keys) = &self.keys else {
            let (content, checksum) = object.split_last_chunk::<SHA256_OUTPUT_LEN>()?;
            let is_intact = self.sha256(name, content).as_ref() == checksum;
            return is_intact.then(|| object.slice(..content.len()));
        };
        let (nonce, ciphertext) = object.split_first_chunk::<NONCE_LEN>()?;
        let mut content = ciphertext.to_vec();
        let label = Aad::from(self.label(name));
        let length = keys.objects.open_in_place(nonce.into(), label, &mut content).ok()?.len();
        content.truncate(length);
        Some(content.into())
    }

    fn label(&self, name: &str) -> Vec<u8> {
        format!("{}\0{name}\0", self.id).into_bytes()
    }

    fn sha256(&self, name: &str, content: &[u8]) -> digest::Digest {
        let mut context = digest::Context::new(&SHA256);
        context.update(&self.label(name));
        context.update(content);
        context.finish()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_object_opens_only_unchanged_and_under_its_own_name_and_id() {
        for key in [None, Some(&Key([7; KEY_BYTES]))] {
            let cipher = Cipher::new("a", key);
            let object = Bytes::from(cipher.seal("log-1", b"seat 14A".to_vec()).unwrap());
            assert_eq!(cipher.open("log-1", &object).unwrap(), b"seat 14A"[..]);
            assert_eq!(object.windows(4).any(|text| text == b"seat"), key.is_none());
            assert!(cipher.open("log-2", &object).is_none());
            assert!(Cipher::new("b", key).open("log-1", &object).is_none());
            assert!(Cipher::new("a", Some(&Key([8; KEY_BYTES]))).open("log-1", &object).is_none());
            for at in 0..object.len() {
                let mut changed = object.to_vec();
                changed[at] ^= 1;
                assert!(cipher.open("log-1", &changed.into()).is_none(), "byte {at}");
                assert!(cipher.open("log-1", &object.slice(..at)).is_none(), "{at} bytes");
            }
        }
    }
}
