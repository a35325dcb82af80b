//! The operations of S3. `s3s` routes and parses their requests, and writes their answers.
//!
//! Each operation is a function that takes no virtual time, so all of them are atomic and reads are strongly consistent.

mod buckets;
mod listing;
mod reads;
mod uploads;
mod writes;

use std::sync::Arc;

use hyper::header::{CONTENT_TYPE, HeaderMap, HeaderValue};
use hyper::http::Extensions;
use hyper::{Method, Uri};
use percent_encoding::percent_decode_str;
use s3s::config::{S3Config, StaticConfigProvider};
use s3s::dto;
use s3s::path::{S3Path, parse_path_style};
use s3s::route::S3Route;
use s3s::service::{S3Service, S3ServiceBuilder};
use s3s::xml::{Deserialize as _, Deserializer, Serialize as _, Serializer};
use s3s::{Body, S3Error, S3Request, S3Response, S3Result, s3_error};

use crate::request::{Payload, is_completion, parameter};
use crate::store::SharedStore;

type Answer<T> = S3Result<S3Response<T>>;

pub(crate) fn service(store: SharedStore) -> S3Service {
    let mut builder = S3ServiceBuilder::new(store.clone());
    builder.set_route(CompletionRoute(store));
    let mut config = S3Config::default();
    // A list of 10,000 parts can exceed the default limit.
    config.custom_route_max_body_size = Some(config.xml_max_body_size as u64);
    builder.set_config(Arc::new(StaticConfigProvider::new(Arc::new(config))));
    builder.build()
}

/// Implements each method of `s3s::S3` by the function of the same name. Omitted methods return `NotImplemented`.
macro_rules! operations {
    ($($module:ident :: $name:ident($input:ident) -> $output:ident;)*) => {
        #[async_trait::async_trait]
        impl s3s::S3 for SharedStore {
            $(async fn $name(&self, request: S3Request<dto::$input>) -> Answer<dto::$output> {
                $module::$name(&mut self.lock(), &request)
            })*
        }
    };
}

operations! {
    buckets::create_bucket(CreateBucketInput) -> CreateBucketOutput;
    buckets::delete_bucket(DeleteBucketInput) -> DeleteBucketOutput;
    buckets::get_bucket_location(GetBucketLocationInput) -> GetBucketLocationOutput;
    buckets::head_bucket(HeadBucketInput) -> HeadBucketOutput;
    listing::list_buckets(ListBucketsInput) -> ListBucketsOutput;
    listing::list_multipart_uploads(ListMultipartUploadsInput) -> ListMultipartUploadsOutput;
    listing::list_objects(ListObjectsInput) -> ListObjectsOutput;
    listing::list_objects_v2(ListObjectsV2Input) -> ListObjectsV2Output;
    listing::list_parts(ListPartsInput) -> ListPartsOutput;
    reads::get_object(GetObjectInput) -> GetObjectOutput;
    reads::head_object(HeadObjectInput) -> HeadObjectOutput;
    uploads::abort_multipart_upload(AbortMultipartUploadInput) -> AbortMultipartUploadOutput;
    uploads::create_multipart_upload(CreateMultipartUploadInput) -> CreateMultipartUploadOutput;
    uploads::upload_part(UploadPartInput) -> UploadPartOutput;
    uploads::upload_part_copy(UploadPartCopyInput) -> UploadPartCopyOutput;
    writes::copy_object(CopyObjectInput) -> CopyObjectOutput;
    writes::delete_object(DeleteObjectInput) -> DeleteObjectOutput;
    writes::delete_objects(DeleteObjectsInput) -> DeleteObjectsOutput;
    writes::put_object(PutObjectInput) -> PutObjectOutput;
}

/// The route of `CompleteMultipartUpload`. That of `s3s` needs a tokio runtime, and gives errors the status 200.
struct CompletionRoute(SharedStore);

#[async_trait::async_trait]
impl S3Route for CompletionRoute {
    fn is_match(&self, method: &Method, uri: &Uri, _: &HeaderMap, _: &mut Extensions) -> bool {
        is_completion(method, uri)
    }

    async fn check_access(&self, _: &mut S3Request<Body>) -> S3Result<()> {
        Ok(())
    }

    async fn call(&self, request: S3Request<Body>) -> Answer<Body> {
        let path = percent_decode_str(request.uri.path()).decode_utf8_lossy();
        let Ok(S3Path::Object { bucket, key }) = parse_path_style(&path) else {
            return Err(s3_error!(InvalidRequest, "A key must be specified."));
        };
        let upload_id = parameter(&request.uri, "uploadId").unwrap_or_default();
        let parts = dto::CompletedMultipartUpload::deserialize(&mut Deserializer::new(&Payload::of(&request).data));
        let completion = uploads::Completion {
            bucket: &bucket,
            key: &key,
            upload_id: &upload_id,
            parts: parts.map_err(|_| s3_error!(MalformedXML))?.parts.unwrap_or_default(),
            headers: &request.headers,
        };
        let output = uploads::complete_multipart_upload(&mut self.0.lock(), completion)?;

        let mut xml = vec![];
        let mut serializer = Serializer::new(&mut xml);
        serializer.decl().and_then(|()| output.serialize(&mut serializer)).map_err(S3Error::internal_error)?;
        let headers = HeaderMap::from_iter([(CONTENT_TYPE, HeaderValue::from_static("application/xml"))]);
        Ok(S3Response::with_headers(xml.into(), headers))
    }
}
