//! Tests of snapshots: their content, and the disk after a restore.

use super::super::tests::{CREATE, READ};
use super::super::{Disk, DiskConfig};
use super::*;
use tumult_base::{Key, Seed};

const NOW: Time = Time::ZERO;

fn furnished(seed: u64) -> Disk {
    let mut disk = Disk::new(&Key::root(Seed(seed)), DiskConfig::default());
    disk.create_dir_all("/d/e", NOW).unwrap();
    for (path, bytes) in [("/d/f", &b"data"[..]), ("/empty", b"")] {
        let fd = disk.open(path, CREATE, NOW).unwrap();
        disk.write_at(fd, 0, bytes, NOW).unwrap();
    }
    disk.hard_link("/d/f", "/d/e/g", NOW).unwrap();
    disk
}

#[test]
fn restored_disk_equals_its_snapshot_and_is_durable() {
    let saved = furnished(1).snapshot();
    assert_eq!(saved.files().collect::<Vec<_>>(), ["/d/e/g", "/d/f", "/empty"]);
    assert_eq!((saved.read("d/f"), saved.read("/d/e/g")), (Some(&b"data"[..]), Some(&b"data"[..])));
    assert_eq!((saved.read("/d"), saved.read("/none"), saved.size()), (None, None, Bytes(4)));
    for seed in 0..20 {
        let mut other = Disk::new(&Key::root(Seed(seed)), DiskConfig::default());
        let old = other.open("/old", CREATE, NOW).unwrap();
        other.restore(&saved, NOW);
        assert_eq!(other.snapshot(), saved);
        assert!(other.write_at(old, 0, b"x", NOW).is_err(), "a restore invalidates open descriptors");
        other.power_loss();
        assert_eq!(other.snapshot(), saved);
        let one = other.open("/d/f", CREATE, NOW).unwrap();
        other.write_at(one, 0, b"DATA", NOW).unwrap();
        let mut bytes = [0; 4];
        let two = other.open("/d/e/g", READ, NOW).unwrap();
        other.read_at(two, 0, &mut bytes).unwrap();
        assert_eq!(&bytes, b"DATA", "hard links are preserved");
    }
}

#[test]
fn snapshot_does_not_change_with_its_disk() {
    let mut disk = furnished(1);
    let saved = disk.snapshot();
    let fd = disk.open("/d/f", CREATE, NOW).unwrap();
    disk.write_at(fd, 0, b"later", NOW).unwrap();
    disk.remove_file("/empty", NOW).unwrap();
    assert_ne!(disk.snapshot(), saved);
    disk.restore(&saved, NOW);
    assert_eq!(disk.snapshot(), saved);
    assert_eq!(disk.metadata("/d/f").unwrap().nlink, 2);
}

#[test]
fn each_restore_draws_new_crash_outcomes() {
    let lost = |restores: u32| {
        let mut disk = furnished(3);
        let saved = disk.snapshot();
        for _ in 0..restores {
            disk.restore(&saved, NOW);
        }
        let fd = disk.open("/d/f", CREATE, NOW).unwrap();
        disk.write_at(fd, 0, &vec![7; 20_000], NOW).unwrap();
        disk.sync_dir("/d").unwrap();
        disk.sync_dir("/").unwrap();
        disk.power_loss();
        disk.snapshot()
    };
    assert_eq!(lost(1), lost(1));
    assert_ne!(lost(1), lost(2));
}

#[test]
fn disks_from_one_stored_snapshot_keep_modes_and_change_independently() {
    let mut disk = furnished(1);
    let fd = disk.open("/long", CREATE, NOW).unwrap();
    disk.write_at(fd, 0, &[7; 10_000], NOW).unwrap();
    disk.set_new_mode(super::super::Of::Path("/d"), 0o700);
    let saved = disk.snapshot();
    let stored: &[u8] = saved.encode().collect::<Vec<_>>().concat().leak();
    let decoded = Snapshot::decode(stored).unwrap();
    assert_eq!((&decoded, Snapshot::decode(&stored[..stored.len() - 1])), (&saved, None));
    assert!(stored.as_ptr_range().contains(&decoded.read("/long").unwrap().as_ptr()), "the bytes are not copied");

    let changed = |snapshot| {
        let mut disk = furnished(2);
        disk.restore(snapshot, NOW);
        assert_eq!((&disk.snapshot(), disk.metadata("/d").unwrap().mode), (&saved, 0o700));
        let fd = disk.open("/long", CREATE, NOW).unwrap();
        disk.write_at(fd, 3_000, &[8; 2_000], NOW).unwrap();
        disk.set_len(fd, 6_000, NOW).unwrap();
        let before = disk.snapshot();
        disk.power_loss();
        (before, disk.snapshot(), disk.room())
    };
    assert_eq!(changed(&decoded), changed(&saved));
    assert_eq!(decoded, saved);
}
