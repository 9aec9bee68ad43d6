//! Encrypts single values with AES-256-GCM.

use aws_lc_rs::aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey};
use aws_lc_rs::hmac;
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD_NO_PAD as BASE64;

use super::Pool;
use super::keys::{self, Secret};
use crate::error::{Error, Result};
use crate::ids;
use crate::store::columns::stored_as;

/// An encrypted column value: `enc1.KEY_ID:BASE64`, with the nonce before the ciphertext. An erased
/// value can be the empty string instead.
#[derive(Clone)]
pub struct Sealed(pub String);
stored_as!(Sealed, String, |sealed: &Sealed| sealed.0.clone(), |text| Ok(Sealed(text)));

pub struct Key {
    /// Starts every value that this key has sealed.
    pub prefix: String,
    cipher: LessSafeKey,
}

impl Key {
    pub fn new(secret: &Secret) -> Self {
        let key = UnboundKey::new(&AES_256_GCM, secret).expect("secrets have 256 bits");
        Self { prefix: format!("enc1.{}:", &ids::hash(secret)[..8]), cipher: LessSafeKey::new(key) }
    }

    pub fn seal(&self, text: &str) -> Sealed {
        let nonce: [u8; NONCE_LEN] = rand::random();
        let mut bytes = Vec::from(text);
        self.cipher
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes)
            .expect("values are shorter than the cipher's limit");
        Sealed(self.prefix.clone() + &BASE64.encode([&nonce[..], &bytes].concat()))
    }

    pub fn open(&self, sealed: &Sealed) -> Option<String> {
        let mut bytes = BASE64.decode(sealed.0.strip_prefix(&self.prefix)?).ok()?;
        let (nonce, ciphertext) = bytes.split_first_chunk_mut()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        let text = self.cipher.open_in_place(nonce, Aad::empty(), ciphertext).ok()?;
        String::from_utf8(text.to_vec()).ok()
    }
}

pub struct Vault {
    /// The first seals, and any opens.
    keys: Vec<Key>,
    /// Stored in the database as a sealed value, so that indexes outlast a rotation.
    index_key: hmac::Key,
}

impl Vault {
    /// Fails if the database was encrypted with a key that is not configured.
    pub(super) async fn load(mut keys: Vec<Key>, db: &Pool) -> Result<Self> {
        let generated = keys::protect_generated(db, &keys).await?;
        keys.extend(generated);
        let first = keys.first().ok_or_else(keys::missing)?;
        let stored =
            Sealed(keys::shared(db, keys::INDEX_KEY, &first.seal(&ids::secret()).0).await?);
        let secret = keys.iter().find_map(|key| key.open(&stored)).ok_or_else(keys::missing)?;
        Ok(Self { keys, index_key: hmac::Key::new(hmac::HMAC_SHA256, secret.as_bytes()) })
    }

    pub fn seal(&self, text: &str) -> Sealed {
        self.keys[0].seal(text)
    }

    pub fn open(&self, sealed: &Sealed) -> Result<String> {
        if sealed.0.is_empty() {
            return Ok(String::new());
        }
        let text = self.keys.iter().find_map(|key| key.open(sealed));
        text.ok_or_else(|| {
            Error::internal("no key of edge.encryption.keys decrypts a stored value")
        })
    }

    pub fn open_optional(&self, sealed: Option<Sealed>) -> Result<Option<String>> {
        sealed.map(|sealed| self.open(&sealed)).transpose()
    }

    pub fn current_prefix(&self) -> &str {
        &self.keys[0].prefix
    }

    pub fn current_id(&self) -> &str {
        self.current_prefix().trim_start_matches("enc1.").trim_end_matches(':')
    }

    pub fn has_former_keys(&self) -> bool {
        self.keys.len() > 1
    }

    /// A keyed hash, by which equal values are found without storing them.
    pub fn index(&self, text: &str) -> String {
        hex::encode(hmac::sign(&self.index_key, text.as_bytes()))
    }
}
