//! An in-memory object store with injectable faults.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::fmt;
use std::sync::Arc;
use std::time::Duration;

use futures::stream::{self, BoxStream};
use futures::{StreamExt, TryStreamExt};
use object_store::memory::InMemory;
use object_store::path::Path;
use object_store::{
    CopyOptions, Error, GetOptions, GetResult, ListResult, MultipartUpload, ObjectMeta, ObjectStore,
    ObjectStoreExt, PutMultipartOptions, PutOptions, PutPayload, PutResult, Result,
};
use rand::{RngExt as _, SeedableRng as _};
use rand_chacha::ChaCha8Rng;
use tokio::time::Instant;

/// The faults that are currently injected.
#[derive(Clone, Debug, Default)]
pub struct Faults {
    /// The store does not respond.
    pub unreachable: bool,
    /// The store accepts no more objects.
    pub full: bool,
    /// The credentials have no permission to delete.
    pub denies_deletes: bool,
    /// Some requests fail, some of them after they have taken effect.
    pub flaky: bool,
    /// The disk is not mounted, so nodes see the mount point instead.
    pub unmounted: bool,
    /// New objects appear in listings only after this delay.
    pub listed_after: Duration,
    /// The maximum latency of a request.
    pub latency: Duration,
}

/// A store as nodes see it. Clones share it.
#[derive(Clone, Debug)]
pub struct Store {
    /// The objects.
    pub disk: Arc<InMemory>,
    /// The mount point, which nodes see while the disk is not mounted.
    pub below: Arc<InMemory>,
    /// The current faults.
    pub faults: Arc<Mutex<Faults>>,
    rng: Arc<Mutex<ChaCha8Rng>>,
    written: Arc<Mutex<BTreeMap<Path, Instant>>>,
}

impl fmt::Display for Store {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("judged store")
    }
}

fn failed<T>(why: &str) -> Result<T> {
    Err(Error::Generic { store: "judged", source: why.into() })
}

impl Store {
    pub fn new(seed: u64) -> Self {
        Self {
            disk: Arc::default(),
            below: Arc::default(),
            faults: Arc::default(),
            rng: Arc::new(Mutex::new(ChaCha8Rng::seed_from_u64(seed))),
            written: Arc::default(),
        }
    }

    fn now(&self) -> Faults {
        self.faults.lock().clone()
    }

    fn shown(&self) -> Arc<InMemory> {
        if self.now().unmounted { self.below.clone() } else { self.disk.clone() }
    }

    /// Simulates the latency and failures of a request. Returns whether its response is lost.
    async fn request(&self) -> Result<bool> {
        let faults = self.now();
        let (takes, fails, is_lost) = {
            let mut rng = self.rng.lock();
            let takes = rng.random_range(0.0..=1.0);
            (faults.latency.mul_f64(takes), rng.random_ratio(1, 8), rng.random_bool(0.5))
        };
        if !takes.is_zero() {
            tokio::time::sleep(takes).await;
        }
        if self.now().unreachable {
            return failed("it does not answer");
        }
        match (faults.flaky && fails, is_lost) {
            (true, false) => failed("it is busy"),
            (fails, _) => Ok(fails),
        }
    }
}

#[tonic::async_trait]
impl ObjectStore for Store {
    async fn put_opts(&self, path: &Path, content: PutPayload, options: PutOptions) -> Result<PutResult> {
        // A disk stays mounted while a file on it is being written.
        let disk = self.shown();
        let is_lost = self.request().await?;
        if self.now().full {
            return failed("it is full");
        }
        let put = disk.put_opts(path, content, options).await?;
        self.written.lock().entry(path.clone()).or_insert_with(Instant::now);
        if is_lost { failed("the answer was lost") } else { Ok(put) }
    }

    async fn put_multipart_opts(
        &self,
        path: &Path,
        options: PutMultipartOptions,
    ) -> Result<Box<dyn MultipartUpload>> {
        self.shown().put_multipart_opts(path, options).await
    }

    async fn get_opts(&self, path: &Path, options: GetOptions) -> Result<GetResult> {
        if self.request().await? {
            return failed("the answer was lost");
        }
        self.shown().get_opts(path, options).await
    }

    fn delete_stream(&self, paths: BoxStream<'static, Result<Path>>) -> BoxStream<'static, Result<Path>> {
        let store = self.clone();
        let delete = move |path: Result<Path>| {
            let store = store.clone();
            async move {
                let (path, is_lost) = (path?, store.request().await?);
                if store.now().denies_deletes {
                    return failed("this key may not delete");
                }
                store.shown().delete(&path).await?;
                store.written.lock().remove(&path);
                if is_lost { failed("the answer was lost") } else { Ok(path) }
            }
        };
        paths.then(delete).boxed()
    }

    fn list(&self, prefix: Option<&Path>) -> BoxStream<'static, Result<ObjectMeta>> {
        let (store, prefix) = (self.clone(), prefix.cloned());
        let listed = async move {
            if store.request().await? {
                return failed("the answer was lost");
            }
            let mut all: Vec<ObjectMeta> = store.shown().list(prefix.as_ref()).try_collect().await?;
            let (written, after) = (store.written.lock(), store.now().listed_after);
            all.retain(|object| written.get(&object.location).is_none_or(|at| at.elapsed() >= after));
            Ok(stream::iter(all.into_iter().map(Ok)))
        };
        stream::once(listed).try_flatten().boxed()
    }

    async fn list_with_delimiter(&self, prefix: Option<&Path>) -> Result<ListResult> {
        self.request().await?;
        self.shown().list_with_delimiter(prefix).await
    }

    async fn copy_opts(&self, from: &Path, to: &Path, options: CopyOptions) -> Result<()> {
        self.shown().copy_opts(from, to, options).await
    }
}
