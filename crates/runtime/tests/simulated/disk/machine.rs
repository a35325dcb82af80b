//! More of the disk API: links and trees, descriptor limits, throughput limits, and snapshots.

use super::*;
use tumult_base::{Latent, Zone};
use tumult_sim::fault::Fault;

/// Runs a process function that contains assertions.
fn check(body: impl tumult_sim::process::ProcessFunction<io::Result<()>>) {
    let report = run(1, body, |_| vec![]);
    report.output::<io::Result<()>>(ProcessId(0)).unwrap().as_ref().unwrap();
}

#[test]
fn links_copies_and_trees_work_as_in_std() {
    check(|| async {
        disk::create_dir_all("/a/b/c").await?;
        disk::write("/a/f", b"data").await?;
        disk::hard_link("/a/f", "/a/b/g").await?;
        let (f, g) = (disk::metadata("/a/f").await?, disk::metadata("/a/b/g").await?);
        assert_eq!((f, f.nlink(), f.ino() == g.ino()), (g, 2, true));
        assert_eq!(disk::copy("/a/f", "/a/b/h").await?, 4);
        let h = disk::metadata("/a/b/h").await?;
        assert!(h.nlink() == 1 && h.ino() != f.ino() && h.created() > f.created() && h.modified() >= h.created());
        assert_eq!(disk::canonicalize("a/./b/../b//h").await?, std::path::Path::new("/a/b/h"));
        let kind = |result: io::Result<()>| result.unwrap_err().kind();
        assert_eq!(kind(disk::hard_link("/a", "/x").await), io::ErrorKind::PermissionDenied);
        assert_eq!(kind(disk::hard_link("/a/f", "/a/b/g").await), io::ErrorKind::AlreadyExists);
        assert_eq!(kind(disk::hard_link("/none", "/x").await), io::ErrorKind::NotFound);
        assert_eq!(kind(disk::canonicalize("/a/none").await.map(drop)), io::ErrorKind::NotFound);
        disk::remove_dir_all("/a/b").await?;
        assert_eq!(kind(disk::remove_dir_all("/a/b").await), io::ErrorKind::NotFound);
        assert_eq!(disk::read_dir("/a").await?.len(), 1);
        assert_eq!((disk::metadata("/a/f").await?.nlink(), disk::read("/a/f").await?), (1, b"data".to_vec()));
        Ok(())
    });
}

#[test]
fn open_options_behave_as_in_std() {
    check(|| async {
        let kind = |result: io::Result<File>| result.unwrap_err().kind();
        let options = OpenOptions::new;
        assert_eq!(kind(options().create(true).open("/f").await), io::ErrorKind::InvalidInput);
        assert_eq!(kind(options().append(true).truncate(true).open("/f").await), io::ErrorKind::InvalidInput);
        assert_eq!(kind(options().write(true).open("/f").await), io::ErrorKind::NotFound);
        options().write(true).create_new(true).open("/f").await?.write_all(b"12345").await?;
        assert_eq!(kind(options().write(true).create_new(true).open("/f").await), io::ErrorKind::AlreadyExists);
        options().append(true).open("/f").await?.write_at(b"67", 0).await?;
        assert_eq!(disk::read("/f").await?, b"1234567", "appended in spite of the offset");
        let mut reader = options().read(true).open("/f").await?;
        assert_eq!(reader.write(b"x").await.unwrap_err().raw_os_error(), Some(9));
        disk::write("/new", b"other").await?;
        disk::rename("/new", "/f").await?;
        let mut old = vec![];
        reader.read_to_end(&mut old).await?;
        assert_eq!((old, reader.metadata().await?.nlink()), (b"1234567".to_vec(), 0));
        options().write(true).truncate(true).open("/f").await?;
        assert!(disk::read("/f").await?.is_empty());
        assert_eq!(kind(options().write(true).open("/").await), io::ErrorKind::IsADirectory);
        Ok(())
    });
}

/// The number of files that could be opened, and the error code of the next one.
type Opened = (usize, Option<i32>);

/// Opens files until one fails.
async fn open_all() -> Opened {
    let mut open = vec![];
    loop {
        match File::options().write(true).create(true).open(format!("/{}", open.len())).await {
            Ok(file) => open.push(file),
            Err(e) => return (open.len(), e.raw_os_error()),
        }
    }
}

#[test]
fn process_at_its_descriptor_limit_cannot_open_files() {
    let mut sim = Sim::new(1);
    let store = sim.client("store", || async {
        let first = open_all().await;
        let second = open_all().await;
        let kept = File::create("/kept").await.unwrap();
        (first, second, open_all().await, kept.metadata().await.is_ok(), disk::metadata("/7").await.is_ok())
    });
    sim.descriptor_limit(store, 3);
    let emfile = Some(24);
    let expected: (Opened, Opened, Opened, bool, bool) = ((3, emfile), (3, emfile), (2, emfile), true, false);
    assert_eq!(sim.run().output(store), Some(&expected), "closed files free their descriptors, open ones work");
}

#[test]
fn files_of_a_killed_process_are_closed() {
    let body = || async {
        let open = open_all().await;
        if tumult_sim::process::incarnation().0 < 2 {
            sleep(Duration::from_secs(3600)).await;
        }
        open
    };
    let kill = |p| {
        let mut effects = vec![(0, Effect::Descriptors(p, 50))];
        effects.extend([(100, Effect::Kill(p)), (101, Effect::Restart(p))]);
        effects.extend([(200, Effect::PowerLoss(p)), (201, Effect::Restart(p))]);
        effects
    };
    assert_eq!(
        run(1, body, kill).output::<Opened>(ProcessId(0)),
        Some(&(50, Some(24))),
        "the limit is kept, the files are closed"
    );
}

