//! A directory or an S3 prefix that holds named objects.

use std::fs::DirBuilder;
use std::os::unix::fs::DirBuilderExt as _;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::TryStreamExt as _;
use object_store::aws::AmazonS3Builder;
use object_store::local::LocalFileSystem;
use object_store::path::Path;
use object_store::prefix::PrefixStore;
use object_store::{ObjectStore, ObjectStoreExt as _, PutMode, RetryConfig};

use crate::Error;

/// The largest object that is read. A chunk has up to 4 MiB plus one message of an export.
const MAX_OBJECT_BYTES: u64 = 128 << 20;

/// How long a failing S3 request is retried. A node ends an export that is not read for a minute.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);

/// The place of a backup or archive.
#[derive(Clone)]
pub struct Store {
    objects: Arc<dyn ObjectStore>,
    /// The location as the user wrote it.
    pub location: String,
    is_s3: bool,
}

impl Store {
    /// Opens a directory. With `create`, it may be missing.
    pub fn directory(path: &std::path::Path, create: bool) -> Result<Self, Error> {
        let location = path.display().to_string();
        if create {
            let created = DirBuilder::new().recursive(true).mode(0o700).create(path);
            created.map_err(|error| Error::local(format!("create {location}"), &error))?;
        } else if !path.is_dir() {
            return Err(Error::NoDirectory(location));
        }
        let files = LocalFileSystem::new_with_prefix(path);
        let files = files.map_err(|error| Error::local(format!("open {location}"), &error))?;
        Ok(Self { objects: Arc::new(files.with_fsync(true)), location, is_s3: false })
    }

    /// Opens a prefix in the bucket of `builder`. This sends no request.
    pub fn s3(location: String, builder: AmazonS3Builder, prefix: Path) -> Result<Self, Error> {
        let retry = RetryConfig { retry_timeout: RETRY_TIMEOUT, ..RetryConfig::default() };
        let s3 = builder.with_retry(retry).build();
        let s3 = s3.map_err(|error| Error::Settings(error.to_string()))?;
        Ok(Self { objects: Arc::new(PrefixStore::new(s3, prefix)), location, is_s3: true })
    }

    /// Writes an object durably and atomically.
    pub async fn put(&self, name: &str, content: Vec<u8>) -> Result<(), Error> {
        let put = self.objects.put(&Path::from(name), content.into()).await;
        put.map(drop).map_err(|error| self.failure("write", name, &error))
    }

    /// Like [`Store::put`], but returns `false` if the object exists.
    pub async fn put_new(&self, name: &str, content: Vec<u8>) -> Result<bool, Error> {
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
    pub async fn get(&self, name: &str) -> Result<Option<Bytes>, Error> {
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
    pub async fn list(&self, prefix: &str) -> Result<Vec<String>, Error> {
        let names = self.objects.list(Some(&Path::from(prefix)));
        let names = names.map_ok(|object| object.location.filename().unwrap_or("").to_owned());
        names.try_collect().await.map_err(|error| self.failure("list", prefix, &error))
    }

    pub async fn delete(&self, name: &str) -> Result<(), Error> {
        let deleted = self.objects.delete(&Path::from(name)).await;
        deleted.map_err(|error| self.failure("delete", name, &error))
    }

    pub fn damaged(&self, name: &str, why: &str) -> Error {
        Error::Damaged {
            location: self.location.clone(),
            name: name.to_owned(),
            why: why.to_owned(),
        }
    }

    fn failure(&self, verb: &str, name: &str, error: &object_store::Error) -> Error {
        let action = format!("{verb} {name} in {}", self.location);
        Error::Store { action, why: without_response_body(&error.to_string()), is_s3: self.is_s3 }
    }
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
    }
}
