//! A certificate authority in a directory.
//!
//! `ca.crt` lists the trusted CAs and `ca.key` is the key of the one that signs. During a rotation,
//! `ca-next.key` is the key of its successor. Every other pair `NAME.crt` and `NAME.key` belongs to
//! a node or client. Keys are ECDSA P-256.

use std::fs;
use std::io::Write as _;
use std::ops::Range;
use std::os::unix::fs::{DirBuilderExt as _, OpenOptionsExt as _};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use base64::Engine as _;
use rcgen::{
    BasicConstraints, CertificateParams, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer, KeyPair,
    KeyUsagePurpose, SanType,
};
use rustls::pki_types::{CertificateDer, ServerName};

use crate::certificate::{
    BACKDATING, CA_NAME, Certificate, Identity, NODE_URN, TENANT_URN, role_uris,
};
use crate::holder::{HolderId, first_serial};
use crate::store::{FileError, PemFile};

/// The bundle of trusted CA certificates.
pub const CA_FILE: &str = "ca.crt";
const CA_KEY_FILE: &str = "ca.key";
const NEXT_KEY_FILE: &str = "ca-next.key";

const CA_LIFETIME: Duration = Duration::from_hours(3_650 * 24);

/// A directory with a CA and the certificates that it has issued.
#[derive(Clone, Debug)]
pub struct Authority {
    dir: PathBuf,
}

impl Authority {
    /// Creates a CA in `dir`.
    ///
    /// # Errors
    /// If the directory already has one or cannot be written.
    pub fn create(dir: &Path) -> Result<Self, FileError> {
        let authority = Self { dir: dir.to_owned() };
        if authority.path(CA_FILE).exists() || authority.path(CA_KEY_FILE).exists() {
            return Err(FileError::new(dir, "the directory already has a CA"));
        }
        let created = fs::DirBuilder::new().recursive(true).mode(0o700).create(dir);
        created.map_err(|error| FileError::new(dir, error))?;
        authority.new_ca(CA_KEY_FILE, Vec::new())?;
        Ok(authority)
    }

    /// Uses the CA in `dir`. Errors show on first use.
    #[must_use]
    pub fn at(dir: &Path) -> Self {
        Self { dir: dir.to_owned() }
    }

    /// The path of a file in the directory.
    #[must_use]
    pub fn path(&self, file: &str) -> PathBuf {
        self.dir.join(file)
    }

    /// Writes `NAME.crt` and `NAME.key` with a new key, replacing existing files. Only a
    /// certificate with `hosts` is valid for a server.
    ///
    /// # Errors
    /// If the CA is unreadable, a name is invalid or a file cannot be written.
    pub fn issue(
        &self,
        name: &str,
        identity: &Identity,
        hosts: &[String],
        expires: SystemTime,
    ) -> Result<Certificate, FileError> {
        self.issue_to(None, name, identity, hosts, expires)
    }

    /// [`Self::issue`], for a new holder or as the renewal of `old`.
    fn issue_to(
        &self,
        old: Option<&Certificate>,
        name: &str,
        identity: &Identity,
        hosts: &[String],
        expires: SystemTime,
    ) -> Result<Certificate, FileError> {
        let path = self.path(&format!("{name}.crt"));
        let is_plain = |c: char| c.is_ascii_alphanumeric() || "-_.".contains(c);
        if !(1..=64).contains(&name.len()) || !name.chars().all(is_plain) {
            return Err(FileError::new(
                &path,
                "a name has 1 to 64 letters, digits, `.`, `_` or `-`",
            ));
        }
        if ["ca", "ca-next"].contains(&name.to_ascii_lowercase().as_str()) {
            return Err(FileError::new(&path, "this name is reserved for the CA"));
        }
        check_hosts(hosts).map_err(|why| FileError::new(&path, why))?;
        let (ca, ca_key) = self.signer(CA_KEY_FILE)?;
        let holder = old.map(|old| HolderId::of_serial(&old.serial));
        // A renewal must not look newer than the deletion of its tenant, which has ended the old
        // one.
        let issued = match (old, identity) {
            (Some(old), Identity::Client { tenant: Some(_), .. }) => {
                UNIX_EPOCH + Duration::from_secs(u64::try_from(old.issued_at_s).unwrap_or(0))
            }
            _ => SystemTime::now(),
        };
        let sign = || {
            let key = KeyPair::generate()?;
            let mut params = leaf(name, identity, hosts, issued..expires)?;
            let serial = match holder {
                Some(holder) => holder.renewal_serial(key.public_key_raw()),
                None => first_serial(key.public_key_raw()),
            };
            params.serial_number = Some(rcgen::SerialNumber::from_slice(&serial));
            let signed = params.signed_by(&key, &Issuer::from_ca_cert_der(&ca, ca_key)?)?;
            Ok::<_, rcgen::Error>((key, signed))
        };
        let (key, signed) = sign().map_err(|error| FileError::new(&path, error))?;
        let issued = Certificate::parse(signed.der()).map_err(|why| FileError::new(&path, why))?;
        replace(&self.path(&format!("{name}.key")), &key.serialize_pem(), 0o600)?;
        replace(&path, &signed.pem(), 0o644)?;
        Ok(issued)
    }

