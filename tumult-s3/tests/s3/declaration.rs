//! The settings of a server, and the access of a test to its objects.

use tumult_s3::S3;
use tumult_sim::{Bytes, Sim};

use super::{element, send};

#[test]
fn test_and_clients_see_the_same_objects() {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").bucket("books").declare(&mut sim);
    s3.put("books", "b", "from the test");
    sim.client("client", async || {
        assert_eq!(send("GET /books/b").await.unwrap().body, "from the test");
        send("PUT /books/a | = from the client").await.unwrap();
    });
    sim.run();
    assert_eq!(s3.keys("books"), ["a", "b"]);
    assert_eq!(s3.object("books", "a").unwrap(), "from the client");
    assert_eq!(s3.object("books", "c"), None);
}

#[test]
fn page_size_limits_a_listing_that_asks_for_more() {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").bucket("books").page_size(2).declare(&mut sim);
    for key in ["a", "b", "c"] {
        s3.put("books", key, "");
    }
    sim.client("client", async || {
        let page = send("GET /books?list-type=2&max-keys=10").await.unwrap().body;
        assert!(page.contains("<KeyCount>2<") && page.contains("<IsTruncated>true<"), "{page}");
    });
    sim.run();
}

#[test]
fn min_part_size_is_the_smallest_accepted_size() {
    for (size, status) in [(3, 200), (4, 400)] {
        let mut sim = Sim::new(1);
        S3::new("s3").bucket("books").min_part_size(Bytes(size)).declare(&mut sim);
        sim.client("client", async move || {
            let created = send("POST /books/a?uploads").await.unwrap().body;
            let id = element(&created, "UploadId").unwrap();
            let mut parts = vec![];
            for number in 1..=2 {
                let part = send(&format!("PUT /books/a?uploadId={id}&partNumber={number} | = abc")).await.unwrap();
                let etag = part.header("etag").unwrap();
                parts.push(format!("<Part><PartNumber>{number}</PartNumber><ETag>{etag}</ETag></Part>"));
            }
            let list = format!("<CompleteMultipartUpload>{}</CompleteMultipartUpload>", parts.concat());
            assert_eq!(send(&format!("POST /books/a?uploadId={id} | = {list}")).await.unwrap().status, status);
        });
        sim.run();
    }
}

#[test]
#[should_panic(expected = "invalid bucket name `Books`")]
fn invalid_bucket_name_panics() {
    let _ = S3::new("s3").bucket("Books");
}

#[test]
#[should_panic(expected = "invalid page size 0")]
fn empty_page_panics() {
    let _ = S3::new("s3").page_size(0);
}

#[test]
#[should_panic(expected = "the server `s3` has no bucket `books`")]
fn access_to_an_undeclared_bucket_panics() {
    S3::new("s3").declare(&mut Sim::new(1)).keys("books");
}
