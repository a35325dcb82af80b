//! Checks both models against the table in `models.txt`, and the verdicts of reports against the states of `ext4`.

use std::collections::{BTreeMap, BTreeSet};

use tumult_base::{Key, Seed, Time};

use super::super::ext4::Models;
use super::super::{Disk, DiskConfig, DiskModel, Lost, Synced};
use super::{CREATE, READ};

const NOW: Time = Time::ZERO;

/// The content of each file.
pub(super) type State = BTreeMap<String, Vec<u8>>;

fn rows() -> impl Iterator<Item = [&'static str; 6]> {
    let lines = include_str!("models.txt").lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    lines.map(|line| line.split('|').map(str::trim).collect::<Vec<_>>().try_into().expect(line))
}

fn bytes(text: &str) -> Vec<u8> {
    let runs = text.split_terminator('+').map(|run| run.split_at(run.len() - 1));
    runs.map(|(count, letter)| letter.replace('_', "\0").repeat(count.parse().unwrap())).collect::<String>().into()
}

fn perform(disk: &mut Disk, steps: &str) {
    for step in steps.split_terminator(',') {
        match step.split_whitespace().collect::<Vec<_>>()[..] {
            ["write", path, offset, data] => disk
                .open(path, CREATE, NOW)
                .and_then(|fd| disk.write_at(fd, offset.parse().unwrap(), &bytes(data), NOW).map(drop)),
            ["cut", path, len] => {
                disk.open(path, CREATE, NOW).and_then(|fd| disk.set_len(fd, len.parse().unwrap(), NOW))
            }
            ["sync", path] => disk.open(path, READ, NOW).and_then(|fd| disk.sync_all(fd)),
            ["datasync", path] => disk.open(path, READ, NOW).and_then(|fd| disk.sync_data(fd)),
            ["write-through", path, offset, data] => disk.open(path, CREATE, NOW).and_then(|fd| {
                let offset = offset.parse().unwrap();
                let len = disk.write_at(fd, offset, &bytes(data), NOW)?;
                disk.sync_range(fd, offset..offset + len as u64, Synced::Data)
            }),
            ["allocate", path, len] => disk.open(path, CREATE, NOW).and_then(|fd| {
                disk.set_len(fd, len.parse().unwrap(), NOW).and(disk.preallocate(fd, len.parse().unwrap()))
            }),
            ["exchange", one, other] => disk.exchange(one, other, NOW),
            ["close", path] => disk.open(path, READ, NOW).and_then(|fd| disk.close(fd)),
            ["mkdir", path] => disk.create_dir(path, NOW),
            ["remove", path] => disk.remove_file(path, NOW),
            ["rename", from, to] => disk.rename(from, to, NOW),
            ["link", from, to] => disk.hard_link(from, to, NOW),
            _ => panic!("unknown step `{step}`"),
        }
        .expect(step);
    }
}

pub(super) fn prepared(model: DiskModel, seed: u64, durable: &str, steps: &str) -> Disk {
    let mut disk = Disk::new(&Key::root(Seed(seed)), DiskConfig::default().model(model));
    perform(&mut disk, durable);
    disk.sync_disk().unwrap();
    perform(&mut disk, steps);
    disk
}

fn crash(mut disk: Disk) -> (State, Models) {
    let before = disk.unsynced();
    disk.power_loss();
    let models = disk.models(&before);
    (files(&mut disk), models)
}

pub(super) fn files(disk: &mut Disk) -> State {
    let memory = disk.device().below();
    let files = memory.entries().into_iter().filter_map(|(path, id)| {
        let content = memory.content(id).ok()?;
        let mut bytes = vec![0; content.len() as usize];
        content.read_at(0, &mut bytes);
        Some((path[1..].to_owned(), bytes))
    });
    files.collect()
}

/// Returns all states that a search of crash points can choose.
fn all_states(model: DiskModel, durable: &str, steps: &str) -> Vec<(State, Models)> {
    let pending = prepared(model, 0, durable, steps).pending_parts(1 << 16);
    assert!(pending.has_all_states);
    let state = |lost: &Lost| {
        let mut disk = prepared(model, 0, durable, steps);
        disk.choose_losses(lost);
        crash(disk)
    };
    pending.states.iter().map(state).collect()
}

fn has(state: &State, pattern: &str) -> bool {
    pattern.split(' ').all(|file| match file.split_once('=') {
        Some((path, content)) => state.get(path) == Some(&bytes(content)),
        None => !state.contains_key(&file[1..]),
    })
}

#[test]
fn chosen_losses_and_their_verdicts_agree_with_the_table() {
    for [name, durable, steps, pattern, on_ext4, on_posix] in rows() {
        let ext4: BTreeSet<_> = all_states(DiskModel::Ext4, durable, steps).into_iter().map(|it| it.0).collect();
        let posix = all_states(DiskModel::Posix, durable, steps);
        assert_eq!(ext4.iter().any(|state| has(state, pattern)), on_ext4 != "never", "ext4: {name}");
        assert_eq!(posix.iter().any(|(state, _)| has(state, pattern)), on_posix != "never", "posix: {name}");
        assert!(ext4.iter().all(|state| posix.iter().any(|it| it.0 == *state)), "{name}");
        for (state, models) in posix {
            assert_eq!(
                models,
                if ext4.contains(&state) { Models::Both } else { Models::OnlyPosix },
                "{name}: {state:?}"
            );
        }
    }
}

#[test]
fn drawn_losses_of_ext4_agree_with_the_table() {
    for [name, durable, steps, pattern, on_ext4, _] in rows() {
        let (seeds, occurs) = if on_ext4 == "never" { (300, false) } else { (5000, true) };
        let shows = |seed| has(&crash(prepared(DiskModel::Ext4, seed, durable, steps)).0, pattern);
        assert_eq!((0..seeds).any(shows), occurs, "{name}");
    }
}

#[test]
fn second_commit_completes_a_flush() {
    let states = all_states(DiskModel::Ext4, "write f 0 1a", "write t 0 2b, rename t f, sync ., mkdir d, sync .");
    assert!(states.iter().all(|(state, _)| has(state, "f=2b")));
}

#[test]
fn models_are_parsed_by_their_names() {
    for model in [DiskModel::Ext4, DiskModel::Posix] {
        assert_eq!(model.to_string().parse::<DiskModel>().unwrap(), model);
    }
    assert!("xfs".parse::<DiskModel>().unwrap_err().to_string().contains("`xfs`: expected `ext4` or `posix`"));
}
