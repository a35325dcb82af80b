//! Tests of the content of a file: reads, and the state after a power loss.

use super::*;
use crate::disk::survivors::DrawnFates;
use tumult_base::{Key, Probability, Seed};

fn half() -> Probability {
    Probability::new(0.5).unwrap()
}

fn read(content: &Content) -> Vec<u8> {
    let mut bytes = vec![0; content.len() as usize];
    content.read_at(0, &mut bytes);
    bytes
}

/// Syncs 4 sectors of ones, overwrites them with twos, and returns the content after a power loss.
fn overwritten(seed: u64) -> Vec<u8> {
    let mut content = Content::default();
    content.write_at(0, 0, &[1; 2048], Time::ZERO);
    content.sync();
    content.write_at(1, 0, &[2; 2048], Time::ZERO);
    content.power_loss(&mut DrawnFates::new(Key::root(Seed(seed)).counter(), half()));
    assert!(content.dirty.is_none());
    read(&content)
}

#[test]
fn power_loss_tears_writes_at_sector_boundaries() {
    let mut seen = [0; 3];
    for seed in 0..200 {
        let bytes = overwritten(seed);
        assert_eq!(bytes.len(), 2048);
        assert!(bytes.chunks(512).all(|s| s == [1; 512] || s == [2; 512]), "a write was torn within a sector");
        let new = bytes.chunks(512).filter(|s| s[0] == 2).count();
        seen[[0, 1, 1, 1, 2][new]] += 1;
    }
    assert!(seen.iter().all(|n| *n > 30), "all lost, torn, all kept: {seen:?}");
}

#[test]
fn synced_data_survives_a_power_loss() {
    for seed in 0..50 {
        let mut content = Content::default();
        content.write_at(0, 100, b"synced", Time::ZERO);
        content.sync();
        content.power_loss(&mut DrawnFates::new(Key::root(Seed(seed)).counter(), Probability::NEVER));
        assert_eq!(&read(&content)[100..], b"synced");
    }
}

#[test]
fn bytes_beyond_a_lost_length_do_not_reappear() {
    for seed in 0..200 {
        let mut content = Content::default();
        content.write_at(0, 0, b"old", Time::ZERO);
        content.sync();
        content.write_at(1, 3, b"new", Time::ZERO);
        content.power_loss(&mut DrawnFates::new(Key::root(Seed(seed)).counter(), half()));
        let len = content.len();
        content.set_len(2, 6, Time::ZERO);
        let bytes = read(&content);
        assert_eq!(&bytes[..3], b"old");
        match len {
            3 => assert_eq!(&bytes[3..], b"\0\0\0", "seed {seed}"),
            6 => assert!(&bytes[3..] == b"new" || &bytes[3..] == b"\0\0\0", "seed {seed}"),
            len => panic!("length {len}"),
        }
    }
}

#[test]
fn unsynced_truncation_is_lost_or_kept() {
    let mut kept = 0;
    for seed in 0..100 {
        let mut content = Content::default();
        content.write_at(0, 0, &[1; 9000], Time::ZERO);
        content.sync();
        content.set_len(1, 10, Time::ZERO);
        assert_eq!(read(&content), [1; 10]);
        content.set_len(2, 9000, Time::ZERO);
        assert_eq!(read(&content)[10..], [0; 8990]);
        content.set_len(3, 10, Time::ZERO);
        content.power_loss(&mut DrawnFates::new(Key::root(Seed(seed)).counter(), half()));
        kept += usize::from(content.len() == 10);
        assert!([10, 9000].contains(&content.len()));
    }
    assert!((20..95).contains(&kept), "{kept}");
}

#[test]
fn lost_truncation_leaves_all_old_bytes() {
    for len in [0, 10, 4096, 8000, 8192] {
        let mut content = Content::default();
        content.write_at(0, 0, &[1; 9000], Time::ZERO);
        content.sync();
        content.set_len(1, len, Time::ZERO);
        content.power_loss(&mut DrawnFates::new(Key::root(Seed(1)).counter(), Probability::NEVER));
        assert!(read(&content) == [1; 9000], "{len}");
    }
}

#[test]
fn modification_time_is_durable_with_the_data() {
    let at = Time::from_nanos;
    let mut content = Content::new(at(1));
    content.write_at(0, 0, b"x", at(2));
    content.sync();
    content.write_at(1, 0, b"y", at(3));
    assert_eq!(content.modified(), at(3));
    content.power_loss(&mut DrawnFates::new(Key::root(Seed(1)).counter(), Probability::NEVER));
    assert_eq!(content.modified(), at(2));
}
