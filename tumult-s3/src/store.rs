//! The buckets, objects and uploads of a server.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, SystemTime};

use bytes::Bytes;
use hyper::header::{HeaderMap, HeaderValue};
use s3s::dto::ETag;
use s3s::{S3Result, s3_error};

use crate::checksum::{Algorithm, Checksum, md5};

pub(crate) const REGION: &str = "us-east-1";
pub(crate) const PAGE_SIZE_MAX: usize = 1000;

/// The store, shared by the incarnations of the server and by the test. `s3s` requires `Send` and `Sync`.
#[derive(Clone, Debug)]
pub(crate) struct SharedStore(Arc<Mutex<Store>>);

impl SharedStore {
    pub(crate) fn new(limits: Limits, buckets: Vec<String>) -> Self {
        let buckets = buckets.into_iter().map(|name| (name, Bucket::new())).collect();
        Self(Arc::new(Mutex::new(Store { limits, buckets, uploads_created: 0 })))
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Store> {
        // A panic of the server has failed the run already.
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[derive(Debug)]
pub(crate) struct Store {
    pub(crate) limits: Limits,
    pub(crate) buckets: BTreeMap<String, Bucket>,
    pub(crate) uploads_created: u64,
}

impl Store {
    pub(crate) fn bucket(&self, name: &str) -> S3Result<&Bucket> {
        self.buckets.get(name).ok_or_else(|| no_such_bucket(name))
    }

    pub(crate) fn bucket_mut(&mut self, name: &str) -> S3Result<&mut Bucket> {
        self.buckets.get_mut(name).ok_or_else(|| no_such_bucket(name))
    }

    pub(crate) fn object(&self, bucket: &str, key: &str) -> S3Result<&Object> {
        self.bucket(bucket)?.objects.get(key).ok_or_else(no_such_key)
    }
}

fn no_such_bucket(name: &str) -> s3s::S3Error {
    s3_error!(NoSuchBucket, "The bucket `{name}` does not exist.")
}

pub(crate) fn no_such_key() -> s3s::S3Error {
    s3_error!(NoSuchKey, "The specified key does not exist.")
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Limits {
    pub(crate) page_size: usize,
    pub(crate) min_part_size: tumult_sim::Bytes,
}

impl Default for Limits {
    fn default() -> Self {
        Self { page_size: PAGE_SIZE_MAX, min_part_size: tumult_sim::Bytes(5 << 20) }
    }
}

pub(crate) type Objects = BTreeMap<String, Object>;

#[derive(Debug)]
pub(crate) struct Bucket {
    pub(crate) created: SystemTime,
    pub(crate) objects: Objects,
    /// The unfinished uploads, by key and ID. Later uploads have greater IDs.
    pub(crate) uploads: BTreeMap<(String, String), Upload>,
}

impl Bucket {
    pub(crate) fn new() -> Self {
        Self { created: now(), objects: Objects::new(), uploads: BTreeMap::new() }
    }
}

#[derive(Clone, Debug)]
pub(crate) struct Object {
    pub(crate) content: Content,
    pub(crate) metadata: HeaderMap,
    /// The size of each part. Empty unless a multi-part upload created the object.
    pub(crate) part_sizes: Vec<usize>,
}

impl Object {
    pub(crate) fn new(content: Content, metadata: HeaderMap) -> Self {
        Self { content, metadata, part_sizes: vec![] }
    }
}

/// The data of an object or of a part.
#[derive(Clone, Debug)]
pub(crate) struct Content {
    pub(crate) data: Bytes,
    /// The entity tag, with its quotes.
    pub(crate) etag: ETag,
    /// The digest in the entity tag.
    pub(crate) md5: [u8; 16],
    pub(crate) checksum: Option<Checksum>,
    pub(crate) modified: SystemTime,
}

impl Content {
    pub(crate) fn new(data: Bytes, checksum: Option<Checksum>) -> Self {
        let md5 = md5(&data);
        Self { data, etag: ETag::Strong(format!("{:032x}", u128::from_be_bytes(md5))), md5, checksum, modified: now() }
    }

    /// Concatenates the parts of an upload. The result has no checksum.
    pub(crate) fn joined(parts: &[&Self]) -> Self {
        let data = parts.iter().map(|part| &*part.data).collect::<Vec<_>>().concat().into();
        let md5 = md5(&parts.iter().flat_map(|part| part.md5).collect::<Vec<_>>());
        let etag = ETag::Strong(format!("{:032x}-{}", u128::from_be_bytes(md5), parts.len()));
        Self { data, etag, md5, checksum: None, modified: now() }
    }

    pub(crate) fn size(&self) -> i64 {
        self.data.len() as i64
    }

    /// Returns whether `etag`, with or without quotes, is the entity tag.
    pub(crate) fn has_etag(&self, etag: &str) -> bool {
        etag.trim().trim_matches('"') == self.etag.value()
    }
}

/// An unfinished multi-part upload.
#[derive(Debug)]
pub(crate) struct Upload {
    pub(crate) initiated: SystemTime,
    pub(crate) metadata: HeaderMap,
    pub(crate) checksum: Option<UploadChecksum>,
    pub(crate) parts: BTreeMap<i32, Content>,
}

/// The checksum that the object of an upload gets.
#[derive(Clone, Copy, Debug)]
pub(crate) enum UploadChecksum {
    /// Computed from the checksums of the parts, which the client must send.
    Composite(Algorithm),
    FullObject(Algorithm),
}

impl UploadChecksum {
    pub(crate) fn algorithm(self) -> Algorithm {
        let (Self::Composite(algorithm) | Self::FullObject(algorithm)) = self;
        algorithm
    }
}

/// Returns the simulated wall clock in whole seconds, which is the precision of S3.
pub(crate) fn now() -> SystemTime {
    let since_epoch = tumult_sim::time::SystemTime::now().duration_since(tumult_sim::time::UNIX_EPOCH);
    SystemTime::UNIX_EPOCH + Duration::from_secs(since_epoch.map_or(0, |time| time.as_secs()))
}

pub(crate) fn http_date(time: SystemTime) -> HeaderValue {
    httpdate::fmt_http_date(time).try_into().expect("a date is ASCII")
}
