//! Tests whose results depend on their seeds, or that take much virtual time.

use std::hash::{BuildHasher as _, RandomState};
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;
use std::{env, fs, process, thread};

unsafe extern "C" {
    fn remap_file_pages(at: usize, len: usize, mode: i32, page: usize, flags: i32) -> i32;
}

/// The variable `SEED_` with a random number of the run chooses the outcome. With `ASK`, the failure shows this number.
#[test]
fn chosen() {
    let variable = format!("SEED_{}", RandomState::new().hash_one(0));
    assert!(env::var("ASK").is_err(), "{variable} ");
    match &*env::var(variable).unwrap_or_default() {
        "Panic" => panic!("wrong"),
        "Exit86" => process::exit(86),
        "Deadlock" => loop {
            thread::park();
        },
        "Loop" => loop {
            static ROUNDS: AtomicU64 = AtomicU64::new(0);
            ROUNDS.fetch_add(1, Ordering::Relaxed);
        },
        // SAFETY: the range is empty, so no memory changes.
        "Gap" => _ = unsafe { remap_file_pages(0, 0, 0, 0, 0) },
        "Crash" => {
            println!("\nTUMULT_TEST_CRASH");
            process::exit(0);
        }
        _ => {}
    }
}

#[test]
fn fine() {}

#[test]
fn patient_for_a_month() {
    (0..720).for_each(|_| thread::sleep(Duration::from_secs(3_600)));
}

#[test]
fn patient_beside_a_ticker() {
    thread::spawn(wakes_without_end);
    thread::sleep(Duration::from_secs(600));
    thread::park_timeout(Duration::from_secs(51_000));
}

#[test]
fn wakes_without_end() {
    loop {
        thread::sleep(Duration::from_secs(1));
    }
}

/// Uses the real paths in all common ways, and then fails.
#[test]
fn uses_real_paths() {
    let work = |name: &str| {
        let manifest = fs::canonicalize(concat!(env!("CARGO_MANIFEST_DIR"), "/Cargo.toml")).unwrap();
        fs::read(&manifest).unwrap();
        fs::File::open(env::current_dir().unwrap()).unwrap().sync_all().unwrap();
        for folder in ["/tmp", ".", env!("CARGO_TARGET_TMPDIR")] {
            fs::write(format!("{folder}/{name}"), manifest.to_str().unwrap()).unwrap();
        }
        println!("read {}", manifest.display());
        process::Command::new(env::current_exe().unwrap()).arg("--list").output().unwrap();
    };
    thread::scope(|scope| ["a", "b"].map(|name| drop(scope.spawn(move || work(name)))));
    eprintln!("{:#}", std::backtrace::Backtrace::force_capture());
    assert!(fs::exists("repaired").unwrap());
}

/// The paths of the previous test are in the same executable, and move the code of this one.
#[test]
fn loses_an_update() {
    let counter = AtomicU64::new(0);
    let count = || (0..4).for_each(|_| counter.store(counter.load(Ordering::SeqCst) + 1, Ordering::SeqCst));
    thread::scope(|scope| drop([scope.spawn(count), scope.spawn(count)]));
    assert_eq!(counter.into_inner(), 8);
}
