//! Programs that use `aws-sdk-s3`.

use std::path::Path;
use std::time::Duration;

use aws_sdk_s3::config::retry::RetryConfig;
use aws_sdk_s3::config::{BehaviorVersion, Credentials, Region};
use aws_sdk_s3::error::ProvideErrorMetadata as _;
use aws_sdk_s3::primitives::ByteStream;
use aws_sdk_s3::types::{
    ChecksumAlgorithm, ChecksumMode, CompletedMultipartUpload, CompletedPart, Delete, ObjectIdentifier,
};
use aws_sdk_s3::{Client, Config};

use crate::{BUCKET, KEY, REGION};

pub fn credentials() -> Credentials {
    Credentials::new(KEY, KEY, None, None, "test")
}

pub fn client(endpoint: &str) -> Client {
    let config = Config::builder()
        .behavior_version(BehaviorVersion::latest())
        .http_client(aws_smithy_http_client::Builder::new().build_http())
        .retry_config(RetryConfig::standard())
        .endpoint_url(endpoint)
        .region(Region::new(REGION))
        .credentials_provider(credentials());
    Client::from_conf(config.build())
}

pub async fn read(s3: &Client, key: &str) -> Vec<u8> {
    let object = s3.get_object().bucket(BUCKET).key(key).checksum_mode(ChecksumMode::Enabled).send().await.unwrap();
    object.body.collect().await.unwrap().to_vec()
}

/// Creates the bucket, uses each supported operation, checks the results, and deletes the bucket. Overwrites `file`.
pub async fn use_all_operations(endpoint: &str, file: &Path) {
    let s3 = client(endpoint);
    s3.create_bucket().bucket(BUCKET).send().await.unwrap();
    s3.head_bucket().bucket(BUCKET).send().await.unwrap();
    assert_eq!(s3.list_buckets().send().await.unwrap().buckets()[0].name(), Some(BUCKET));
    write_and_read(&s3, file).await;
    upload_in_parts(&s3).await;
    list_and_delete(&s3).await;
    s3.delete_bucket().bucket(BUCKET).send().await.unwrap();
    assert!(s3.head_bucket().bucket(BUCKET).send().await.unwrap_err().into_service_error().is_not_found());
}

async fn write_and_read(s3: &Client, file: &Path) {
    let put = |key, data: &[u8]| s3.put_object().bucket(BUCKET).key(key).body(data.to_vec().into());
    let get = |key| s3.get_object().bucket(BUCKET).key(key);
    assert!(get("a").send().await.unwrap_err().into_service_error().is_no_such_key());

    let etag = put("a", b"first").if_none_match("*").send().await.unwrap().e_tag.unwrap();
    assert_eq!(put("a", b"second").if_none_match("*").send().await.unwrap_err().code(), Some("PreconditionFailed"));
    put("a", b"0123456789").if_match(&etag).metadata("author", "Ada").send().await.unwrap();
    assert_eq!(put("a", b"third").if_match(&etag).send().await.unwrap_err().code(), Some("PreconditionFailed"));

    let range = get("a").range("bytes=2-4").send().await.unwrap();
    assert_eq!(range.content_range(), Some("bytes 2-4/10"));
    assert_eq!(range.body.collect().await.unwrap().to_vec(), b"234");

    s3.copy_object().bucket(BUCKET).key("b & ä").copy_source(format!("{BUCKET}/a")).send().await.unwrap();
    let copy = s3.head_object().bucket(BUCKET).key("b & ä").send().await.unwrap();
    assert_eq!((copy.content_length(), copy.metadata().unwrap()["author"].as_str()), (Some(10), "Ada"));

    // The SDK sends a file in chunks, with its checksum in a trailer.
    let data: Vec<u8> = (0..=250).cycle().take(200_000).collect();
    std::fs::write(file, &data).unwrap();
    let body = ByteStream::from_path(file).await.unwrap();
    let stored = put("file", b"").body(body).checksum_algorithm(ChecksumAlgorithm::Crc32C).send().await.unwrap();
    assert!(stored.checksum_crc32_c().is_some());
    assert!(read(s3, "file").await == data);
}

