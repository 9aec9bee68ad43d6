//! Opens the directory or S3 prefix that an argument names.

use std::path::{Path, PathBuf};
use std::time::Duration;

use backup::archive::Archive;
use backup::key::Key;
use backup::manifest::Backup;
use backup::store::Store;
use object_store::aws::AmazonS3Builder;

use crate::base::failure::{Exit, Failure};
use crate::base::{escape, value};

/// The name that `backup create --timestamped` gives to a backup.
pub(super) const TIMESTAMPED_NAME: &str = "%Y%m%dT%H%M%S%.3fZ";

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

    /// The archive at `location`, or else those in the backup's folder and beside it.
    pub(super) async fn archives_of(
        &self,
        backup: &Backup,
        location: Option<&Path>,
        key: Option<&Key>,
    ) -> Result<Vec<Archive>, Failure> {
        if let Some(location) = location {
            let store = self.open(location).await?;
            return Ok(Vec::from_iter(Archive::of_backup(backup, Some(store), key).await?));
        }
        let mut folders = Vec::new();
        for folder in folders_around(&backup.objects.store.location)? {
            folders.push(self.open(&folder).await?);
        }
        backup::search::archives(backup, folders, key).await.map_err(|error| {
            let choice =
                "choose the archive with --archive, or restore without one with `--to backup`";
            Failure::from(error).prepend_hint(choice.to_owned())
        })
    }

    /// Like [`Self::archives_of`], but refuses to choose among several. One may be of a clone.
    pub(super) async fn archive_of(
        &self,
        backup: &Backup,
        location: Option<&Path>,
        key: Option<&Key>,
    ) -> Result<Option<Archive>, Failure> {
        let mut archives = self.archives_of(backup, location, key).await?;
        if archives.len() > 1 {
            let places = archives.iter().map(|it| it.objects.store.location.as_str());
            let places = escape::inline(&Vec::from_iter(places).join(", "));
            let message = format!("several log archives continue the backup: {places}");
            let hint = "choose one with --archive; `seatgrid backup list` shows where each ends";
            return Err(Failure::with_exit(Exit::Refused, message).hint(hint));
        }
        Ok(archives.pop())
    }

    async fn connect(&self, path: &Path, create: bool) -> Result<Store, Failure> {
        match path.to_str().and_then(|text| text.split_once("://")) {
            None => Ok(Store::directory(path, create, self.store_timeout).await?),
            Some(("s3", rest)) => bucket(rest, AmazonS3Builder::from_env(), self.store_timeout),
            Some(_) => Err(Failure::usage("expected a directory or s3://BUCKET/PREFIX")),
        }
    }
}

/// The folder that contains a backup. A timestamped backup is one level below the name that the
/// user chose, as in `full/TIME` beside `archive`, so the next folder counts too.
fn folders_around(location: &str) -> std::io::Result<Vec<PathBuf>> {
    let (scheme, path) = match location.strip_prefix("s3://") {
        Some(rest) => ("s3://", PathBuf::from(rest)),
        None => ("", std::fs::canonicalize(location)?),
    };
    let name = path.file_name().unwrap_or_default().to_string_lossy();
    let levels = if is_timestamped(&name) { 2 } else { 1 };
    // The last ancestor of a bucket is empty.
    let folders = path.ancestors().skip(1).take(levels).filter(|it| !it.as_os_str().is_empty());
    Ok(folders.map(|it| PathBuf::from(format!("{scheme}{}", it.display()))).collect())
}

/// Whether a name has the form of [`TIMESTAMPED_NAME`].
fn is_timestamped(name: &str) -> bool {
    name.replace(|c: char| c.is_ascii_digit(), "0") == "00000000T000000.000Z"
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
    fn the_search_for_an_archive_stays_in_the_bucket() {
        let folders = |location: &str| folders_around(location).unwrap();
        assert!(folders("s3://bucket").is_empty());
        assert_eq!(folders("s3://bucket/a/monday/"), [Path::new("s3://bucket/a")]);
        let name = jiff::Timestamp::now().strftime(TIMESTAMPED_NAME).to_string();
        assert_eq!(folders(&format!("s3://bucket/{name}")), [Path::new("s3://bucket")]);
        let scheduled = folders(&format!("s3://bucket/full/{name}"));
        assert_eq!(scheduled, [Path::new("s3://bucket/full"), Path::new("s3://bucket")]);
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