#[test]
fn descriptor_limit_fault_applies_to_one_process_until_it_ends() {
    let mut sim = Sim::new(1);
    let store = sim.client("store", || async {
        let mut seen = vec![];
        for _ in 0..3 {
            seen.push(open_all_once().await);
            sleep(ms(1000)).await;
        }
        seen
    });
    let other = sim.client("other", || async {
        sleep(ms(1000)).await;
        File::create("/f").await.is_ok()
    });
    sim.fault(Fault::descriptor_limit(store, 0).lasting(ms(1000)).at(ms(500)));
    let report = sim.run();
    assert_eq!(report.output(store), Some(&vec![true, false, true]));
    assert_eq!(report.output(other), Some(&true), "the fault affects one process only");
}

async fn open_all_once() -> bool {
    File::create("/f").await.is_ok()
}

#[test]
fn read_only_disk_rejects_changes_and_allows_reads() {
    let mut sim = Sim::new(1);
    let store = sim.client("store", || async {
        let mut file = File::create("/f").await?;
        file.write_all(b"data").await?;
        sleep(ms(1000)).await;
        let kinds = [file.write_all(b"more").await, file.sync_all().await, disk::remove_file("/f").await];
        assert!(kinds.iter().all(|r| r.as_ref().unwrap_err().kind() == io::ErrorKind::ReadOnlyFilesystem), "{kinds:?}");
        assert_eq!(disk::read("/f").await?, b"data");
        sleep(ms(1000)).await;
        file.sync_all().await
    });
    sim.fault(Fault::disk_read_only(store).lasting(ms(1000)).at(ms(500)));
    assert!(sim.run().output::<io::Result<()>>(store).unwrap().is_ok());
}

#[test]
fn operations_beyond_the_throughput_limit_are_delayed() {
    let took = |config: DiskConfig| {
        let mut sim = Sim::new(1);
        let store = sim.client("store", || async {
            let file = File::create("/f").await.unwrap();
            let writes = (0..10).map(|n| {
                let data = [n; 1000];
                tumult_sim::task::spawn(async move { disk::write(format!("/{n}"), data).await })
            });
            for write in writes.collect::<Vec<_>>() {
                write.await.unwrap().unwrap();
            }
            file.metadata().await.unwrap();
        });
        sim.disk(store, config);
        sim.run().ended_at().since_start()
    };
    assert!(took(DiskConfig::default()) < ms(1));
    let iops = took(DiskConfig::default().iops(100));
    assert!((ms(100)..ms(101)).contains(&iops), "{iops:?}");
    let bandwidth = took(DiskConfig::default().bandwidth(Bytes(10_000)));
    assert!((ms(1000)..ms(1001)).contains(&bandwidth), "{bandwidth:?}");
}

#[test]
fn snapshot_can_be_restored_to_the_same_or_another_disk() {
    let mut sim = Sim::new(1);
    let store = sim.client("store", || async {
        disk::create_dir("/d").await?;
        disk::write("/d/f", b"good").await?;
        let backup = disk::snapshot().await?;
        let open = File::options().write(true).open("/d/f").await?;
        open.write_at(b"bad!", 0).await?;
        disk::restore(&backup).await?;
        assert_eq!(open.write_at(b"late", 0).await.unwrap_err().raw_os_error(), Some(9));
        assert_eq!(disk::read("/d/f").await?, b"good");
        io::Result::Ok(())
    });
    assert!(sim.run().output::<io::Result<()>>(store).unwrap().is_ok());
    let backup = sim.snapshot_disk(store);
    assert_eq!(backup.files().collect::<Vec<_>>(), ["/d/f"]);
    let mut sim = Sim::new(2);
    let other = sim.client("other", || async { disk::read("/d/f").await });
    sim.restore_disk(other, &backup);
    assert_eq!(sim.run().output::<io::Result<Vec<u8>>>(other).unwrap().as_ref().unwrap(), b"good");
}

#[test]
fn corrupted_sectors_are_reported_to_the_test() {
    let mut sim = Sim::new(1);
    let store = sim.client("store", || async {
        disk::write("/sound", [1; 600]).await?;
        disk::write("/rotten", [1; 600]).await?;
        disk::read("/sound").await?;
        disk::read("/rotten").await
    });
    let zone = Zone { under: Some("/rotten".into()), part: None };
    sim.fault(Fault::disk_bit_rot(store, 1.0).within(zone));
    let report = sim.run();
    let read = report.output::<io::Result<Vec<u8>>>(store).unwrap().as_ref().unwrap();
    assert_eq!(read.iter().map(|byte| (byte ^ 1).count_ones()).sum::<u32>(), 1);
    let damage = sim.disk_damage(store);
    assert_eq!(damage.len(), 1);
    let sector = damage[0].offset as usize;
    assert!(damage[0].path == "/rotten" && read[sector..].iter().take(512).any(|byte| *byte != 1), "{damage:?}");
}

#[test]
fn zone_on_a_fault_without_zones_panics() {
    let message = |make: fn() -> Fault| *std::panic::catch_unwind(make).unwrap_err().downcast::<String>().unwrap();
    let refused = message(|| Fault::disk_stall(ProcessId(0)).within(Zone::WHOLE));
    assert!(
        refused.contains("failed to set the zone of `disk-stall`: only faults that corrupt a disk have one"),
        "{refused}"
    );
    assert!(Latent::ALL.iter().all(|latent| !latent.to_string().is_empty()));
}
