//! Real clients use the simulated server, and MinIO answers the same requests on loopback.

#[path = "../../../../tumult-s3/tests/s3/http.rs"]
mod http;
mod minio;
mod simulated;
#[path = "../../../../tumult-s3/tests/s3/transcript.rs"]
#[expect(dead_code, reason = "the tests of tumult-s3 replay the transcripts against the simulated server")]
mod transcript;
