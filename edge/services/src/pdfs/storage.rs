//! The directory or S3 bucket with the PDFs, named `USER/BOOKING/HASH.pdf`.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::sync::Arc;
use std::time::Duration;

use base::config::Config;
use base::error::{Error, Result};
use base::ids;
use base::outside::{self, CallFailure, Class, Peer};
use base::store::columns::to_json;
use base::store::sqlite_file;
use bytes::Bytes;
use futures::{FutureExt as _, TryFutureExt as _, TryStreamExt as _};
use object_store::aws::{AmazonS3, AmazonS3Builder, AmazonS3ConfigKey};
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::signer::{Method, Signer as _};
use object_store::{Attribute, Attributes, ObjectStore, ObjectStoreExt as _, RetryConfig};
use sales::tickets::content::Content;

const KEY: &str = "edge.tickets.storage";
const PRESIGNED_TTL: Duration = Duration::from_secs(60);
/// Rendering is quicker than waiting longer for the storage.
const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(2);
pub(super) const MEDIA_TYPE: &str = "application/pdf";
pub(super) const DISPOSITION: &str = "attachment; filename=\"tickets.pdf\"";

/// A name below the storage's prefix.
#[derive(PartialEq, Eq)]
pub(super) struct File(Path);

impl File {
    pub(super) fn new(content: &Content, fonts: &str) -> Self {
        let name = format!("{}.pdf", &ids::hash(to_json(&(content, fonts)))[..32]);
        Self(Path::from_iter([content.user_id.as_str(), &content.booking_id, &name]))
    }
}

pub(super) enum Download {
    Content(Bytes),
    /// A presigned URL.
    Redirect(String),
}

pub(super) struct Storage {
    objects: Arc<dyn ObjectStore>,
    peer: Peer,
    prefix: Path,
    /// A directory cannot store any.
    attributes: Attributes,
    /// Set if buyers fetch their files from the bucket.
    signer: Option<AmazonS3>,
}

impl Storage {
    /// The default is a directory beside the SQLite file, and none with PostgreSQL.
    pub(super) fn open(config: &Config) -> Result<Option<Self>> {
        let settings = &config.tickets;
        let location = settings.storage.as_deref();
        if location == Some("none") {
            return Ok(None);
        }
        let peer = Peer::new(outside::STORAGE, settings.storage_timeout_ms);
        let directory = match location.and_then(|text| text.split_once("://")) {
            Some(("s3", rest)) => return Self::bucket(rest, config, peer).map(Some),
            Some(_) => {
                return Err(Error::invalid(KEY, "must be a directory or s3://BUCKET/PREFIX"));
            }
            None if settings.redirect => {
                return Err(Error::invalid("edge.tickets.redirect", "needs storage in S3"));
            }
            None => location.map(std::path::PathBuf::from),
        };
        let default = sqlite_file(config)?.map(|file| file.with_file_name("tickets"));
        directory.or(default).map(|path| Self::directory(&path, peer)).transpose()
    }

    fn directory(path: &std::path::Path, peer: Peer) -> Result<Self> {
        let failed = |error: String| Error::invalid(KEY, format!("{}: {error}", path.display()));
        let created = DirBuilder::new().recursive(true).mode(0o700).create(path);
        created.map_err(|error| failed(error.to_string()))?;
        let files = LocalFileSystem::new_with_prefix(path).map_err(|e| failed(e.to_string()))?;
        Ok(Self {
            objects: Arc::new(files.with_fsync(true).with_automatic_cleanup(true)),
            peer,
            prefix: Path::default(),
            attributes: Attributes::new(),
            signer: None,
        })
    }

