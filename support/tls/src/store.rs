//! Reads certificates and keys, and reloads them when their files change.

use std::fmt;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, LazyLock};
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use rustls::RootCertStore;
use rustls::crypto::{CryptoProvider, aws_lc_rs};
use rustls::pki_types::pem::PemObject as _;
use rustls::pki_types::{CertificateDer, PrivateKeyDer};
use rustls::sign::CertifiedKey;
use tracing::{info, warn};

use crate::certificate::Certificate;
use crate::clients::RecentClients;

/// Maximum file size, enough for a system's CA bundle.
const MAX_FILE_BYTES: u64 = 4 << 20;

/// Minimum time between two reads of the files.
const RELOAD_INTERVAL: Duration = Duration::from_secs(1);

/// Minimum time between two warnings about failed handshakes, which a remote host can cause.
const WARNING_INTERVAL: Duration = Duration::from_secs(5);

pub(crate) static PROVIDER: LazyLock<Arc<CryptoProvider>> =
    LazyLock::new(|| Arc::new(aws_lc_rs::default_provider()));

/// An unreadable, unwritable or invalid certificate or key file.
#[derive(Debug, thiserror::Error)]
#[error("{}: {reason}", path.display())]
#[non_exhaustive]
pub struct FileError {
    /// Path of the file.
    pub path: PathBuf,
    /// Description of the error. It never quotes key material.
    pub reason: String,
}

impl FileError {
    pub(crate) fn new(path: &Path, reason: impl fmt::Display) -> Self {
        Self { path: path.to_owned(), reason: reason.to_string() }
    }
}

#[derive(PartialEq, Eq)]
pub(crate) struct PemFile {
    path: PathBuf,
    bytes: Vec<u8>,
}

impl PemFile {
    pub(crate) fn read(path: &Path) -> Result<Self, FileError> {
        let mut bytes = Vec::new();
        File::open(path)
            .and_then(|file| file.take(MAX_FILE_BYTES + 1).read_to_end(&mut bytes))
            .map_err(|error| FileError::new(path, error))?;
        if bytes.len() as u64 > MAX_FILE_BYTES {
            return Err(FileError::new(path, format!("more than {MAX_FILE_BYTES} bytes")));
        }
        Ok(Self { path: path.to_owned(), bytes })
    }

    pub(crate) fn certificates(&self) -> Result<Vec<CertificateDer<'static>>, FileError> {
        let all: Result<Vec<_>, _> = CertificateDer::pem_slice_iter(&self.bytes).collect();
        let all = all.ok().filter(|all| !all.is_empty());
        all.ok_or_else(|| self.error("expected a certificate in PEM format"))
    }

    /// Drops the parser's error, which may quote the key.
    pub(crate) fn key(&self) -> Result<PrivateKeyDer<'static>, FileError> {
        PrivateKeyDer::from_pem_slice(&self.bytes)
            .map_err(|_| self.error("expected an unencrypted private key in PEM format"))
    }

    fn error(&self, reason: impl fmt::Display) -> FileError {
        FileError::new(&self.path, reason)
    }
}

/// The contents of a store's files at one time.
#[derive(PartialEq, Eq)]
struct Contents {
    ca: Option<PemFile>,
    own: Option<(PemFile, PemFile)>,
}

/// What a handshake needs.
pub(crate) struct Material {
    pub(crate) roots: Arc<RootCertStore>,
    pub(crate) key: Option<Arc<CertifiedKey>>,
    certificate: Option<Certificate>,
    ca_expires_at_s: Option<i64>,
}

impl Contents {
    fn read(ca: Option<&Path>, own: Option<(&Path, &Path)>) -> Result<Self, FileError> {
        let own = match own {
            Some((cert, key)) => Some((PemFile::read(cert)?, PemFile::read(key)?)),
            None => None,
        };
        Ok(Self { ca: ca.map(PemFile::read).transpose()?, own })
    }

    fn parse(&self) -> Result<Material, FileError> {
        let mut roots = RootCertStore::empty();
        let mut ca_expires_at_s = None;
        if let Some(file) = &self.ca {
            for der in file.certificates()? {
                let parsed = Certificate::parse(&der).map_err(|why| file.error(why))?;
                let earliest = ca_expires_at_s.unwrap_or(i64::MAX).min(parsed.expires_at_s);
                ca_expires_at_s = Some(earliest);
                roots.add(der).map_err(|why| file.error(why))?;
            }
        }
        let mut key = None;
        let mut certificate = None;
        if let Some((cert_file, key_file)) = &self.own {
            let chain = cert_file.certificates()?;
            certificate = Some(Certificate::parse(&chain[0]).map_err(|why| cert_file.error(why))?);
            let pair = CertifiedKey::from_der(chain, key_file.key()?, &PROVIDER);
            key = Some(Arc::new(pair.map_err(|error| {
                match error {
                    rustls::Error::InconsistentKeys(_) => key_file
                        .error(format!("the key does not belong to {}", cert_file.path.display())),
                    error => key_file.error(error),
                }
            })?));
        }
        Ok(Material { roots: Arc::new(roots), key, certificate, ca_expires_at_s })
    }
}

