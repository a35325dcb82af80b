//! The disk API, used by a process across kills, power losses and faults.

mod machine;

use std::io;
use std::time::Duration;

use tumult_base::{Bytes, DiskChange, Effect, Probability, ProcessId, Time};
use tumult_kernel::trace::TraceHash;
use tumult_runtime::runtime::with;
use tumult_sim::Report;
use tumult_sim::Sim;
use tumult_sim::disk;
use tumult_sim::disk::{DiskConfig, File, OpenOptions};
use tumult_sim::time::{now, sleep};

fn ms(ms: u64) -> Duration {
    Duration::from_millis(ms)
}

/// Runs the process `store` alone and applies the effects to it at their times, in milliseconds.
fn run<T: std::fmt::Debug + 'static>(
    seed: u64,
    store: impl tumult_sim::process::ProcessFunction<T>,
    effects: fn(ProcessId) -> Vec<(u64, Effect)>,
) -> Report {
    let mut sim = Sim::new(seed);
    let store = sim.client("store", store);
    sim.process("operator", move || async move {
        for (at, effect) in effects(store) {
            sleep((Time::ZERO + ms(at)).saturating_since(now())).await;
            with(|w| w.apply(&effect));
        }
    });
    sim.run()
}

/// Appends numbered records and syncs every second one, until it is killed. The next incarnation returns the file's
/// content.
async fn log() -> Vec<u8> {
    if disk::try_exists("log").await.unwrap() {
        return disk::read("log").await.unwrap();
    }
    let mut log = File::options().append(true).create(true).open("log").await.unwrap();
    disk::sync_dir("/").await.unwrap();
    for n in 1.. {
        log.write_all(&[n; 512]).await.unwrap();
        if n % 2 == 0 {
            log.sync_data().await.unwrap();
            sleep(ms(10)).await;
        }
        if n == 9 {
            break;
        }
    }
    sleep(Duration::from_secs(3600)).await;
    unreachable!("the process is killed before")
}

fn last(report: &Report) -> Vec<u8> {
    report.output::<Vec<u8>>(ProcessId(0)).unwrap().chunks(512).map(|record| record[0]).collect()
}

#[test]
fn kill_keeps_all_data_and_power_loss_keeps_synced_data() {
    let kill = |p| vec![(1000, Effect::Kill(p)), (1001, Effect::Restart(p))];
    let power = |p| vec![(1000, Effect::PowerLoss(p)), (1001, Effect::Restart(p))];
    // A power loss also affects a machine whose process was killed before.
    let both = |p| vec![(1000, Effect::Kill(p)), (1001, Effect::PowerLoss(p)), (1002, Effect::Restart(p))];
    assert_eq!(last(&run(1, log, kill)), [1, 2, 3, 4, 5, 6, 7, 8, 9]);
    for effects in [power, both] {
        let found: Vec<_> = (0..40).map(|seed| last(&run(seed, log, effects))).collect();
        assert!(found.iter().all(|f| f[..8] == [1, 2, 3, 4, 5, 6, 7, 8]), "{found:?}");
        assert!(found.iter().any(|f| f.len() == 8) && found.iter().any(|f| f.len() == 9), "record 9 is lost or kept");
    }
}

#[test]
fn trace_hash_depends_on_the_seed_and_on_the_data_read() {
    let power = |p| vec![(1000, Effect::PowerLoss(p)), (1001, Effect::Restart(p))];
    let hash = |seed: u64| -> TraceHash { run(seed, log, power).trace() };
    assert_eq!(hash(1), hash(1));
    let hashes: std::collections::BTreeSet<_> = (0..10).map(|seed| format!("{:?}", hash(seed))).collect();
    assert_eq!(hashes.len(), 10);
}

#[test]
fn operations_take_time_and_wait_for_the_end_of_a_stall() {
    let body = || async {
        let start = now();
        let mut file = File::create("f").await?;
        file.write_all(b"x").await?;
        file.sync_all().await?;
        let plain = now() - start;
        sleep(ms(100)).await;
        file.sync_all().await?;
        io::Result::Ok((plain, now()))
    };
    let stall = |p| {
        let change = |on| Effect::Disk(p, DiskChange::Stall(on));
        vec![(50, change(true)), (500, change(false))]
    };
    let report = run(1, body, stall);
    let (plain, end) = report.output::<io::Result<(Duration, Time)>>(ProcessId(0)).unwrap().as_ref().unwrap();
    assert!(*plain > ms(1) && *plain < ms(2), "{plain:?}");
    assert_eq!(*end, Time::ZERO + ms(500));
}

