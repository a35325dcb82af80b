//! Tests of the numbered parts: their states are exactly those that random power losses leave.

use std::collections::BTreeSet;

use crate::disk::tests::CREATE;
use crate::disk::{Disk, DiskConfig, DiskModel, Lost, Synced};
use tumult_base::{Bytes, Key, Seed, Time};

const NOW: Time = Time::ZERO;

/// Returns a disk with a durable file `/a` of two sectors, after `work`.
fn disk_after(seed: u64, work: fn(&mut Disk)) -> Disk {
    let mut disk = Disk::new(&Key::root(Seed(seed)), DiskConfig::default());
    write(&mut disk, "/a", 0, &[1; 600]);
    disk.sync_disk().unwrap();
    work(&mut disk);
    disk
}

fn write(disk: &mut Disk, path: &str, offset: u64, bytes: &[u8]) {
    let fd = disk.open(path, CREATE, NOW).unwrap();
    disk.write_at(fd, offset, bytes, NOW).unwrap();
}

fn files_after_power_loss(mut disk: Disk) -> Vec<(String, Vec<u8>)> {
    disk.power_loss();
    files_of(&mut disk)
}

fn files_of(disk: &mut Disk) -> Vec<(String, Vec<u8>)> {
    let snapshot = disk.snapshot();
    snapshot.files().map(|path| (path.to_owned(), snapshot.read(path).unwrap().to_vec())).collect()
}

/// Checks that chosen and random losses give the same states, and returns their number.
fn states_of(work: fn(&mut Disk)) -> usize {
    let states = disk_after(0, work).pending_parts(1000).states;
    let chosen = |lost: Lost| {
        let mut disk = disk_after(0, work);
        disk.choose_losses(&lost);
        files_after_power_loss(disk)
    };
    let chosen: BTreeSet<_> = states.into_iter().map(chosen).collect();
    let drawn: BTreeSet<_> = (0..1000).map(|seed| files_after_power_loss(disk_after(seed, work))).collect();
    assert!(chosen == drawn, "{} chosen and {} drawn states", chosen.len(), drawn.len());
    chosen.len()
}

#[test]
fn chosen_states_of_overwrites_are_the_drawn_ones() {
    assert_eq!(states_of(|_| ()), 1);
    let twice = |disk: &mut Disk| {
        write(disk, "/a", 0, &[2; 600]);
        write(disk, "/a", 0, &[3; 10]);
    };
    assert_eq!(states_of(twice), 3 * 2);
}

#[test]
fn chosen_states_of_lengths_are_the_drawn_ones() {
    assert_eq!(states_of(|disk| write(disk, "/a", 600, &[2; 500])), 1 + 2 + 4);
    states_of(|disk| {
        let fd = disk.open("/a", CREATE, NOW).unwrap();
        disk.set_len(fd, 0, NOW).unwrap();
        disk.write_at(fd, 0, &[2; 100], NOW).unwrap();
        disk.write_at(fd, 100, &[3; 100], NOW).unwrap();
    });
}

#[test]
fn chosen_states_of_a_replacement_are_the_drawn_ones() {
    let replace = |disk: &mut Disk| {
        write(disk, "/b", 0, &[2; 10]);
        disk.rename("/b", "/a", NOW).unwrap();
    };
    assert_eq!(states_of(replace), 1 + 3 + 3);
}

#[test]
fn states_are_listed_only_up_to_the_limit() {
    let mut disk = disk_after(0, |disk| write(disk, "/a", 0, &[2; 600]));
    let extents = [5, 4, 3].map(|limit| disk.pending_parts(limit)).map(|it| (it.states.len(), it.has_all_states));
    assert_eq!(extents, [(4, true), (4, true), (3, false)]);
}

#[test]
fn only_a_declared_limit_writes_data_back() {
    let mut disk = disk_after(0, |disk| write(disk, "/a", 0, &vec![2; 9 << 20]));
    assert_eq!(disk.pending_parts(1).operations.len(), 1);
    disk.configure(DiskConfig::default().write_back(Bytes(600)));
    (0..6).for_each(|n| write(&mut disk, "/a", n * 100, &[3; 100]));
    assert_eq!(disk.pending_parts(1).operations.len(), 1, "the first and the fifth write exceed the limit");
}

#[test]
fn states_are_incomplete_once_history_was_dropped() {
    let mut disk = disk_after(0, |disk| (0..257).for_each(|_| write(disk, "/a", 0, &vec![2; 1 << 20])));
    let pending = disk.pending_parts(16);
    assert!(pending.operations.is_empty() && !pending.has_all_states);
}

#[test]
fn lost_parts_are_split_by_operation() {
    let pending = disk_after(0, |disk| write(disk, "/b", 0, &[2; 600])).pending_parts(1);
    assert_eq!(pending.by_operation(&vec![1..=1, 4..=5]), [vec![1, 4], vec![5]]);
}

proptest::proptest! {
    #[test]
    fn losing_no_part_keeps_everything_after_syncs_of_single_pages(
        steps in proptest::collection::vec((0..5, 0..3_u64, 1..5000_usize), 1..8),
        model in proptest::sample::select(vec![DiskModel::Ext4, DiskModel::Posix]),
    ) {
        assert_keeps_everything(model, &steps);
    }
}

#[test]
fn synced_page_does_not_hide_the_flush_of_the_others() {
    assert_keeps_everything(DiskModel::Ext4, &[(2, 1, 4), (0, 0, 4096), (0, 1, 4), (3, 0, 1), (4, 0, 1)]);
}

#[test]
fn synced_truncation_also_clears_the_other_pages() {
    assert_keeps_everything(DiskModel::Posix, &[(0, 2, 1), (2, 0, 1), (3, 0, 1), (2, 2, 1)]);
}

/// Performs steps, each with its kind, a page and a length, and then cuts the power without a loss.
fn assert_keeps_everything(model: DiskModel, steps: &[(i32, u64, usize)]) {
    let mut disk = disk_after(0, |_| ());
    disk.configure(DiskConfig::default().model(model));
    let fd = disk.open("/b", CREATE, NOW).unwrap();
    for (byte, &(kind, page, len)) in (2..).zip(steps) {
        let (start, end) = (page * 4096, page * 4096 + len as u64);
        match kind {
            0 | 1 => _ = disk.write_at(fd, start, &vec![byte; len], NOW).unwrap(),
            2 => disk.set_len(fd, end, NOW).unwrap(),
            3 => disk.sync_range(fd, start..end, Synced::Data).unwrap(),
            _ => _ = disk.rename("/b", "/a", NOW),
        }
    }
    let before = files_of(&mut disk);
    disk.choose_losses(&[]);
    assert_eq!(files_after_power_loss(disk), before);
}