    /// The node and client certificates in the directory, by file name without `.crt`.
    ///
    /// # Errors
    /// If the directory or one of them is unreadable.
    pub fn issued(&self) -> Result<Vec<(String, Certificate)>, FileError> {
        let failed = |error| FileError::new(&self.dir, error);
        let mut all = Vec::new();
        for entry in fs::read_dir(&self.dir).map_err(failed)? {
            let file = entry.map_err(failed)?.file_name().to_string_lossy().into_owned();
            if let Some(name) = file.strip_suffix(".crt") {
                let certificate = Certificate::read_all(&self.path(&file))?.swap_remove(0);
                all.extend((!certificate.is_ca).then(|| (name.to_owned(), certificate)));
            }
        }
        all.sort_by(|a, b| a.0.cmp(&b.0));
        Ok(all)
    }

    /// Replaces every node and client certificate with one for the same holder, identity and hosts.
    ///
    /// # Errors
    /// See [`Self::issue`].
    pub fn renew_all(&self, expires: SystemTime) -> Result<(), FileError> {
        self.issued()?.iter().try_for_each(|(name, old)| {
            self.issue_to(Some(old), name, &old.identity, &old.hosts, expires).map(drop)
        })
    }

    /// First step of a CA rotation: adds a new CA to the bundle, without signing with it.
    ///
    /// # Errors
    /// If a rotation is already in progress.
    pub fn add_ca(&self) -> Result<(), FileError> {
        self.signer(CA_KEY_FILE)?;
        if self.signer(NEXT_KEY_FILE).is_ok() {
            return Err(FileError::new(&self.dir, "a new CA has already been added; switch to it"));
        }
        self.new_ca(NEXT_KEY_FILE, self.bundle()?)
    }

    /// Second step: signs with the new CA from now on, and renews every certificate.
    ///
    /// # Errors
    /// If no CA has been added.
    pub fn switch_ca(&self, expires: SystemTime) -> Result<(), FileError> {
        let next = self.path(NEXT_KEY_FILE);
        if !next.exists() {
            return Err(FileError::new(&self.dir, "there is no new CA; add one first"));
        }
        self.signer(NEXT_KEY_FILE)?;
        fs::rename(&next, self.path(CA_KEY_FILE)).map_err(|error| FileError::new(&next, error))?;
        self.renew_all(expires)
    }

    /// Last step: removes every CA but the signing one from the bundle.
    ///
    /// # Errors
    /// If the second step is missing.
    pub fn retire_ca(&self) -> Result<(), FileError> {
        if self.path(NEXT_KEY_FILE).exists() {
            return Err(FileError::new(&self.dir, "the new CA is not in use yet; switch to it"));
        }
        self.write_bundle(&[self.signer(CA_KEY_FILE)?.0])
    }

    fn bundle(&self) -> Result<Vec<CertificateDer<'static>>, FileError> {
        PemFile::read(&self.path(CA_FILE))?.certificates()
    }

    /// A CA key and its certificate from the bundle.
    fn signer(&self, key_file: &str) -> Result<(CertificateDer<'static>, KeyPair), FileError> {
        let path = self.path(key_file);
        let key = KeyPair::try_from(&PemFile::read(&path)?.key()?);
        let key = key.map_err(|error| FileError::new(&path, error))?;
        let matches = |der: &CertificateDer<'_>| {
            x509_parser::parse_x509_certificate(der).is_ok_and(|(_, ca)| {
                *ca.public_key().subject_public_key.data == *key.public_key_raw()
            })
        };
        let ca = self.bundle()?.into_iter().find(matches);
        Ok((ca.ok_or_else(|| FileError::new(&path, "the key matches no CA in ca.crt"))?, key))
    }

    fn new_ca(
        &self,
        key_file: &str,
        mut bundle: Vec<CertificateDer<'static>>,
    ) -> Result<(), FileError> {
        let failed = |error: rcgen::Error| FileError::new(&self.dir, error);
        let key = KeyPair::generate().map_err(failed)?;
        // Some TLS libraries try only the first CA of a name.
        let name = format!("{CA_NAME}{}", hex::encode(&key.public_key_raw()[1..5]));
        let now = SystemTime::now();
        let mut params = params(&name, now..now + CA_LIFETIME);
        params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
        params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
        bundle.push(params.self_signed(&key).map_err(failed)?.der().clone());
        replace(&self.path(key_file), &key.serialize_pem(), 0o600)?;
        self.write_bundle(&bundle)
    }

    fn write_bundle(&self, bundle: &[CertificateDer<'_>]) -> Result<(), FileError> {
        let mut text = String::new();
        for der in bundle {
            text += "-----BEGIN CERTIFICATE-----\n";
            for line in der.chunks(48) {
                base64::engine::general_purpose::STANDARD.encode_string(line, &mut text);
                text.push('\n');
            }
            text += "-----END CERTIFICATE-----\n";
        }
        replace(&self.path(CA_FILE), &text, 0o644)
    }
}

