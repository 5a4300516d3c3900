//! An in-process S3 server for tests and benchmarks. It implements only the requests that dancu makes. Like a bucket with Object
//! Lock, it rejects objects without a checksum. It returns every listing in a single page.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::convert::Infallible;
use std::sync::Arc;
use std::time::Duration;

use bytes::Bytes;
use futures::TryStreamExt as _;
use http_body_util::{BodyExt as _, Full};
use hyper::body::Incoming;
use hyper::header::{CONTENT_RANGE, ETAG, RANGE};
use hyper::server::conn::http1;
use hyper::service::service_fn;
use hyper::{Method, Request, Response, StatusCode};
use hyper_util::rt::TokioIo;
use object_store::path::Path;
use object_store::{Error, GetOptions, ObjectStore, ObjectStoreExt as _};
use tokio::io::{AsyncRead, AsyncWrite};

type Answer = Result<Response<Full<Bytes>>, Error>;

/// A store with one bucket. Clones share it.
#[derive(Clone, Debug)]
pub struct Store {
    objects: Arc<dyn ObjectStore>,
    /// How long each request takes.
    latency: Duration,
    uploads: Arc<Mutex<Vec<Upload>>>,
}

/// A multipart upload.
#[derive(Clone, Debug, Default)]
pub struct Upload {
    parts: BTreeMap<usize, Bytes>,
    /// The number of parts received in full, including retransmissions.
    received: usize,
}

impl Upload {
    /// The number of distinct parts, and the number of parts received in full.
    pub fn parts(&self) -> (usize, usize) {
        (self.parts.len(), self.received)
    }
}

impl Store {
    /// A store that is backed by `objects` and delays each request by `latency`.
    pub fn new(objects: Arc<dyn ObjectStore>, latency: Duration) -> Self {
        Self { objects, latency, uploads: Arc::default() }
    }

    /// The multipart uploads so far.
    pub fn uploads(&self) -> Vec<Upload> {
        self.uploads.lock().clone()
    }

    /// Serves the requests on one connection.
    pub async fn serve(self, stream: impl AsyncRead + AsyncWrite + Unpin + Send + 'static) {
        let answer = |request| async {
            let refused = |error: Error| {
                let status = match error {
                    Error::NotFound { .. } => StatusCode::NOT_FOUND,
                    _ => StatusCode::BAD_REQUEST,
                };
                Response::builder().status(status).body(error.to_string().into()).unwrap()
            };
            Ok::<_, Infallible>(self.answer(request).await.unwrap_or_else(refused))
        };
        // The client may disconnect at any time.
        drop(http1::Builder::new().serve_connection(TokioIo::new(stream), service_fn(answer)).await);
    }

    async fn answer(&self, request: Request<Incoming>) -> Answer {
        let (head, body) = request.into_parts();
        let failed = |source: hyper::Error| Error::Generic { store: "test", source: source.into() };
        let body = body.collect().await.map_err(failed)?.to_bytes();
        tokio::time::sleep(self.latency).await;
        let path = head.uri.path().trim_start_matches('/').split_once('/').map_or("", |(_, path)| path);
        let (path, query) = (Path::from_url_path(path)?, head.uri.query().unwrap_or_default());
        let value = |name: &str| {
            let mut pairs = query.split('&').map(|pair| pair.split_once('=').unwrap_or((pair, "")));
            pairs.find(|(there, _)| *there == name).map(|(_, value)| value)
        };
        let number = |name| value(name).and_then(|value| value.parse::<usize>().ok());
        if head.method == Method::PUT && !head.headers.contains_key("x-amz-checksum-sha256") {
            return Err(Error::NotSupported { source: "Object Lock requires a checksum".into() });
        }
        match (head.method, number("uploadId"), number("partNumber")) {
            (Method::POST, None, _) => {
                let mut uploads = self.uploads.lock();
                uploads.push(Upload::default());
                xml("InitiateMultipartUploadResult", &element("UploadId", uploads.len() - 1))
            }
            (Method::PUT, Some(upload), Some(part)) => {
                let upload = &mut self.uploads.lock()[upload];
                upload.parts.insert(part, body);
                upload.received += 1;
                ok(Bytes::new())
            }
            (Method::POST, Some(upload), _) => {
                let parts = self.uploads.lock()[upload].parts.clone();
                self.objects.put(&path, parts.into_values().collect()).await?;
                xml("CompleteMultipartUploadResult", &element("ETag", 1))
            }
            (Method::PUT, ..) => {
                self.objects.put(&path, body.into()).await?;
                ok(Bytes::new())
            }
            (Method::DELETE, None, _) => {
                self.objects.delete(&path).await?;
                ok(Bytes::new())
            }
            (Method::GET, ..) if value("list-type").is_some() => {
                let folder = Path::from_url_path(value("prefix").unwrap_or_default())?;
                self.list(&folder, value("delimiter").is_some()).await
            }
            (Method::GET, ..) => {
                self.get(&path, head.headers.get(RANGE).and_then(|range| range.to_str().ok())).await
            }
            (method, ..) => Err(Error::NotSupported { source: method.to_string().into() }),
        }
    }

    async fn list(&self, folder: &Path, is_flat: bool) -> Answer {
        let (objects, folders) = if is_flat {
            let listed = self.objects.list_with_delimiter(Some(folder)).await?;
            (listed.objects, listed.common_prefixes)
        } else {
            (self.objects.list(Some(folder)).try_collect().await?, Vec::new())
        };
        let object = |it: &object_store::ObjectMeta| {
            let (key, size) = (element("Key", &it.location), element("Size", it.size));
            element("Contents", key + &size + &element("LastModified", it.last_modified.to_rfc3339()))
        };
        let folder = |path: &Path| element("CommonPrefixes", element("Prefix", format!("{path}/")));
        let listed = objects.iter().map(object).chain(folders.iter().map(folder));
        xml("ListBucketResult", &listed.collect::<String>())
    }

    async fn get(&self, path: &Path, range: Option<&str>) -> Answer {
        let bounds = range.and_then(|range| range.strip_prefix("bytes=")?.split_once('-'));
        let Some((first, last)) = bounds.and_then(|(a, b)| Some((a.parse().ok()?, b.parse::<u64>().ok()?)))
        else {
            return ok(self.objects.get(path).await?.bytes().await?);
        };
        let options = GetOptions { range: Some((first..last + 1).into()), ..GetOptions::default() };
        let got = self.objects.get_opts(path, options).await?;
        let there = format!("bytes {}-{}/{}", got.range.start, got.range.end - 1, got.meta.size);
        let mut answer = ok(got.bytes().await?)?;
        *answer.status_mut() = StatusCode::PARTIAL_CONTENT;
        answer.headers_mut().insert(CONTENT_RANGE, there.parse().unwrap());
        Ok(answer)
    }
}

fn ok(body: Bytes) -> Answer {
    Ok(Response::builder().header(ETAG, "\"1\"").body(body.into()).unwrap())
}

fn xml(name: &str, content: &str) -> Answer {
    ok(element(name, content).into())
}

fn element(name: &str, content: impl std::fmt::Display) -> String {
    format!("<{name}>{content}</{name}>")
}
