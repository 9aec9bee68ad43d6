//! Opens the directory or S3 prefix that an argument names.

use std::path::Path;

use backup::store::Store;
use object_store::aws::AmazonS3Builder;

use crate::escape;
use crate::failure::Failure;

/// Opens an existing location.
pub(super) fn open(location: &Path) -> Result<Store, Failure> {
    connect(location, false)
}

/// Like [`open`], but creates a missing directory.
pub(super) fn create(location: &Path) -> Result<Store, Failure> {
    connect(location, true)
}

fn connect(path: &Path, create: bool) -> Result<Store, Failure> {
    match path.to_str().and_then(|text| text.split_once("://")) {
        None => Ok(Store::directory(path, create)?),
        Some(("s3", rest)) => bucket(rest, AmazonS3Builder::from_env()),
        Some(_) => Err(Failure::usage("expected a directory or s3://BUCKET/PREFIX")),
    }
}

/// Builds the client for `BUCKET/PREFIX`. This sends no request.
fn bucket(url: &str, builder: AmazonS3Builder) -> Result<Store, Failure> {
    let (builder, prefix) = edge::s3::locate(url, builder)
        .map_err(|error| Failure::usage(escape::inline(&error.to_string())))?;
    Ok(Store::s3(format!("s3://{url}"), builder, prefix)?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refusal(url: &str) -> String {
        format!("{:?}", bucket(url, AmazonS3Builder::new()).err().unwrap())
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
