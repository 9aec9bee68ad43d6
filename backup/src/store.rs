//! A directory or an S3 prefix that holds named objects.

use std::fs::DirBuilder;
use std::io::ErrorKind;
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
use object_store::{ObjectMeta, ObjectStore, ObjectStoreExt as _, PutMode, RetryConfig};

use crate::Error;

/// The largest object that is read. A chunk has up to 4 MiB plus one message of an export.
const MAX_OBJECT_BYTES: u64 = 128 << 20;

/// How long a failing S3 request is retried. A node ends an export that is not read for a minute.
const RETRY_TIMEOUT: Duration = Duration::from_secs(30);

/// S3 error codes that a retry cannot resolve, although their status is not 403 or 404.
const PERMANENT_CODES: [&str; 3] = ["ExpiredToken", "InvalidToken", "AuthorizationHeaderMalformed"];

/// The place of a backup or archive.
#[derive(Clone)]
pub struct Store {
    objects: Arc<dyn ObjectStore>,
    /// The location as the user wrote it.
    pub location: String,
    is_s3: bool,
    /// The directory that was opened, of which this may be a child.
    root: Option<PathBuf>,
    /// The time limit of one call with its retries.
    timeout: Duration,
}

/// A listed object.
pub(crate) struct File {
    /// Relative to the store.
    pub(crate) name: String,
    pub(crate) bytes: u64,
    pub(crate) written_ms: u64,
}

/// What is directly in a store.
pub(crate) struct Contents {
    pub(crate) files: Vec<File>,
    pub(crate) directories: Vec<String>,
}

impl Store {
    /// Opens a directory. With `create`, it may be missing.
    pub async fn directory(
        path: &std::path::Path,
        create: bool,
        timeout: Duration,
    ) -> Result<Self, Error> {
        let location = path.display().to_string();
        let path = path.to_owned();
        let root = Some(path.clone());
        let action = format!("open {location}");
        // A network file system can block without limit.
        let open = tokio::task::spawn_blocking(move || open_directory(&path, create));
        let Ok(opened) = tokio::time::timeout(timeout, open).await else {
            return Err(Error::Timeout { action, timeout });
        };
        let files = opened.map_err(|error| Error::local(action, &error))??;
        let files = files.with_fsync(true).with_automatic_cleanup(true);
        Ok(Self { objects: Arc::new(files), location, is_s3: false, root, timeout })
    }

    /// Opens a prefix in the bucket of `builder`. This sends no request.
    pub fn s3(
        location: String,
        builder: AmazonS3Builder,
        prefix: Path,
        timeout: Duration,
    ) -> Result<Self, Error> {
        let retry = RetryConfig { retry_timeout: RETRY_TIMEOUT, ..RetryConfig::default() };
        // Objects are deleted one by one, and some servers lack `DeleteObjects`.
        let s3 = builder.with_retry(retry).with_disable_bulk_delete(true).build();
        let s3 = s3.map_err(|error| Error::Settings(error.to_string()))?;
        let objects = Arc::new(PrefixStore::new(s3, prefix));
        Ok(Self { objects, location, is_s3: true, root: None, timeout })
    }

    /// A directory in this one. It is created with its first object.
    #[must_use]
    pub fn child(&self, name: &str) -> Self {
        // A listed name must not be percent-encoded, which `from` would do.
        let prefix = Path::parse(name).unwrap_or_else(|_| Path::from(name));
        Self {
            objects: Arc::new(PrefixStore::new(Arc::clone(&self.objects), prefix)),
            location: format!("{}/{name}", self.location.trim_end_matches('/')),
            root: self.root.clone(),
            ..*self
        }
    }

    /// Whether a symbolic link takes `name` out of the directory that was opened.
    pub(crate) async fn leads_outside(&self, name: &str) -> Result<bool, Error> {
        let Some(root) = self.root.clone() else { return Ok(false) };
        let path = std::path::Path::new(&self.location).join(name);
        let action = format!("resolve {}", path.display());
        let timeout = self.timeout;
        let resolve = tokio::task::spawn_blocking(move || {
            let real = (root.canonicalize(), path.canonicalize());
            matches!(real, (Ok(root), Ok(path)) if !path.starts_with(&root))
        });
        match tokio::time::timeout(timeout, resolve).await {
            Ok(resolved) => resolved.map_err(|error| Error::local(action, &error)),
            Err(_) => Err(Error::Timeout { action, timeout }),
        }
    }