async fn upload_in_parts(s3: &Client) {
    let create = s3.create_multipart_upload().bucket(BUCKET).key("large");
    let aborted = create.clone().send().await.unwrap().upload_id.unwrap();
    let id = create.checksum_algorithm(ChecksumAlgorithm::Crc32).send().await.unwrap().upload_id.unwrap();
    let uploads = s3.list_multipart_uploads().bucket(BUCKET).prefix("large");
    assert_eq!(uploads.clone().send().await.unwrap().uploads().len(), 2);
    s3.abort_multipart_upload().bucket(BUCKET).key("large").upload_id(aborted).send().await.unwrap();

    let data = [vec![1; 5 << 20], vec![2; 100]];
    let mut parts = CompletedMultipartUpload::builder();
    for (number, data) in (1..).zip(&data) {
        let part = s3.upload_part().bucket(BUCKET).key("large").upload_id(&id).part_number(number);
        let part = part.body(data.clone().into()).send().await.unwrap();
        let listed = CompletedPart::builder().part_number(number).set_e_tag(part.e_tag);
        parts = parts.parts(listed.set_checksum_crc32(part.checksum_crc32).build());
    }
    let listed = s3.list_parts().bucket(BUCKET).key("large").upload_id(&id).max_parts(1).into_paginator().items();
    let listed = listed.send().try_collect().await.unwrap();
    assert_eq!(listed.iter().filter_map(|part| part.size).collect::<Vec<_>>(), [5 << 20, 100]);

    let complete = s3.complete_multipart_upload().bucket(BUCKET).key("large").upload_id(&id);
    complete.multipart_upload(parts.build()).if_none_match("*").send().await.unwrap();
    assert!(read(s3, "large").await == data.concat());
    assert!(uploads.send().await.unwrap().uploads().is_empty());
}

async fn list_and_delete(s3: &Client) {
    let list = s3.list_objects_v2().bucket(BUCKET).max_keys(3);
    let pages = list.clone().into_paginator().send().try_collect().await.unwrap();
    let keys: Vec<Vec<_>> = pages.iter().map(|page| page.contents().iter().filter_map(|o| o.key()).collect()).collect();
    assert_eq!(keys, [vec!["a", "b & ä", "file"], vec!["large"]]);

    let targets = keys[0].iter().map(|key| ObjectIdentifier::builder().key(*key).build().unwrap());
    let delete = Delete::builder().set_objects(Some(targets.collect())).build().unwrap();
    assert_eq!(s3.delete_objects().bucket(BUCKET).delete(delete).send().await.unwrap().deleted().len(), 3);
    s3.delete_object().bucket(BUCKET).key("large").send().await.unwrap();
    assert_eq!(list.send().await.unwrap().key_count(), Some(0));
}

/// Appends records to a log in which a conditional write claims each slot.
///
/// The SDK repeats a write whose answer is lost, and the repetition is refused. Unless the program `checks_owner`, it
/// then appends its record a second time.
pub async fn append_records(endpoint: &str, checks_owner: bool) {
    let s3 = client(endpoint);
    let mut slot = 0;
    for record in [b"a", b"b", b"c", b"d"] {
        slot += 1;
        loop {
            let put = s3.put_object().bucket(BUCKET).key(slot.to_string()).if_none_match("*");
            match put.body(record.to_vec().into()).send().await {
                Ok(_) => break,
                Err(error) if error.code() != Some("PreconditionFailed") => {}
                Err(_) if checks_owner => match try_read(&s3, &slot.to_string()).await {
                    Some(stored) if stored == record => break,
                    Some(_) => slot += 1,
                    None => {}
                },
                Err(_) => slot += 1,
            }
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Returns the data of an object, or `None` after any error.
pub async fn try_read(s3: &Client, key: &str) -> Option<Vec<u8>> {
    let object = s3.get_object().bucket(BUCKET).key(key).send().await.ok()?;
    Some(object.body.collect().await.ok()?.to_vec())
}