#[test]
fn operation_interrupted_by_a_kill_has_no_effect() {
    let body = || async {
        if tumult_sim::process::incarnation().0 == 0 {
            let file = File::create("f").await.unwrap();
            with(|w| w.apply(&Effect::Disk(ProcessId(0), DiskChange::Slow(ms(100)))));
            file.write_at(b"late", 0).await.unwrap();
        }
        with(|w| w.apply(&Effect::Disk(ProcessId(0), DiskChange::Slow(ms(0)))));
        disk::metadata("f").await.unwrap().len()
    };
    let kill = |p| vec![(50, Effect::Kill(p)), (51, Effect::Restart(p))];
    assert_eq!(run(1, body, kill).output::<u64>(ProcessId(0)), Some(&0));
    let later = |p| vec![(150, Effect::Kill(p)), (151, Effect::Restart(p))];
    let done = run(1, body, later);
    assert_eq!(done.output::<u64>(ProcessId(0)), Some(&4));
}

#[test]
fn files_and_names_work_as_in_std() {
    let body = || async {
        disk::create_dir_all("/a/b").await?;
        disk::write("/a/b/f", b"hello world").await?;
        let mut file = OpenOptions::new().read(true).write(true).open("/a/b/f").await?;
        let mut word = [0; 5];
        file.read(&mut word).await?;
        assert_eq!(&word, b"hello");
        file.write_all(b", all ").await?;
        file.seek(io::SeekFrom::End(-4)).await?;
        let mut rest = vec![];
        file.read_to_end(&mut rest).await?;
        assert_eq!(rest, b"all ");
        file.read_exact_at(&mut word, 0).await?;
        let short = file.read_exact_at(&mut word, 9).await.unwrap_err();
        assert_eq!(short.kind(), io::ErrorKind::UnexpectedEof);
        file.set_len(5).await?;
        disk::rename("/a/b/f", "/a/g").await?;
        assert_eq!(disk::read_to_string("/a/g").await?, "hello");
        let names: Vec<_> = disk::read_dir("/a").await?.iter().map(|e| e.file_name().to_owned()).collect();
        assert_eq!(names, ["b", "g"]);
        disk::remove_dir("/a/b").await?;
        disk::remove_file("/a/g").await?;
        assert!(!disk::try_exists("/a/g").await?);
        File::open("/a").await?.sync_all().await?;
        let missing = File::open("/a/none").await.unwrap_err();
        assert_eq!(missing.kind(), io::ErrorKind::NotFound);
        assert!(missing.to_string().contains("/a/none"), "{missing}");
        io::Result::Ok(())
    };
    assert!(run(1, body, |_| vec![]).output::<io::Result<()>>(ProcessId(0)).unwrap().is_ok());
}

#[test]
fn faults_return_the_error_codes_of_real_disks() {
    let mut sim = Sim::new(1);
    let store = sim.client("store", || async {
        let mut file = File::create("f").await.unwrap();
        let full = file.write_all(&[1; 2000]).await.unwrap_err();
        assert_eq!(full.kind(), io::ErrorKind::StorageFull);
        assert_eq!(file.metadata().await.unwrap().len(), 1000);
        let always = DiskChange::SyncErrors(Probability::ALWAYS);
        with(|w| w.apply(&Effect::Disk(ProcessId(0), always)));
        assert_eq!(file.sync_all().await.unwrap_err().raw_os_error(), Some(5));
    });
    sim.disk(store, DiskConfig::default().capacity(Bytes(1000)));
    sim.run();
}

#[test]
fn each_process_has_a_disk_of_its_own() {
    let mut sim = Sim::new(1);
    sim.client("a", || async { disk::write("f", b"a").await });
    let b = sim.client("b", || async {
        sleep(ms(10)).await;
        disk::try_exists("f").await.unwrap()
    });
    assert_eq!(sim.run().output::<bool>(b), Some(&false));
}
