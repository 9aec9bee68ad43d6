//! A directory or an S3 prefix that holds named objects.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::TryStreamExt as _;
use object_store::aws::AmazonS3Builder;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt as _, PutMode, RetryConfig};

use crate::escape;
use crate::failure::{Exit, Failure};

/// The largest object that is read. A chunk has up to 4 MiB plus one message of an export.
const MAX_OBJECT_BYTES: u64 = 128 << 20;

/// How long a failing S3 request is retried. A node ends an export that is not read for a minute.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);

const S3_HINT: &str = "check AWS_ENDPOINT_URL, AWS_REGION, the credentials, and that the bucket \
                       exists";

/// The place of a backup or archive.
#[derive(Clone)]
pub(super) struct Store {
    objects: Arc<dyn ObjectStore>,
    /// The location as the user wrote it, escaped.
    pub(super) location: String,
    is_s3: bool,
}

impl Store {
    /// Opens an existing location.
    pub(super) fn open(location: &std::path::Path) -> Result<Self, Failure> {
        Self::connect(location, false)
    }

    /// Like [`Store::open`], but creates a missing directory.
    pub(super) fn create(location: &std::path::Path) -> Result<Self, Failure> {
        Self::connect(location, true)
    }

    fn connect(path: &std::path::Path, create: bool) -> Result<Self, Failure> {
        let location = escape::inline(&path.display().to_string());
        let url = path.to_str().and_then(|text| text.split_once("://"));
        let objects = match url {
            None => directory(path.to_owned(), &location, create)?,
            Some(("s3", rest)) => bucket(rest, AmazonS3Builder::from_env())?,
            Some(_) => return Err(Failure::usage("expected a directory or s3://BUCKET/PREFIX")),
        };
        Ok(Self { objects, location, is_s3: url.is_some() })
    }

    /// Writes an object durably and atomically.
    pub(super) async fn put(&self, name: &str, content: Vec<u8>) -> Result<(), Failure> {
        let put = self.objects.put(&Path::from(name), content.into()).await;
        put.map(drop).map_err(|error| self.failure("write", name, &error))
    }

    /// Like [`Store::put`], but returns `false` if the object exists.
    pub(super) async fn put_new(&self, name: &str, content: Vec<u8>) -> Result<bool, Failure> {
        // Some S3 servers ignore the condition of the write.
        if self.get(name).await?.is_some() {
            return Ok(false);
        }
        match self.objects.put_opts(&Path::from(name), content.into(), PutMode::Create.into()).await
        {
            Ok(_) => Ok(true),
            Err(object_store::Error::AlreadyExists { .. }) => Ok(false),
            Err(error) => Err(self.failure("write", name, &error)),
        }
    }

    /// Reads an object, or returns `None` if it does not exist.
    pub(super) async fn get(&self, name: &str) -> Result<Option<Bytes>, Failure> {
        let object = match self.objects.get(&Path::from(name)).await {
            Ok(object) => object,
            Err(object_store::Error::NotFound { .. }) => return Ok(None),
            Err(error) => return Err(self.failure("read", name, &error)),
        };
        if object.meta.size > MAX_OBJECT_BYTES {
            return Err(self.damaged(name, "it is too large"));
        }
        object.bytes().await.map(Some).map_err(|error| self.failure("read", name, &error))
    }

    /// The last components of the names under `prefix`, in any order.
    pub(super) async fn list(&self, prefix: &str) -> Result<Vec<String>, Failure> {
        let names = self.objects.list(Some(&Path::from(prefix)));
        let names = names.map_ok(|object| object.location.filename().unwrap_or("").to_owned());
        names.try_collect().await.map_err(|error| self.failure("list", prefix, &error))
    }

    pub(super) async fn delete(&self, name: &str) -> Result<(), Failure> {
        let deleted = self.objects.delete(&Path::from(name)).await;
        deleted.map_err(|error| self.failure("delete", name, &error))
    }

    pub(super) fn damaged(&self, name: &str, why: &str) -> Failure {
        Failure::new(format!("{name} in {} is damaged: {}", self.location, escape::inline(why)))
            .hint("use another copy, or an earlier backup")
    }

    fn failure(&self, verb: &str, name: &str, error: &object_store::Error) -> Failure {
        let why = escape::inline(&without_response_body(&error.to_string()));
        let failure = Failure::new(format!("cannot {verb} {name} in {}: {why}", self.location));
        if self.is_s3 { failure.hint(S3_HINT) } else { failure }
    }
}

fn directory(path: PathBuf, shown: &str, create: bool) -> Result<Arc<dyn ObjectStore>, Failure> {
    if create {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(&path);
        created.map_err(|error| Failure::new(format!("cannot create {shown}: {error}")))?;
    } else if !path.is_dir() {
        return Err(Failure::with_exit(Exit::NotFound, format!("{shown} is not a directory")));
    }
    let files = LocalFileSystem::new_with_prefix(path);
    let files = files.map_err(|error| Failure::new(format!("cannot open {shown}: {error}")))?;
    Ok(Arc::new(files.with_fsync(true)))
}

/// Builds the client for `BUCKET/PREFIX`. This sends no request.
fn bucket(url: &str, builder: AmazonS3Builder) -> Result<Arc<dyn ObjectStore>, Failure> {
    let (builder, prefix) = edge::s3::locate(url, builder)
        .map_err(|error| Failure::usage(escape::inline(&error.to_string())))?;
    let retry = RetryConfig { retry_timeout: RETRY_TIMEOUT, ..RetryConfig::default() };
    let s3 = builder.with_retry(retry).build();
    let s3 = s3.map_err(|error| Failure::usage(format!("invalid S3 settings: {error}")))?;
    Ok(Arc::new(PrefixStore::new(s3, prefix)))
}

/// Keeps only the code of an S3 error response, since the rest can repeat a session token.
fn without_response_body(error: &str) -> String {
    let Some(start) = error.find("<?xml").or_else(|| error.find("<Error")) else {
        return error.to_owned();
    };
    let code = error.split_once("<Code>").and_then(|(_, rest)| rest.split_once("</Code>"));
    format!("{}{}", &error[..start], code.map_or("", |(code, _)| code))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn errors_do_not_repeat_credentials() {
        let response = "status 400: <?xml version=\"1.0\"?><Error><Code>ExpiredToken</Code>\
                        <Token-0>hunter2</Token-0></Error>";
        assert_eq!(without_response_body(response), "status 400: ExpiredToken");
        let failure = bucket("id:hunter2@bucket/a", AmazonS3Builder::new()).unwrap_err();
        assert!(!format!("{failure:?}").contains("hunter2"));
    }

    #[test]
    fn s3_needs_an_explicit_source_of_credentials() {
        let failure = bucket("bucket/a", AmazonS3Builder::new()).unwrap_err();
        assert!(format!("{failure:?}").contains("no S3 credentials"));
    }
}
