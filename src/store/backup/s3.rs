//! Access to S3-compatible object stores: the endpoint and credentials, which come from the environment, and the retries.
//!
//! | variable | meaning |
//! |---|---|
//! | `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` | Required, unless a credentials file is specified. |
//! | `AWS_SESSION_TOKEN` | The session token, if the credentials have one. |
//! | `AWS_SHARED_CREDENTIALS_FILE` | A file with the three values above. It is reread for each request, so it can be refreshed. |
//! | `AWS_PROFILE` | The profile to use from that file. |
//! | `AWS_REGION` | Defaults to `us-east-1`. |
//! | `AWS_ENDPOINT_URL` | The endpoint of a store other than Amazon's. |
//! | `HTTPS_PROXY`, `HTTP_PROXY`, `NO_PROXY` | See [`Proxies`]. |
//!
//! No other source of credentials is consulted: neither the default locations of a credentials file nor a cloud's metadata
//! service.
//!
//! Objects are written with a SHA-256 checksum, which buckets with Object Lock require. They are deleted one by one, because some
//! stores do not support bulk deletes.

use std::path::PathBuf;
use std::sync::Arc;
use std::time::Duration;
use std::{env, fs, io};

use dancu_outbound::{Client, Error, Proxies, Timeouts};
use dancu_runtime::tls::PublicTls;
use futures::future::BoxFuture;
use http_body_util::BodyExt;
use object_store::aws::{AmazonS3, AmazonS3Builder, AwsCredential, Checksum};
use object_store::client::{
    ClientOptions, HttpClient, HttpConnector, HttpError, HttpErrorKind, HttpRequest, HttpResponse,
    HttpService,
};
use object_store::retry::{RetryContext, RetryFailure, RetryPolicy};
use object_store::{CredentialProvider, Extensions, PutMultipartOptions};

const TIMEOUTS: Timeouts = Timeouts { connect: Duration::from_secs(10), idle: Duration::from_secs(90) };

/// The maximum delay before a part of a large object is retried.
const MAX_RETRY_DELAY: Duration = Duration::from_secs(60);

/// Opens a bucket with the settings in the environment.
///
/// # Errors
/// A message that says what is missing from the environment.
pub fn open(bucket: &str) -> Result<AmazonS3, String> {
    open_with(bucket, |name| env::var(name).ok().filter(|value| !value.is_empty()))
}

fn open_with(bucket: &str, given: impl Fn(&str) -> Option<String>) -> Result<AmazonS3, String> {
    let (builder, transport) = configured(bucket, given)?;
    builder.with_http_connector(transport).build().map_err(|error| error.to_string())
}

/// Configures the store and its transport from the variables that `given` looks up.
pub(super) fn configured(
    bucket: &str,
    given: impl Fn(&str) -> Option<String>,
) -> Result<(AmazonS3Builder, Transport), String> {
    let mut builder = AmazonS3Builder::new()
        .with_bucket_name(bucket)
        .with_region(given("AWS_REGION").unwrap_or_else(|| "us-east-1".to_owned()))
        .with_checksum_algorithm(Checksum::SHA256)
        .with_disable_bulk_delete(true);
    if let Some(file) = given("AWS_SHARED_CREDENTIALS_FILE") {
        let profile = given("AWS_PROFILE").unwrap_or_else(|| "default".to_owned());
        let file = CredentialsFile { path: file.into(), profile };
        file.read()?;
        builder = builder.with_credentials(Arc::new(file));
    } else {
        let required =
            |name: &str| given(name).ok_or_else(|| format!("the environment variable {name} is not set"));
        builder = builder
            .with_access_key_id(required("AWS_ACCESS_KEY_ID")?)
            .with_secret_access_key(required("AWS_SECRET_ACCESS_KEY")?);
        if let Some(token) = given("AWS_SESSION_TOKEN") {
            builder = builder.with_token(token);
        }
    }
    let endpoint = given("AWS_ENDPOINT_URL");
    let clear = endpoint.as_ref().is_some_and(|endpoint| endpoint.starts_with("http://"));
    if let Some(endpoint) = endpoint {
        builder = builder.with_endpoint(endpoint).with_allow_http(clear);
    }

    // Backups are encrypted before they are sent, so plain HTTP is allowed.
    let tls = if clear { None } else { Some(PublicTls::load().map_err(|error| error.to_string())?) };
    let proxies = Proxies::from_variables(given).map_err(|error| error.to_string())?;
    Ok((builder, Transport(Client { tls, proxies, timeouts: TIMEOUTS })))
}

