//! Unmodified clients of S3, and programs that use them. Each gets an endpoint and credentials, so none contacts AWS.

pub mod sdk;
pub mod store;

/// The bucket that the programs expect.
pub const BUCKET: &str = "books";
/// The access key and the secret key.
pub const KEY: &str = "simulated";
pub const REGION: &str = "us-east-1";
