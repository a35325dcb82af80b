//! The declaration of a server, and the handle through which a test uses it.

use std::rc::Rc;
use std::time::Duration;

use hyper::HeaderMap;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::{Bytes, Fault, Process, Sim, net};

use crate::connection::{self, PORT};
use crate::faults::{ActiveFaults, S3Fault};
use crate::store::{Content, Limits, Object, Objects, PAGE_SIZE_MAX, REGION, SharedStore};

/// A builder for an S3 server. [`declare`](Self::declare) adds the server to a simulation.
#[derive(Clone, Debug)]
#[must_use = "the server does not exist until `declare` is called"]
pub struct S3 {
    name: String,
    buckets: Vec<String>,
    limits: Limits,
    delay: Duration,
}

impl S3 {
    /// Creates a builder for a server with no buckets, whose process is called `name`.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), buckets: vec![], limits: Limits::default(), delay: Duration::from_secs(40) }
    }

    /// Adds an empty bucket.
    ///
    /// # Panics
    /// Panics if `name` is not a valid S3 bucket name.
    #[track_caller]
    pub fn bucket(mut self, name: &str) -> Self {
        assert!(
            s3s::path::check_bucket_name(name),
            "invalid bucket name `{name}`: expected 3 to 63 lowercase letters, digits, dots or hyphens, for example `orders`"
        );
        self.buckets.push(name.to_owned());
        self
    }

    /// Sets the maximum number of entries per page of a listing. Default: 1,000, as in S3.
    ///
    /// S3 may return fewer entries than the client asked for. Small pages expose clients that do not paginate.
    ///
    /// # Panics
    /// Panics unless `entries` is between 1 and 1,000.
    #[track_caller]
    pub fn page_size(mut self, entries: usize) -> Self {
        assert!((1..=PAGE_SIZE_MAX).contains(&entries), "invalid page size {entries}: expected 1 to {PAGE_SIZE_MAX}");
        self.limits.page_size = entries;
        self
    }

    /// Sets the minimum size of all parts of an upload but the last. Default: 5 MiB, as in S3. Smaller parts make runs
    /// faster.
    pub fn min_part_size(mut self, size: Bytes) -> Self {
        self.limits.min_part_size = size;
        self
    }

    /// Sets the delay of [`S3Fault::SlowRequest`] and [`S3Fault::SlowAnswer`]. Default: 40 s, which exceeds the common
    /// timeout of 30 s.
    pub fn slow_delay(self, delay: Duration) -> Self {
        Self { delay, ..self }
    }

    /// Declares the server's process and a rule for each [`S3Fault`].
    ///
    /// # Panics
    /// Panics if another process has the same name.
    #[track_caller]
    pub fn declare(self, sim: &mut Sim) -> S3Server {
        let Self { name, buckets, limits, delay } = self;
        let store = SharedStore::new(limits, buckets);
        let faults = Rc::new(ActiveFaults::default());
        let process = sim.process(&name, {
            let (store, faults) = (store.clone(), Rc::clone(&faults));
            move || connection::serve(store.clone(), Rc::clone(&faults), delay)
        });
        faults.declare_rules(sim, process);
        S3Server { endpoint: format!("http://{}:{PORT}", net::address(process)), name, process, store }
    }
}

/// An S3 server in a simulation.
///
/// Its objects and unfinished uploads are stored outside the process and its disk, as S3 replicates them before it
/// replies. They therefore survive every fault.
#[derive(Clone, Debug)]
pub struct S3Server {
    name: String,
    endpoint: String,
    process: Process,
    store: SharedStore,
}

impl S3Server {
    /// Returns the URL of the server, such as `http://10.0.0.1:9000`.
    ///
    /// The URL contains an IP address, so that clients put the bucket in the path rather than in the host name.
    pub fn endpoint(&self) -> String {
        self.endpoint.clone()
    }

    /// Returns the environment variables with which the AWS SDKs and `object_store` find the server: its endpoint, its
    /// region, and credentials.
    pub fn env(&self) -> Vec<(String, String)> {
        let variables = [
            ("AWS_ENDPOINT_URL", self.endpoint.as_str()),
            ("AWS_REGION", REGION),
            ("AWS_ACCESS_KEY_ID", "simulated"),
            ("AWS_SECRET_ACCESS_KEY", "simulated"),
            ("AWS_ALLOW_HTTP", "true"),
            ("AWS_EC2_METADATA_DISABLED", "true"),
        ];
        variables.into_iter().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }

    /// Returns the server's process, for use in kills, partitions and other faults.
    pub fn process(&self) -> Process {
        self.process
    }

    /// Returns a fault for [`Sim::fault`]. While active, it affects every request to which `kind` applies.
    ///
    /// A server named `s3` reaches the point `s3.put` when it has received a `PUT`, and likewise `s3.get`, `s3.head`,
    /// `s3.post` and `s3.delete`. So this fault rejects only the third `PUT`:
    ///
    /// ```
    /// # use std::time::Duration;
    /// # use tumult_s3::{S3, S3Fault};
    /// # use tumult_sim::{Sim, fault::Condition};
    /// # let mut sim = Sim::new(1);
    /// # let s3 = S3::new("s3").declare(&mut sim);
    /// sim.fault(s3.fault(S3Fault::SlowDown).on(Condition::point("s3.put").nth(3)).lasting(Duration::from_nanos(1)));
    /// ```
    pub fn fault(&self, kind: S3Fault) -> Fault {
        Fault::rule(kind.rule_name(&self.name))
    }

    /// Lets `profile` also generate every [`S3Fault`] of this server, except [`S3Fault::ErrorInBody`]. This sets the
    /// weight of [`FaultKind::Rule`] to the number of these kinds; [`Profile::weight`] can change it afterwards.
    ///
    /// For a server named `s3`, `s3.with_faults(profile).rule("s3.error-in-body")` enables all kinds.
    pub fn with_faults(&self, profile: Profile) -> Profile {
        let profile = profile.weight(FaultKind::Rule, S3Fault::DRAWN.len() as u32);
        S3Fault::DRAWN.iter().fold(profile, |profile, kind| profile.rule(kind.rule_name(&self.name)))
    }

    /// Stores an object directly, without sending a request, for example before the run.
    ///
    /// # Panics
    /// Panics if the bucket does not exist.
    #[track_caller]
    pub fn put(&self, bucket: &str, key: &str, data: impl Into<bytes::Bytes>) {
        let object = Object::new(Content::new(data.into(), None), HeaderMap::new());
        self.with_bucket(bucket, |objects| objects.insert(key.to_owned(), object));
    }

    /// Returns an object's contents without sending a request.
    ///
    /// # Panics
    /// Panics if the bucket does not exist.
    #[track_caller]
    pub fn object(&self, bucket: &str, key: &str) -> Option<bytes::Bytes> {
        self.with_bucket(bucket, |objects| objects.get(key).map(|object| object.content.data.clone()))
    }

    /// Returns the keys of all objects in a bucket, in ascending order, without sending a request.
    ///
    /// # Panics
    /// Panics if the bucket does not exist.
    #[track_caller]
    pub fn keys(&self, bucket: &str) -> Vec<String> {
        self.with_bucket(bucket, |objects| objects.keys().cloned().collect())
    }

    #[track_caller]
    fn with_bucket<R>(&self, name: &str, f: impl FnOnce(&mut Objects) -> R) -> R {
        let Ok(result) = self.store.lock().bucket_mut(name).map(|bucket| f(&mut bucket.objects)) else {
            panic!("the server `{}` has no bucket `{name}`: declare it with `.bucket(\"{name}\")`", self.name);
        };
        result
    }
}