/// A file with credentials that expire. Another program renews it.
#[derive(Debug)]
struct CredentialsFile {
    path: PathBuf,
    profile: String,
}

impl CredentialsFile {
    fn read(&self) -> Result<AwsCredential, String> {
        let text = fs::read_to_string(&self.path)
            .map_err(|error| format!("cannot read {}: {error}", self.path.display()))?;
        credentials(&text, &self.profile).map_err(|lacks| {
            format!("{} has no {lacks} in the section [{}]", self.path.display(), self.profile)
        })
    }
}

impl CredentialProvider for CredentialsFile {
    type Credential = AwsCredential;

    fn get_credential<'life0, 'async_trait>(
        &'life0 self,
    ) -> BoxFuture<'async_trait, object_store::Result<Arc<AwsCredential>>>
    where
        'life0: 'async_trait,
        Self: 'async_trait,
    {
        let read = self.read().map(Arc::new);
        let failed = |error: String| object_store::Error::Generic { store: "S3", source: error.into() };
        Box::pin(async move { read.map_err(failed) })
    }
}

/// Parses the credentials in one section of a credentials file. The error is the name of the missing setting.
fn credentials(text: &str, profile: &str) -> Result<AwsCredential, &'static str> {
    let mut lines = text.lines().map(str::trim);
    let is_section = |line: &str| {
        line.strip_prefix('[').and_then(|line| line.strip_suffix(']')).map(str::trim) == Some(profile)
    };
    lines.find(|line| is_section(line));
    let section: Vec<_> =
        lines.take_while(|line| !line.starts_with('[')).filter_map(|line| line.split_once('=')).collect();
    let value = |name: &'static str| {
        let found = section.iter().find(|(key, _)| key.trim() == name);
        found.map(|(_, value)| value.trim().to_owned()).filter(|value| !value.is_empty()).ok_or(name)
    };
    Ok(AwsCredential {
        key_id: value("aws_access_key_id")?,
        secret_key: value("aws_secret_access_key")?,
        token: value("aws_session_token").ok(),
    })
}

/// The retry policy for multipart uploads: a failed part is signed and sent again for up to `longest`, and the other parts are
/// kept.
pub fn retry_for(longest: Duration) -> Extensions {
    PutMultipartOptions::default().with_retry_policy(Arc::new(RetryFor(longest))).extensions
}

#[derive(Debug)]
struct RetryFor(Duration);

impl RetryPolicy for RetryFor {
    fn retry<'life0, 'async_trait>(&'life0 self, context: RetryContext) -> BoxFuture<'async_trait, bool>
    where
        'life0: 'async_trait,
        Self: 'async_trait,
    {
        Box::pin(async move {
            // Any other status is a definite answer, for example that the credentials may not write or that the upload no longer
            // exists.
            let is_transient = match context.failure {
                RetryFailure::Status(status) => {
                    status.is_success() || status.is_server_error() || matches!(status.as_u16(), 408 | 429)
                }
                _ => true,
            };
            if !is_transient || context.elapsed > self.0 {
                return false;
            }
            tokio::time::sleep(MAX_RETRY_DELAY.min(Duration::from_secs(context.attempt as u64))).await;
            true
        })
    }
}

/// Sends the requests of `object_store` with dancu's HTTP client.
#[derive(Clone, Debug)]
pub(super) struct Transport(Client);

impl HttpConnector for Transport {
    fn connect(&self, _options: &ClientOptions) -> object_store::Result<HttpClient> {
        Ok(HttpClient::new(self.clone()))
    }
}

impl HttpService for Transport {
    fn call<'life0, 'async_trait>(
        &'life0 self,
        request: HttpRequest,
    ) -> BoxFuture<'async_trait, Result<HttpResponse, HttpError>>
    where
        'life0: 'async_trait,
        Self: 'async_trait,
    {
        Box::pin(async move {
            let body = request.body().clone().collect().await?.to_bytes();

            let response = self.0.send(request.map(|_| body)).await.map_err(classify)?;
            let response = response.read(usize::MAX).await.map_err(classify)?;
            Ok(response.map(Into::into))
        })
    }
}

/// `object_store` decides by an error's kind whether it may retry the request.
fn classify(error: Error) -> HttpError {
    let kind = match error {
        Error::Connect(_) => HttpErrorKind::Connect,
        Error::Interrupted(_) => HttpErrorKind::Interrupted,
        Error::Stalled(_) => HttpErrorKind::Timeout,
        Error::Invalid(_) | Error::TooLarge(_) => HttpErrorKind::Unknown,
    };
    HttpError::new(kind, io::Error::from(error))
}

#[cfg(test)]
mod tests {
    use object_store::path::Path;
    use object_store::{ObjectStoreExt as _, PutPayload};
    use tokio::io::{AsyncBufReadExt as _, AsyncReadExt as _, AsyncWriteExt as _, BufReader};
    use tokio::net::TcpListener;