    /// Writes an object durably and atomically.
    pub(crate) async fn put(&self, name: &str, content: Vec<u8>) -> Result<(), Error> {
        let path = Path::from(name);
        self.call("write", name, self.objects.put(&path, content.into())).await.map(drop)
    }

    /// Like [`Store::put`], but returns `false` if the object exists.
    pub(crate) async fn put_new(&self, name: &str, content: Vec<u8>) -> Result<bool, Error> {
        // Some S3 servers ignore the condition of the write.
        if self.get(name).await?.is_some() {
            return Ok(false);
        }
        let path = Path::from(name);
        let content = Bytes::from(content);
        let put = async {
            match self.objects.put_opts(&path, content.clone().into(), PutMode::Create.into()).await
            {
                Err(object_store::Error::AlreadyExists { .. }) => Ok(false),
                result => result.map(|_| true),
            }
        };
        // The object also exists if the request was retried after a lost response.
        Ok(self.call("write", name, put).await? || self.get(name).await? == Some(content))
    }

    /// Reads an object, or returns `None` if it does not exist.
    pub async fn get(&self, name: &str) -> Result<Option<Bytes>, Error> {
        let get = async {
            match self.objects.get(&Path::from(name)).await {
                Err(object_store::Error::NotFound { .. }) => Ok(None),
                result => result.map(Some),
            }
        };
        let Some(object) = self.call("read", name, get).await? else { return Ok(None) };
        if object.meta.size > MAX_OBJECT_BYTES {
            return Err(self.damaged(name, "it is too large"));
        }
        self.call("read", name, object.bytes()).await.map(Some)
    }

    /// All objects under `prefix`, in any order. The time limit applies to each page.
    pub(crate) async fn list(&self, prefix: &str) -> Result<Vec<File>, Error> {
        let mut objects = self.objects.list(Some(&Path::from(prefix)));
        let mut files = Vec::new();
        while let Some(object) = self.call("list", prefix, objects.try_next()).await? {
            files.push(object.into());
        }
        Ok(files)
    }

    pub(crate) async fn contents(&self) -> Result<Contents, Error> {
        let found =
            self.call("list", "the objects", self.objects.list_with_delimiter(None)).await?;
        Ok(Contents {
            files: found.objects.into_iter().map(File::from).collect(),
            directories: found.common_prefixes.into_iter().map(String::from).collect(),
        })
    }

    /// Succeeds also if the object does not exist, as in S3.
    pub async fn delete(&self, name: &str) -> Result<(), Error> {
        // A listed name must not be percent-encoded, which `from` would do.
        let path = Path::parse(name).unwrap_or_else(|_| Path::from(name));
        let delete = async {
            match self.objects.delete(&path).await {
                Err(object_store::Error::NotFound { .. }) => Ok(()),
                result => result,
            }
        };
        self.call("delete", name, delete).await
    }

    pub fn damaged(&self, name: &str, why: &str) -> Error {
        Error::Damaged {
            location: self.location.clone(),
            name: name.to_owned(),
            why: why.to_owned(),
        }
    }

    pub(crate) fn missing(&self, name: &str) -> Error {
        Error::Missing { location: self.location.clone(), name: name.to_owned() }
    }

    /// Runs a call within the time limit, and classifies its error.
    async fn call<T>(
        &self,
        verb: &str,
        name: &str,
        call: impl Future<Output = object_store::Result<T>>,
    ) -> Result<T, Error> {
        let action = || format!("{verb} {name} in {}", self.location);
        let Ok(result) = tokio::time::timeout(self.timeout, call).await else {
            return Err(Error::Timeout { action: action(), timeout: self.timeout });
        };
        result.map_err(|error| Error::Store {
            action: action(),
            why: without_response_body(&error.to_string()),
            is_s3: self.is_s3,
            is_transient: !is_permanent(&error),
        })
    }
}

impl From<ObjectMeta> for File {
    fn from(object: ObjectMeta) -> Self {
        let written_ms = u64::try_from(object.last_modified.timestamp_millis()).unwrap_or(0);
        Self { name: object.location.into(), bytes: object.size, written_ms }
    }
}