/// Trusted CAs and an own certificate, each optional.
///
/// The files are read again before a handshake, at most once a second. If the new ones are invalid,
/// as they are between the replacement of a key and of its certificate, the old ones stay in use.
pub struct CertStore {
    ca: Option<PathBuf>,
    own: Option<(PathBuf, PathBuf)>,
    state: Mutex<State>,
    handshake_failures: AtomicU64,
    pub(crate) clients: RecentClients,
}

struct State {
    material: Arc<Material>,
    /// The result of the last read, so that each change is handled and logged once.
    seen: Option<Contents>,
    read_at: Instant,
    warned_at: Option<Instant>,
    reload_failures: u64,
}

/// A store's values for metrics.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Stats {
    /// The own certificate in use.
    pub certificate: Option<Certificate>,
    /// The earliest expiry among the trusted CAs, in Unix seconds.
    pub ca_expires_at_s: Option<i64>,
    /// Failed handshakes, inbound and outbound.
    pub handshake_failures: u64,
    /// File changes that were not applied.
    pub reload_failures: u64,
}

impl fmt::Debug for CertStore {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CertStore")
            .field("ca", &self.ca)
            .field("own", &self.own)
            .finish_non_exhaustive()
    }
}

impl CertStore {
    /// Reads a bundle of CA certificates, and an own certificate chain with its key.
    ///
    /// # Errors
    /// If a file is unreadable or malformed, or the key does not match the certificate.
    pub fn open(ca: Option<&Path>, own: Option<(&Path, &Path)>) -> Result<Arc<Self>, FileError> {
        let contents = Contents::read(ca, own)?;
        let state = State {
            material: Arc::new(contents.parse()?),
            seen: Some(contents),
            read_at: Instant::now(),
            warned_at: None,
            reload_failures: 0,
        };
        Ok(Arc::new(Self {
            ca: ca.map(Path::to_owned),
            own: own.map(|(cert, key)| (cert.to_owned(), key.to_owned())),
            state: Mutex::new(state),
            handshake_failures: AtomicU64::new(0),
            clients: RecentClients::default(),
        }))
    }

    /// Checks that a peer with the same CAs would accept the own certificate now.
    ///
    /// # Errors
    /// If it has expired, is from another CA, or is not valid for both servers and clients.
    pub fn verify_own(&self) -> Result<(), FileError> {
        let material = self.current();
        let (Some(key), Some((path, _))) = (&material.key, &self.own) else { return Ok(()) };
        crate::connector::verify_node_chain(&material.roots, &key.cert)
            .map_err(|error| FileError::new(path, crate::explain::error(&error, "the")))
    }

    /// Reloads the files if that is due, and reports the result.
    #[must_use]
    pub fn stats(&self) -> Stats {
        let material = self.current();
        Stats {
            certificate: material.certificate.clone(),
            ca_expires_at_s: material.ca_expires_at_s,
            handshake_failures: self.handshake_failures.load(Ordering::Relaxed),
            reload_failures: self.state.lock().reload_failures,
        }
    }

    /// The client certificates with which this store's listeners have recently been used.
    #[doc(hidden)]
    #[must_use]
    pub fn client_certificates(&self) -> Vec<Certificate> {
        self.clients.in_use()
    }

    pub(crate) fn current(&self) -> Arc<Material> {
        let mut state = self.state.lock();
        if state.read_at.elapsed() >= RELOAD_INTERVAL {
            state.read_at = Instant::now();
            if let Err(error) = self.reload(&mut state) {
                state.reload_failures += 1;
                warn!(%error, "cannot reload TLS files; the previous ones stay in use");
            }
        }
        Arc::clone(&state.material)
    }

    fn reload(&self, state: &mut State) -> Result<(), FileError> {
        let own = self.own.as_ref().map(|(cert, key)| (cert.as_path(), key.as_path()));
        let contents = match Contents::read(self.ca.as_deref(), own) {
            Ok(contents) if state.seen.as_ref() == Some(&contents) => return Ok(()),
            Ok(contents) => contents,
            Err(error) => return state.seen.take().map_or(Ok(()), |_| Err(error)),
        };
        let material = state.seen.insert(contents).parse()?;
        let node = |material: &Material| material.certificate.as_ref().and_then(Certificate::node);
        if let (Some(id), Some((path, _))) = (node(&state.material), own)
            && node(&material) != Some(id)
        {
            return Err(FileError::new(path, format!("the certificate is not for node {id}")));
        }
        let serial = material.certificate.as_ref().map(|own| own.serial.as_str());
        info!(serial, cas = material.roots.len(), "reloaded TLS files");
        state.material = Arc::new(material);
        Ok(())
    }

    pub(crate) fn handshake_failed(&self, remote: &dyn fmt::Display, why: &str) {
        self.handshake_failures.fetch_add(1, Ordering::Relaxed);
        let mut state = self.state.lock();
        if state.warned_at.is_none_or(|at| at.elapsed() >= WARNING_INTERVAL) {
            state.warned_at = Some(Instant::now());
            warn!(%remote, why, "TLS handshake failed");
        }
    }
}
