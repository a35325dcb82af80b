//! Compares the states that a search tries with those of the reference, for drawn operations on a byte up to 20 MB.

use std::collections::BTreeSet;

use tumult_base::{Key, Seed};

use super::super::{DiskModel, Lost};
use super::models::{State, files, prepared};
use super::reference::{Reference, contains, expand};

/// The default of `tumult crash`.
const STATES: u32 = 16;

/// Returns steps in the notation of models.txt, and the reference after them.
fn draw(seed: u64, sizes: &[usize], count: u64) -> (String, Reference) {
    let mut stream = Key::root(Seed(seed)).stream();
    let (mut steps, mut reference) = (vec![], Reference::default());
    let start: &[u64] = if stream.below(2) == 0 { &[0] } else { &[0, 5, 6] };
    let kinds: Vec<u64> = start.iter().copied().chain((0..=stream.below(count)).map(|_| stream.below(10))).collect();
    for ((n, kind), letter) in kinds.into_iter().enumerate().zip('a'..) {
        let [name, other] = if n < start.len() || stream.below(2) == 0 { ["f", "g"] } else { ["g", "f"] };
        let [size, place] = [(); 2].map(|()| sizes[stream.below(sizes.len() as u64) as usize]);
        let exists = reference.names.contains_key(name);
        let (step, ()) = match kind {
            4 => (format!("cut {name} {}", place - 1), reference.cut(name, place - 1)),
            5 if exists => (format!("sync {name}"), reference.sync(name)),
            6 => ("sync .".into(), reference.sync(".")),
            7 | 8 if exists => (format!("rename {name} {other}"), reference.rename(name, other)),
            9 if exists => (format!("remove {name}"), reference.remove(name)),
            _ => {
                let at =
                    [(2, 0), (3, place)].iter().find(|it| it.0 == kind).map_or(reference.bytes(name).len(), |it| it.1);
                (format!("write {name} {at} {size}{letter}"), reference.write(name, at..at + size, letter as u8))
            }
        };
        steps.push(step);
    }
    (steps.join(", "), reference)
}

/// Returns the states that a search tries, and whether it calls them complete.
fn tried(model: DiskModel, steps: &str, limit: u32) -> (Vec<State>, bool) {
    let pending = prepared(model, 0, "", steps).pending_parts(limit);
    let state = |lost: &Lost| {
        let mut disk = prepared(model, 0, "", steps);
        disk.choose_losses(lost);
        disk.power_loss();
        files(&mut disk)
    };
    (pending.states.iter().map(state).collect(), pending.has_all_states)
}

fn shown(state: &State) -> String {
    let run = |run: &[u8]| format!("{}{}", run.len(), char::from(run[0].max(b'_')));
    let file = |(name, bytes): (&String, &Vec<u8>)| {
        format!("{name}={}", bytes.chunk_by(u8::eq).map(run).collect::<Vec<_>>().join("+"))
    };
    state.iter().map(file).collect::<Vec<_>>().join(" ")
}

/// Returns whether the search has claimed all states, or a state in which it differs from the reference.
fn compare(model: DiskModel, steps: &str, reference: &Reference, limit: u32) -> Result<bool, String> {
    let ((states, are_all), is_ext4) = (tried(model, steps, limit), model == DiskModel::Ext4);
    for state in &states {
        let allowed = reference.allowed(is_ext4, &|len| state.values().any(|it| it.len() == len));
        if !allowed.iter().any(|it| contains(it, state)) {
            return Err(format!("{model}: {steps}: forbidden: {}", shown(state)));
        }
    }
    let all = if are_all { reference.allowed(is_ext4, &|_| true) } else { vec![] };
    let missing = all.iter().flat_map(|it| expand(it, limit as usize + 1)).find(|it| !states.contains(it));
    missing.map_or(Ok(are_all), |state| Err(format!("{model}: {steps}: missing: {}", shown(&state))))
}

#[test]
fn all_states_are_exactly_those_of_the_reference() {
    for model in [DiskModel::Ext4, DiskModel::Posix] {
        let cases = (0..600).map(|seed| draw(seed, &[1, 1, 10, 512, 700, 4097, 8192][..4 + seed as usize % 4], 6));
        let complete = cases.filter(|(steps, reference)| compare(model, steps, reference, 64).unwrap()).count();
        assert!(complete > 300, "{model}: only {complete} cases have all their states");
    }
}

#[test]
fn states_of_large_files_are_those_of_the_reference() {
    for seed in 0..6 {
        let (steps, reference) = draw(seed, &[1, 20_000, 9_000_000, 20_000_000], 2);
        compare([DiskModel::Ext4, DiskModel::Posix][seed as usize % 2], &steps, &reference, 8).unwrap();
    }
}

#[test]
fn reference_finds_missing_and_forbidden_states() {
    let mut reference = Reference::default();
    reference.write("f", 0..8192, b'a');
    let of = |steps| compare(DiskModel::Ext4, steps, &reference, STATES);
    assert_eq!(of("write f 0 8192a"), Ok(true));
    assert!(of("write f 0 8192a, sync f").unwrap_err().contains("missing"));
    assert!(of("write f 0 1a, write f 1 8191a").unwrap_err().contains("forbidden: f=1a"));
}

/// Returns the kinds of content that a file has in these states, if `len` bytes without zeros were written to it.
fn kinds(states: &[State], len: usize) -> BTreeSet<&'static str> {
    let kind = |bytes: &Vec<u8>| match bytes.len() {
        0 => "nothing",
        _ if bytes.contains(&0) => "zeros",
        shorter if shorter < len => "prefix",
        _ => "everything",
    };
    states.iter().flat_map(State::values).filter(|it| *it != b"o").map(kind).collect()
}

#[test]
fn default_sample_has_each_kind_of_state() {
    let mut stream = Key::root(Seed(1)).stream();
    let drawn: Vec<usize> = (0..60).map(|n| 1 + stream.below(2 << (n % 20)) as usize).collect();
    for (n, len) in drawn.into_iter().chain([4097, 8192, 20_000, 20_000_000]).enumerate() {
        let (part, ending) = (len.div_ceil(1 + stream.below(3) as usize), ["", "rename t g", "rename t f"][n % 3]);
        let writes = (0..len).step_by(part).map(|at| format!("write t {at} {}a", part.min(len - at)));
        let steps = format!("write f 0 1o, sync f, {},{ending}", writes.collect::<Vec<_>>().join(","));
        for (model, unit) in [(DiskModel::Ext4, 4096), (DiskModel::Posix, 512)] {
            let mut expected = BTreeSet::from(["nothing", "everything"]);
            expected.extend((len > part.min(unit)).then_some("prefix"));
            expected.extend((model == DiskModel::Posix || ending == "rename t f").then_some("zeros"));
            assert_eq!(kinds(&tried(model, &steps, STATES).0, len), expected, "{model}: {steps}");
        }
    }
}
