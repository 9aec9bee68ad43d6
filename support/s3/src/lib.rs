//! Settings for an S3 location. Ticket storage and backups share them.

use object_store::aws::{AmazonS3Builder, AmazonS3ConfigKey as Setting};
use object_store::path::Path;

/// Each entry is a set of settings that together provide credentials.
const CREDENTIAL_SOURCES: [&[Setting]; 5] = [
    &[Setting::AccessKeyId],
    &[Setting::WebIdentityTokenFile, Setting::RoleArn],
    &[Setting::ContainerCredentialsRelativeUri],
    &[Setting::ContainerCredentialsFullUri, Setting::ContainerAuthorizationTokenFile],
    &[Setting::MetadataEndpoint],
];

/// Why an S3 location cannot be used.
#[derive(Debug, thiserror::Error)]
#[non_exhaustive]
pub enum LocationError {
    /// The bucket name is invalid. It is not quoted, because it may contain credentials.
    #[error("expected s3://BUCKET/PREFIX, with a valid bucket name and without credentials")]
    Bucket,
    /// The prefix is not a valid object path.
    #[error("invalid S3 prefix: {0}")]
    Prefix(#[from] object_store::path::Error),
    /// No source of credentials is configured.
    #[error(
        "there are no S3 credentials; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or \
         AWS_METADATA_ENDPOINT for an instance role"
    )]
    NoCredentials,
}

/// Points `builder` at the bucket of `BUCKET/PREFIX`, and returns it with the prefix.
///
/// # Errors
/// If the location is invalid, or `builder` has no explicit source of credentials. The library
/// would otherwise try the EC2 metadata address, and time out on other machines.
pub fn locate(
    location: &str,
    builder: AmazonS3Builder,
) -> Result<(AmazonS3Builder, Path), LocationError> {
    let (bucket, prefix) = location.split_once('/').unwrap_or((location, ""));
    let is_name = |c: char| c.is_ascii_alphanumeric() || "-._".contains(c);
    if bucket.is_empty() || !bucket.chars().all(is_name) {
        return Err(LocationError::Bucket);
    }
    let prefix = Path::parse(prefix)?;
    let value = |setting: &Setting| builder.get_config_value(setting);
    if !CREDENTIAL_SOURCES.iter().any(|source| source.iter().all(|it| value(it).is_some())) {
        return Err(LocationError::NoCredentials);
    }
    let endpoint = value(&Setting::S3Endpoint).or_else(|| value(&Setting::Endpoint));
    let is_plaintext = endpoint.is_some_and(|url| url.starts_with("http://"));
    Ok((builder.with_allow_http(is_plaintext).with_bucket_name(bucket), prefix))
}