/// Checks that a certificate can name `hosts`.
///
/// # Errors
/// Describes the first invalid one.
pub fn check_hosts(hosts: &[String]) -> Result<(), String> {
    match hosts.iter().find(|host| ServerName::try_from(host.as_str()).is_err()) {
        Some(host) => Err(format!("{host:?} is not a DNS name or IP address")),
        None => Ok(()),
    }
}

fn params(name: &str, lifetime: Range<SystemTime>) -> CertificateParams {
    let date = |time: SystemTime| {
        rcgen::date_time_ymd(1970, 1, 1) + time.duration_since(UNIX_EPOCH).unwrap_or_default()
    };
    let mut params = CertificateParams::default();
    params.distinguished_name.push(DnType::CommonName, name);
    params.not_before = date(lifetime.start.min(lifetime.end) - BACKDATING);
    params.not_after = date(lifetime.end);
    params
}

fn leaf(
    name: &str,
    identity: &Identity,
    hosts: &[String],
    lifetime: Range<SystemTime>,
) -> Result<CertificateParams, rcgen::Error> {
    let mut params = params(name, lifetime);
    params.subject_alt_names = CertificateParams::new(hosts.to_vec())?.subject_alt_names;
    params.is_ca = IsCa::ExplicitNoCa;
    params.use_authority_key_identifier_extension = true;
    params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
    params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ClientAuth];
    if !hosts.is_empty() {
        params.extended_key_usages.push(ExtendedKeyUsagePurpose::ServerAuth);
    }
    let uris: Vec<String> = match identity {
        Identity::Node(id) => vec![format!("{NODE_URN}{id}")],
        Identity::Client { roles, tenant } => {
            let roles = role_uris(roles).into_iter();
            roles.chain(tenant.iter().map(|tenant| format!("{TENANT_URN}{tenant}"))).collect()
        }
    };
    for uri in uris {
        params.subject_alt_names.push(SanType::URI(uri.try_into()?));
    }
    Ok(params)
}

/// Replaces a file atomically, because a running node may read it at any time.
fn replace(path: &Path, text: &str, mode: u32) -> Result<(), FileError> {
    let partial = path.with_added_extension("partial");
    // A leftover file could have a wider mode.
    let _ = fs::remove_file(&partial);
    let write = || {
        let mut file =
            fs::File::options().write(true).create_new(true).mode(mode).open(&partial)?;
        file.write_all(text.as_bytes())?;
        file.sync_all()?;
        fs::rename(&partial, path)
    };
    write().map_err(|error| FileError::new(path, error))
}

#[cfg(test)]
mod tests {
    use super::*;

    const START_S: u64 = 1_800_000_000;

    /// How long after the start of its validity a certificate counts as issued. Without a `serial`,
    /// rcgen derives one from the key, as it did for release 0.5.0.
    fn backdating(ca_name: &str, key: &KeyPair, serial: Option<Vec<u8>>) -> Duration {
        let start = UNIX_EPOCH + Duration::from_secs(START_S);
        let lifetime = start + BACKDATING..start + CA_LIFETIME;
        let ca = Issuer::new(params(ca_name, lifetime.clone()), KeyPair::generate().unwrap());
        let mut params = leaf("shop", &Identity::Node(1), &[], lifetime).unwrap();
        params.serial_number = serial.as_deref().map(rcgen::SerialNumber::from_slice);
        let parsed = Certificate::parse(params.signed_by(key, &ca).unwrap().der()).unwrap();
        Duration::from_secs(parsed.issued_at_s.cast_unsigned() - START_S)
    }

    #[test]
    fn only_certificates_that_seatgrid_has_issued_count_as_backdated() {
        let key = KeyPair::generate().unwrap();
        let own_ca = format!("{CA_NAME}0a0b0c0d");
        let first = first_serial(key.public_key_raw());
        let renewal = HolderId::of_serial("01").renewal_serial(key.public_key_raw());
        for ca in [own_ca.as_str(), "Corporate CA"] {
            assert_eq!(backdating(ca, &key, Some(first.clone())), BACKDATING);
            assert_eq!(backdating(ca, &key, Some(renewal.clone())), BACKDATING);
            // cert-manager draws 128 bits.
            assert_eq!(backdating(ca, &key, Some(vec![0x5a; 16])), Duration::ZERO);
        }
        assert_eq!(backdating(&own_ca, &key, None), BACKDATING);
        assert_eq!(backdating("Corporate CA", &key, None), Duration::ZERO);
    }
}
