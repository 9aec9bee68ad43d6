//! Opens the directory or S3 prefix that an argument names.

use std::path::Path;
use std::time::Duration;

use backup::archive::Archive;
use backup::key::Key;
use backup::manifest::Backup;
use backup::store::Store;
use object_store::aws::AmazonS3Builder;

use crate::base::failure::Failure;
use crate::base::{escape, value};

/// The store option of all commands.
#[derive(Debug, clap::Args)]
pub(super) struct StoreArg {
    /// Time limit for each call to the directory or S3 server, with its retries.
    #[arg(long, value_name = "DURATION", value_parser = value::positive_duration)]
    #[arg(default_value = "2m")]
    store_timeout: Duration,
}

impl StoreArg {
    /// Opens an existing location.
    pub(super) async fn open(&self, location: &Path) -> Result<Store, Failure> {
        self.connect(location, false).await
    }

    /// Like [`Self::open`], but creates a missing directory.
    pub(super) async fn create(&self, location: &Path) -> Result<Store, Failure> {
        self.connect(location, true).await
    }

    /// Opens the archive of a backup; see [`Archive::of_backup`].
    pub(super) async fn archive_of(
        &self,
        backup: &Backup,
        location: Option<&Path>,
        key: Option<&Key>,
    ) -> Result<Option<Archive>, Failure> {
        let store = match location {
            Some(location) => Some(self.open(location).await?),
            None => None,
        };
        Ok(Archive::of_backup(backup, store, key).await?)
    }

    async fn connect(&self, path: &Path, create: bool) -> Result<Store, Failure> {
        match path.to_str().and_then(|text| text.split_once("://")) {
            None => Ok(Store::directory(path, create, self.store_timeout).await?),
            Some(("s3", rest)) => bucket(rest, AmazonS3Builder::from_env(), self.store_timeout),
            Some(_) => Err(Failure::usage("expected a directory or s3://BUCKET/PREFIX")),
        }
    }
}

/// Builds the client for `BUCKET/PREFIX`. This sends no request.
fn bucket(url: &str, builder: AmazonS3Builder, timeout: Duration) -> Result<Store, Failure> {
    let (builder, prefix) = s3::locate(url, builder)
        .map_err(|error| Failure::usage(escape::inline(&error.to_string())))?;
    Ok(Store::s3(format!("s3://{url}"), builder, prefix, timeout)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(url: &str) -> String {
        format!("{:?}", bucket(url, AmazonS3Builder::new(), Duration::ZERO).err().unwrap())
    }

    #[test]
    fn errors_do_not_repeat_credentials() {
        assert!(!refusal("id:hunter2@bucket/a").contains("hunter2"));
    }

    #[test]
    fn s3_needs_an_explicit_source_of_credentials() {
        assert!(refusal("bucket/a").contains("no S3 credentials"));
    }
}