    use super::*;

    /// Responds to `count` requests with success, and returns the head of each.
    async fn heads(listener: TcpListener, count: usize) -> Vec<String> {
        let mut heads = Vec::new();
        for _ in 0..count {
            let mut stream = BufReader::new(listener.accept().await.unwrap().0);
            let mut head = String::new();
            while !head.ends_with("\r\n\r\n") {
                stream.read_line(&mut head).await.unwrap();
            }
            let head = head.to_lowercase();
            let length = head.lines().find_map(|line| line.strip_prefix("content-length: "));
            let mut body = vec![0; length.map_or(0, |length| length.parse().unwrap())];
            stream.read_exact(&mut body).await.unwrap();
            stream.write_all(b"HTTP/1.1 200 OK\r\netag: \"1\"\r\ncontent-length: 0\r\n\r\n").await.unwrap();
            heads.push(head);
        }
        heads
    }

    /// Buckets with Object Lock reject objects without a checksum, and some stores do not support bulk deletes.
    #[tokio::test]
    async fn objects_are_written_with_a_checksum_and_deleted_one_by_one() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let endpoint = format!("http://{}", listener.local_addr().unwrap());
        let store = open_with("bucket", |name| match name {
            "AWS_ENDPOINT_URL" => Some(endpoint.clone()),
            "AWS_ACCESS_KEY_ID" | "AWS_SECRET_ACCESS_KEY" => Some("key".to_owned()),
            _ => None,
        });
        let (store, path) = (store.unwrap(), Path::from("log/1"));
        let served = tokio::spawn(heads(listener, 2));
        store.put(&path, PutPayload::from_static(b"content")).await.unwrap();
        store.delete(&path).await.unwrap();
        let heads = served.await.unwrap();
        assert!(
            heads[0].starts_with("put /bucket/log/1 ") && heads[0].contains("x-amz-checksum-sha256: "),
            "{heads:?}"
        );
        assert!(heads[1].starts_with("delete /bucket/log/1 "), "{heads:?}");
    }

    #[test]
    fn keys_are_read_from_the_section_of_their_profile() {
        let text = "[default]\naws_access_key_id = a\n\n[ backup ]\n# renewed hourly\naws_access_key_id=b\naws_secret_access_key = \
                    s/e=c\naws_session_token = t\n[x]\naws_secret_access_key = x\n";
        let found = credentials(text, "backup").unwrap();
        assert_eq!((&*found.key_id, &*found.secret_key, found.token.as_deref()), ("b", "s/e=c", Some("t")));
        assert_eq!(credentials(text, "default").unwrap_err(), "aws_secret_access_key");
        assert_eq!(credentials(text, "other").unwrap_err(), "aws_access_key_id");
    }

    #[tokio::test]
    async fn renewed_keys_are_used_without_a_restart() {
        let folder = tempfile::tempdir().unwrap();
        let file = CredentialsFile { path: folder.path().join("keys"), profile: "default".to_owned() };
        for token in ["first", "second"] {
            let text =
                format!("[default]\naws_access_key_id=a\naws_secret_access_key=b\naws_session_token={token}");
            fs::write(&file.path, text).unwrap();
            assert_eq!(file.get_credential().await.unwrap().token.as_deref(), Some(token));
        }
    }

    #[tokio::test]
    async fn configured_proxy_gets_the_requests() {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let proxy = listener.local_addr().unwrap().to_string();
        let store = open_with("bucket", |name| match name {
            "AWS_ENDPOINT_URL" => Some("http://store.invalid".to_owned()),
            "AWS_ACCESS_KEY_ID" | "AWS_SECRET_ACCESS_KEY" => Some("key".to_owned()),
            "HTTP_PROXY" => Some(proxy.clone()),
            _ => None,
        });

        let served = tokio::spawn(heads(listener, 1));
        store.unwrap().delete(&Path::from("log/1")).await.unwrap();
        let heads = served.await.unwrap();
        assert!(heads[0].starts_with("delete http://store.invalid/bucket/log/1 "), "{heads:?}");
    }
}
