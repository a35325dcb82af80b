//! The checks of a completion, and errors in the answers to completions and copies.

use tumult_s3::{S3, S3Fault};
use tumult_sim::time::sleep;
use tumult_sim::{Bytes, Sim};

use super::{SECOND, element, send};

/// Begins an upload to `a` with the further `headers`, and sends `text` with its checksum as the parts 1 to 3. Returns
/// the path and the query of the upload.
async fn upload_parts(headers: &str) -> String {
    let created = send(&format!("POST /books/a?uploads{headers}")).await.unwrap().body;
    let upload = format!("/books/a?uploadId={}", element(&created, "UploadId").unwrap());
    for number in 1..=3 {
        let request = format!("PUT {upload}&partNumber={number} | x-amz-checksum-crc32: O4unxw== | = text");
        assert_eq!(answer(&request).await, "200");
    }
    upload
}

/// Returns the request that completes `upload` with the parts `numbers`.
fn completion(upload: &str, headers: &str, numbers: &[u32]) -> String {
    let sums = "<ETag>1cb251ec0d568de6a929b520c4aed8d1</ETag><ChecksumCRC32>O4unxw==</ChecksumCRC32>";
    let parts: Vec<_> = numbers.iter().map(|n| format!("<Part><PartNumber>{n}</PartNumber>{sums}</Part>")).collect();
    format!("POST {upload}{headers} | = <CompleteMultipartUpload>{}</CompleteMultipartUpload>", parts.concat())
}

/// Sends `request`, and returns the status and the error code of its answer.
async fn answer(request: &str) -> String {
    let response = send(request).await.unwrap();
    format!("{} {}", response.status, element(&response.body, "Code").unwrap_or("")).trim_end().to_owned()
}

#[test]
fn only_a_composite_checksum_needs_consecutive_parts() {
    let mut sim = Sim::new(1);
    S3::new("s3").bucket("books").min_part_size(Bytes(1)).declare(&mut sim);
    sim.client("client", async || {
        let gaps: [&[u32]; 3] = [&[1, 3], &[2, 3], &[2]];
        let composite = upload_parts(" | x-amz-checksum-algorithm: CRC32").await;
        for numbers in gaps {
            assert_eq!(answer(&completion(&composite, "", numbers)).await, "400 InvalidPartOrder", "{numbers:?}");
        }
        assert_eq!(answer("GET /books/a").await, "404 NoSuchKey");
        assert_eq!(answer(&completion(&composite, "", &[1, 2])).await, "200");

        for headers in ["", " | x-amz-checksum-algorithm: CRC32 | x-amz-checksum-type: FULL_OBJECT"] {
            for numbers in gaps {
                let upload = upload_parts(headers).await;
                assert_eq!(answer(&completion(&upload, "", numbers)).await, "200", "{numbers:?}{headers}");
            }
        }
    });
    sim.run();
}

#[test]
fn declared_size_must_be_that_of_the_listed_parts() {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").bucket("books").min_part_size(Bytes(1)).declare(&mut sim);
    sim.client("client", async || {
        let upload = upload_parts("").await;
        let request = |size: &str| completion(&upload, &format!(" | x-amz-mp-object-size: {size}"), &[1, 2]);
        for size in ["0", "7", "9", "12", "-8", "eight"] {
            assert_eq!(answer(&request(size)).await, "400 InvalidRequest", "{size}");
        }
        assert_eq!(answer("GET /books/a").await, "404 NoSuchKey");
        assert_eq!(answer(&request("8")).await, "200");
    });
    sim.run();
    assert_eq!(s3.object("books", "a").unwrap(), "texttext");
}

#[test]
fn completion_or_copy_with_an_error_in_the_body_has_no_effect_and_can_be_repeated() {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").bucket("books").declare(&mut sim);
    s3.put("books", "source", "old");
    sim.fault(s3.fault(S3Fault::ErrorInBody).lasting(10 * SECOND));
    sim.client("client", async || {
        let upload = upload_parts("").await;
        let requests = [
            "PUT /books/b | x-amz-copy-source: books/source".to_owned(),
            format!("PUT {upload}&partNumber=4 | x-amz-copy-source: books/source"),
            completion(&upload, "", &[1]),
        ];
        for request in &requests {
            assert_eq!(answer(request).await, "200 InternalError", "{request}");
        }
        assert_eq!(answer("GET /books/a").await, "404 NoSuchKey");
        assert_eq!(answer("GET /books/b").await, "404 NoSuchKey");
        assert_eq!(send(&format!("GET {upload}")).await.unwrap().body.matches("<Part>").count(), 3);
        sleep(10 * SECOND).await;
        for request in &requests {
            assert_eq!(answer(request).await, "200", "{request}");
        }
    });
    sim.run();
    assert_eq!(s3.object("books", "a").unwrap(), "text");
    assert_eq!(s3.object("books", "b").unwrap(), "old");
}

#[test]
fn faults_of_successful_requests_spare_an_error_in_the_body() {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").bucket("books").declare(&mut sim);
    s3.put("books", "a", "old");
    for kind in [S3Fault::ErrorInBody, S3Fault::LostAnswer, S3Fault::ErrorAfterWrite] {
        sim.fault(s3.fault(kind));
    }
    sim.client("client", async || {
        assert_eq!(answer("PUT /books/b | x-amz-copy-source: books/a").await, "200 InternalError");
    });
    sim.run();
}
