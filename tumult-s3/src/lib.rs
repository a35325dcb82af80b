//! An S3 server for `tumult-sim` simulations, with faults that can be planned, generated from the seed and shrunk.
//!
//! The server speaks HTTP, so clients such as `aws-sdk-s3` and `object_store` need only its
//! [`endpoint`](S3Server::endpoint). Here a write takes effect, but its response is lost:
//!
//! ```
//! use tumult_s3::{S3, S3Fault};
//! use tumult_sim::{Sim, net::TcpStream};
//!
//! let mut sim = Sim::new(1);
//! let s3 = S3::new("s3").bucket("orders").declare(&mut sim);
//! sim.fault(s3.fault(S3Fault::LostAnswer));
//! sim.client("client", || async {
//!     let mut stream = TcpStream::connect("s3:9000").await.unwrap();
//!     stream.write_all(b"PUT /orders/1 HTTP/1.1\r\ncontent-length: 3\r\n\r\ntea").await.unwrap();
//!     assert_eq!(stream.read(&mut [0; 100]).await.unwrap(), 0);
//! });
//! sim.run();
//! assert_eq!(s3.object("orders", "1").unwrap(), "tea");
//! ```
//!
//! # Operations
//!
//! | area | operations |
//! |---|---|
//! | objects | `PutObject`, `GetObject`, `HeadObject`, `CopyObject`, `DeleteObject`, `DeleteObjects` |
//! | listing | `ListObjectsV2`, `ListObjects` |
//! | multi-part uploads | `CreateMultipartUpload`, `UploadPart`, `UploadPartCopy`, `CompleteMultipartUpload`, `AbortMultipartUpload`, `ListParts`, `ListMultipartUploads` |
//! | buckets | `CreateBucket`, `HeadBucket`, `DeleteBucket`, `ListBuckets`, `GetBucketLocation` |
//!
//! They support ranges, conditions, metadata and checksums. Other operations return `501 NotImplemented`. The server
//! accepts any credentials, and does not verify signatures.

#![forbid(unsafe_code)]

mod checksum;
mod conditions;
mod connection;
mod faults;
mod operations;
mod request;
mod server;
mod store;

pub use faults::S3Fault;
pub use server::{S3, S3Server};
