//! Real clients and the simulated server.

use std::path::Path;
use std::time::Duration;

use object_store::ObjectStoreExt as _;
use s3_clients::{BUCKET, sdk, store};
use tumult_s3::{S3, S3Fault};
use tumult_sim::fault::{Condition, Profile};
use tumult_sim::search::{Found, Search};
use tumult_sim::{Fault, Sim, process};

const SECOND: Duration = Duration::from_secs(1);

#[tumult_sim::test(seeds = 2)]
fn sdk_uses_all_operations(sim: &mut Sim) {
    let endpoint = S3::new("s3").declare(sim).endpoint();
    sim.client("client", process::tokio(async move || sdk::use_all_operations(&endpoint, Path::new("/tmp/a")).await));
    sim.run();
}

#[test]
fn published_tests_of_object_store_pass() {
    let mut sim = Sim::new(1);
    let endpoint = S3::new("s3").bucket(BUCKET).declare(&mut sim).endpoint();
    let run_tests = async move || {
        store::run_published_tests(&endpoint).await;
        object_store::integration::put_opts(&store::build(store::builder(&endpoint)), true).await;
    };
    sim.client("client", process::tokio(run_tests));
    sim.run();
}

#[tumult_sim::test(seeds = 3)]
fn executable_repeats_its_refused_requests(sim: &mut Sim) {
    let s3 = S3::new("s3").bucket(BUCKET).declare(sim);
    sim.client("client", process::command(env!("CARGO_BIN_EXE_s3-clients")).envs(s3.env()));
    for (kind, point) in [(S3Fault::SlowDown, "s3.put"), (S3Fault::InternalError, "s3.get")] {
        sim.fault(s3.fault(kind).on(Condition::point(point)).lasting(Duration::from_nanos(1)));
    }
    sim.run();
    assert_eq!(s3.object(BUCKET, "store").unwrap(), "hello");
}

// The example of docs/s3.md.
#[tumult_sim::test(seeds = 10)]
fn upload_survives_throttling_and_a_power_loss(sim: &mut Sim) {
    let s3 = S3::new("s3").bucket("books").declare(sim);
    let endpoint = s3.endpoint();
    sim.client("client", process::tokio(async move || upload(&endpoint).await));
    sim.fault(s3.fault(S3Fault::SlowDown).lasting(Duration::from_millis(500)));
    sim.fault(Fault::power_loss(s3.process()).at(Duration::from_millis(200)).lasting(Duration::from_millis(100)));
    sim.run();
    assert_eq!(s3.object("books", "dune").unwrap(), "spice");
}

async fn upload(endpoint: &str) {
    store::build(store::builder(endpoint)).put(&"dune".into(), "spice".into()).await.unwrap();
}

#[tumult_sim::test(seeds = 3)]
fn cut_body_fails_the_sdk_and_is_resumed_by_object_store(sim: &mut Sim) {
    let s3 = S3::new("s3").bucket(BUCKET).declare(sim);
    s3.put(BUCKET, "a", "0123456789");
    sim.fault(s3.fault(S3Fault::CutBody).on(Condition::point("s3.get")).lasting(Duration::from_nanos(1)));
    sim.fault(s3.fault(S3Fault::CutBody).on(Condition::point("s3.get").nth(2)).lasting(Duration::from_nanos(1)));
    let endpoint = s3.endpoint();
    let read = async move || {
        assert_eq!(sdk::try_read(&sdk::client(&endpoint), "a").await, None);
        let object = store::build(store::builder(&endpoint)).get(&"a".into()).await.unwrap();
        assert_eq!(object.bytes().await.unwrap(), "0123456789");
    };
    sim.client("client", process::tokio(read));
    sim.run();
}

#[tumult_sim::test(seeds = 3)]
fn copy_with_an_error_in_the_body_is_repeated_by_both_clients(sim: &mut Sim) {
    let s3 = S3::new("s3").bucket(BUCKET).declare(sim);
    s3.put(BUCKET, "a", "text");
    for nth in [1, 3] {
        let first_attempt = Condition::point("s3.put").nth(nth);
        sim.fault(s3.fault(S3Fault::ErrorInBody).on(first_attempt).lasting(Duration::from_nanos(1)));
    }
    let endpoint = s3.endpoint();
    let copy = async move || {
        let client = sdk::client(&endpoint);
        client.copy_object().bucket(BUCKET).key("b").copy_source(format!("{BUCKET}/a")).send().await.unwrap();
        store::build(store::builder(&endpoint)).copy(&"a".into(), &"c".into()).await.unwrap();
    };
    sim.client("client", process::tokio(copy));
    sim.run();
    assert_eq!(s3.keys(BUCKET), ["a", "b", "c"]);
}

#[derive(Clone, Copy, Debug)]
enum Library {
    Sdk,
    ObjectStore,
}

fn search(library: Library, checks_owner: bool) -> Found {
    let name = format!("{library:?}-{checks_owner}");
    Search::new(&name).seeds(30).explain(600 * SECOND).out(Path::new(env!("CARGO_TARGET_TMPDIR")).join(name)).run(
        |sim| {
            let s3 = S3::new("s3").bucket(BUCKET).declare(sim);
            let endpoint = s3.endpoint();
            let append = async move || match library {
                Library::Sdk => sdk::append_records(&endpoint, checks_owner).await,
                Library::ObjectStore => store::append_records(&endpoint, checks_owner).await,
            };
            sim.client("client", process::tokio(append));
            // Shrinking also tries runs without the server, in which clients retry until this limit.
            sim.time_limit(100 * SECOND);
            sim.draw_faults(s3.with_faults(Profile::none()).every(SECOND), 4 * SECOND);
            sim.run();
            assert_eq!(s3.keys(BUCKET).len(), 4, "a record was appended twice");
        },
    )
}

fn assert_shrunk_to_one_fault(found: &Found) {
    let (report, plan) = (found.report().expect("a seed fails"), found.plan().unwrap().to_string());
    assert!(report.contains("a record was appended twice"), "{report}");
    let causes = ["s3.lost-answer", "s3.error-after-write", "s3.slow-answer", "s3.slow-request"];
    assert!(plan.lines().count() == 1 && causes.iter().any(|cause| plan.contains(cause)), "{plan}");
}

#[test]
fn write_that_the_sdk_repeats_is_found_and_shrunk() {
    assert_shrunk_to_one_fault(&search(Library::Sdk, false));
}

#[test]
fn write_that_object_store_repeats_is_found_and_shrunk() {
    assert_shrunk_to_one_fault(&search(Library::ObjectStore, false));
}

#[test]
fn program_with_the_sdk_that_checks_the_owner_passes() {
    search(Library::Sdk, true).assert_held();
}

#[test]
fn program_with_object_store_that_checks_the_owner_passes() {
    search(Library::ObjectStore, true).assert_held();
}