    /// Sends no request.
    fn bucket(location: &str, config: &Config, peer: Peer) -> Result<Self> {
        let (builder, prefix) = s3::locate(location, AmazonS3Builder::from_env())
            .map_err(|error| Error::invalid(KEY, error))?;
        let endpoint = builder.get_config_value(&AmazonS3ConfigKey::S3Endpoint);
        if let Some(url) =
            endpoint.or_else(|| builder.get_config_value(&AmazonS3ConfigKey::Endpoint))
        {
            config.refuse_plaintext(KEY, &url, "use https:// in AWS_ENDPOINT_URL")?;
        }
        let s3 = builder
            // The job is retried, and a download renders the file instead.
            .with_retry(RetryConfig { max_retries: 1, ..RetryConfig::default() })
            .build()
            .map_err(|error| Error::invalid(KEY, error))?;
        Ok(Self {
            signer: config.tickets.redirect.then(|| s3.clone()),
            objects: Arc::new(s3),
            peer,
            prefix,
            attributes: Attributes::from_iter([
                (Attribute::ContentType, MEDIA_TYPE),
                (Attribute::ContentDisposition, DISPOSITION),
            ]),
        })
    }

    pub(super) async fn put(&self, file: &File, pdf: Bytes) -> Result<()> {
        let path = self.path(&file.0);
        let options = self.attributes.clone().into();
        self.peer.call(self.objects.put_opts(&path, pdf.into(), options).map_err(failure)).await?;
        Ok(())
    }

    /// `None` if the file is not stored.
    pub(super) async fn download(&self, file: &File) -> Result<Option<Download>> {
        let path = self.path(&file.0);
        let found = async {
            let Some(signer) = &self.signer else {
                return self.objects.get(&path).await?.bytes().await.map(Download::Content);
            };
            self.objects.head(&path).await?;
            let url = signer.signed_url(Method::GET, &path, PRESIGNED_TTL).await?;
            Ok(Download::Redirect(url.into()))
        };
        Ok(self.peer.at_most(DOWNLOAD_TIMEOUT).call(found.map(unless_missing)).await?)
    }

    /// The files of a user, or of a user's booking.
    pub(super) async fn list(&self, folders: &[&str]) -> Result<Vec<File>> {
        let folder = self.path(&Path::from_iter(folders.iter().copied()));
        let listing = self.objects.list(Some(&folder)).try_collect::<Vec<_>>();
        let objects = self.peer.call(listing.map_err(failure)).await?;
        let depth = self.prefix.parts().count();
        Ok(objects.iter().map(|it| File(it.location.parts().skip(depth).collect())).collect())
    }

    pub(super) async fn delete(&self, file: &File) -> Result<()> {
        self.peer.call(self.objects.delete(&self.path(&file.0)).map(unless_missing)).await?;
        Ok(())
    }

    /// Deletes the files of a user, or of a user's booking.
    pub(super) async fn clear(&self, folders: &[&str]) -> Result<()> {
        for file in self.list(folders).await? {
            self.delete(&file).await?;
        }
        Ok(())
    }

    fn path(&self, name: &Path) -> Path {
        self.prefix.parts().chain(name.parts()).collect()
    }
}

fn unless_missing<T>(result: object_store::Result<T>) -> Result<Option<T>, CallFailure> {
    match result {
        Err(object_store::Error::NotFound { .. }) => Ok(None),
        result => result.map(Some).map_err(failure),
    }
}

/// Keeps only the code of an S3 error response, since the rest can repeat a session token.
fn failure(error: object_store::Error) -> CallFailure {
    use object_store::Error::{NotFound, PermissionDenied, Unauthenticated};
    let text = error.to_string();
    let code = text.split_once("<Code>").and_then(|(_, rest)| rest.split('<').next());
    let summary = text.split('<').next().unwrap_or_default();
    let class = match (error, code) {
        (
            _,
            Some(
                "InternalError" | "OperationAborted" | "RequestTimeout" | "ServiceUnavailable"
                | "SlowDown",
            ),
        ) => Class::Transient,
        (NotFound { .. } | PermissionDenied { .. } | Unauthenticated { .. }, _) | (_, Some(_)) => {
            Class::Misconfigured
        }
        _ => Class::Transient,
    };
    class.because(format!("{summary}{}", code.unwrap_or_default()))
}
