//! Tests of the disk content after a failed sync, for three kinds of kernels.

use super::super::{Disk, DiskConfig, Fd};
use super::CREATE;
use tumult_base::{DiskChange, Key, Probability, Seed, Time};

const NOW: Time = Time::ZERO;
const OLD: [u8; 6000] = [1; 6000];
const NEW: [u8; 9000] = [2; 9000];

const fn drops() -> DiskChange {
    DiskChange::SyncDrops(Probability::ALWAYS)
}

const fn reverts() -> DiskChange {
    DiskChange::SyncReverts(Probability::ALWAYS)
}

/// Returns a disk with a file whose old content is durable, and whose new content failed to sync.
fn failed(seed: u64, change: DiskChange) -> (Disk, Fd) {
    let mut disk = Disk::new(&Key::root(Seed(seed)), DiskConfig::default());
    let fd = disk.open("/f", CREATE, NOW).unwrap();
    disk.write_at(fd, 0, &OLD, NOW).unwrap();
    disk.sync_all(fd).unwrap();
    disk.sync_dir("/").unwrap();
    disk.write_at(fd, 0, &NEW, NOW).unwrap();
    let undo = disk.apply(change);
    assert_eq!(disk.sync_all(fd).unwrap_err().errno(), 5);
    assert_eq!(disk.hit_count(&undo), 1);
    disk.apply(undo);
    (disk, fd)
}

fn all(disk: &mut Disk, fd: Fd) -> Vec<u8> {
    let mut bytes = vec![0; disk.len(fd).unwrap() as usize];
    disk.read_at(fd, 0, &mut bytes).unwrap();
    bytes
}

fn after_power_loss(mut disk: Disk) -> Vec<u8> {
    disk.power_loss();
    let fd = disk.open("/f", CREATE, NOW).unwrap();
    all(&mut disk, fd)
}

#[test]
fn data_stays_pending_after_a_sync_error_and_can_be_synced_later() {
    let (mut disk, fd) = failed(1, DiskChange::SyncErrors(Probability::ALWAYS));
    assert_eq!(all(&mut disk, fd), NEW);
    disk.sync_all(fd).unwrap();
    assert_eq!(after_power_loss(disk), NEW);
}

#[test]
fn dropped_data_is_readable_until_a_power_loss_despite_later_syncs() {
    for seed in 0..20 {
        let (mut disk, fd) = failed(seed, drops());
        assert_eq!(all(&mut disk, fd), NEW, "the page cache still has the new content");
        disk.sync_all(fd).unwrap();
        disk.kill();
        let fd = disk.open("/f", CREATE, NOW).unwrap();
        disk.sync_all(fd).unwrap();
        assert_eq!(all(&mut disk, fd), NEW, "the next incarnation reads it too");
        assert_eq!(after_power_loss(disk), OLD);
    }
}

#[test]
fn dropped_pages_become_durable_when_rewritten_and_synced() {
    let (mut disk, fd) = failed(1, drops());
    disk.write_at(fd, 5000, &[3; 10], NOW).unwrap();
    disk.sync_all(fd).unwrap();
    let left = after_power_loss(disk);
    assert_eq!(left.len(), NEW.len(), "the length is written with the page");
    assert_eq!(left[..4096], OLD[..4096], "the first page was never written");
    assert_eq!(left[4096..5000], NEW[4096..5000], "the second page was written completely");
    assert_eq!(left[5000..5010], [3; 10]);
    assert_eq!(left[8192..], [0; 9000 - 8192], "the third page was never written, so it is a hole");
}

#[test]
fn rewritten_dropped_sectors_are_old_or_new_after_a_power_loss() {
    for seed in 0..40 {
        let (mut disk, fd) = failed(seed, drops());
        disk.write_at(fd, 0, &[3; 512], NOW).unwrap();
        disk.write_at(fd, 9000, &[4; 512], NOW).unwrap();
        let left = after_power_loss(disk);
        assert!(left[..512] == OLD[..512] || left[..512] == [3; 512]);
        assert_eq!(left[512..4096], OLD[512..4096]);
    }
}

#[test]
fn reverted_data_is_gone_immediately() {
    let (mut disk, fd) = failed(1, reverts());
    assert_eq!(all(&mut disk, fd), OLD);
    disk.sync_all(fd).unwrap();
    disk.write_at(fd, 0, &[3; 10], NOW).unwrap();
    disk.sync_all(fd).unwrap();
    let left = after_power_loss(disk);
    assert_eq!((&left[..10], &left[10..]), (&[3; 10][..], &OLD[10..]));
}

#[test]
fn truncation_after_dropped_data_is_durable() {
    for len in [0, 100, 4096, 5000, 8192] {
        let (mut disk, fd) = failed(1, drops());
        disk.set_len(fd, len, NOW).unwrap();
        disk.sync_all(fd).unwrap();
        disk.set_len(fd, 9000, NOW).unwrap();
        disk.sync_all(fd).unwrap();
        let left = after_power_loss(disk);
        assert_eq!(left.len(), 9000);
        assert!(left[len as usize..].iter().all(|b| *b == 0), "{len}");
    }
}

#[test]
fn failed_sync_affects_neither_synced_data_nor_other_files() {
    for change in [drops(), reverts()] {
        for seed in 0..20 {
            let (mut disk, fd) = failed(seed, change.clone());
            let other = disk.open("/g", CREATE, NOW).unwrap();
            disk.write_at(other, 0, b"other", NOW).unwrap();
            disk.sync_all(other).unwrap();
            disk.sync_dir("/").unwrap();
            disk.apply(change.clone());
            disk.sync_all(fd).unwrap();
            disk.sync_dir("/").unwrap();
            disk.power_loss();
            let fd = disk.open("/f", CREATE, NOW).unwrap();
            assert_eq!(all(&mut disk, fd), OLD);
            let other = disk.open("/g", CREATE, NOW).unwrap();
            assert_eq!(all(&mut disk, other), b"other");
        }
    }
}