fn open_directory(path: &std::path::Path, create: bool) -> Result<LocalFileSystem, Error> {
    let location = path.display();
    if create {
        let created = DirBuilder::new().recursive(true).mode(0o700).create(path);
        created.map_err(|error| Error::local(format!("create {location}"), &error))?;
    } else if !path.is_dir() {
        return Err(Error::NoDirectory(location.to_string()));
    }
    LocalFileSystem::new_with_prefix(path)
        .map_err(|error| Error::local(format!("open {location}"), &error))
}

/// Whether the credentials, the permissions or the location are wrong.
fn is_permanent(error: &object_store::Error) -> bool {
    use object_store::Error::{InvalidPath, NotFound, PermissionDenied, Unauthenticated};
    let first: &(dyn std::error::Error + 'static) = error;
    let causes = std::iter::successors(Some(first), |cause| cause.source());
    let mut kinds = causes.filter_map(|cause| cause.downcast_ref().map(std::io::Error::kind));
    let permanent_kinds =
        [ErrorKind::PermissionDenied, ErrorKind::ReadOnlyFilesystem, ErrorKind::NotADirectory];
    let text = error.to_string();
    matches!(
        error,
        InvalidPath { .. } | NotFound { .. } | PermissionDenied { .. } | Unauthenticated { .. }
    ) || kinds.any(|kind| permanent_kinds.contains(&kind))
        || PERMANENT_CODES.iter().any(|code| text.contains(&format!("<Code>{code}</Code>")))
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
    use std::io::{BufRead as _, BufReader, Write as _};
    use std::net::TcpListener;

    use super::*;

    fn mock(timeout: Duration) -> (TcpListener, Store) {
        let server = TcpListener::bind("127.0.0.1:0").unwrap();
        let builder = AmazonS3Builder::new()
            .with_endpoint(format!("http://{}", server.local_addr().unwrap()))
            .with_allow_http(true)
            .with_bucket_name("b")
            .with_access_key_id("id")
            .with_secret_access_key("secret");
        (server, Store::s3("s3://b".to_owned(), builder, Path::default(), timeout).unwrap())
    }

    #[tokio::test]
    async fn every_call_to_a_silent_server_times_out() {
        let (_server, store) = mock(Duration::from_millis(20));
        for error in [
            store.put("a", Vec::new()).await.err(),
            store.put_new("a", Vec::new()).await.err(),
            store.child("c").get("a").await.err(),
            store.list("a").await.err(),
            store.contents().await.err(),
            store.delete("a").await.err(),
        ] {
            assert!(matches!(error, Some(Error::Timeout { .. })), "{error:?}");
        }
    }

    #[tokio::test]
    async fn wrong_credentials_and_missing_buckets_are_permanent() {
        let (server, store) = mock(Duration::from_secs(60));
        let responses = [
            (403, "AccessDenied"),
            (400, "ExpiredToken"),
            (404, "NoSuchBucket"),
            (400, "RequestTimeout"),
        ];
        std::thread::spawn(move || {
            for (status, code) in responses {
                let (mut socket, _) = server.accept().unwrap();
                BufReader::new(&socket).lines().map(Result::unwrap).find(String::is_empty).unwrap();
                let body = format!("<Error><Code>{code}</Code></Error>");
                write!(socket, "HTTP/1.1 {status} No\r\nconnection: close\r\n\r\n{body}").unwrap();
            }
        });
        for (_, code) in responses {
            let error = store.put("a", Vec::new()).await.unwrap_err();
            assert!(error.to_string().contains(code), "{error}");
            assert_eq!(error.is_transient(), code == "RequestTimeout", "{error}");
        }
    }

    #[tokio::test]
    async fn an_object_is_removed_with_a_plain_delete() {
        let (server, store) = mock(Duration::from_secs(60));
        let request = std::thread::spawn(move || {
            let (mut socket, _) = server.accept().unwrap();
            let lines = BufReader::new(&socket).lines().map(Result::unwrap);
            let head = Vec::from_iter(lines.take_while(|line| !line.is_empty()));
            write!(socket, "HTTP/1.1 204 No Content\r\nconnection: close\r\n\r\n").unwrap();
            head[0].clone()
        });
        store.delete("a").await.unwrap();
        assert_eq!(request.join().unwrap(), "DELETE /b/a HTTP/1.1");
    }

    #[test]
    fn errors_do_not_repeat_credentials() {
        let response = "status 400: <?xml version=\"1.0\"?><Error><Code>ExpiredToken</Code>\
                        <Token-0>hunter2</Token-0></Error>";
        assert_eq!(without_response_body(response), "status 400: ExpiredToken");
    }
}
