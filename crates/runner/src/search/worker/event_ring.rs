//! Keeps the last events of a recorded run in shared memory, which survives a crash of the process.
//!
//! The memory contains the number of entries that were written, the names of the processes, and a ring of entries of
//! fixed size. Longer entries are truncated.

use std::io::Write as _;

use tumult_base::{Site, Time};
use tumult_interpose::fork::SharedMemory;
use tumult_kernel::trace::{
    Echo, Kind, Place, Record, Recording, RecordingInternals as _, TraceHash, TraceHashInternals as _,
};

/// Range of the memory that contains the process names. The 16 bytes before it are two counters.
const NAMES: std::ops::Range<usize> = 16..(16 << 10);
const ENTRY: usize = 512;
/// Number of entries in the ring. A report shows a dozen events, but most events are not meaningful to a reader, so
/// many are kept.
const ENTRIES: usize = 512;
/// Size of an entry's header: kind, length, time, two words, hash.
const HEAD: usize = 1 + 2 + 4 * 8;
/// Kind of an entry that is not an event, but names the task that the previous event spawned.
const SPAWNED: u8 = 0;

/// Total size of the memory.
pub(super) const SIZE: usize = NAMES.end + ENTRIES * ENTRY;

/// Writes the events that it receives into the shared memory.
#[derive(Debug)]
pub(super) struct EventRing {
    memory: SharedMemory,
    entries: u64,
    names: usize,
}

impl EventRing {
    /// Creates a writer that replaces the previous contents.
    pub(super) fn new(memory: SharedMemory) -> Self {
        clear(memory);
        Self { memory, entries: 0, names: NAMES.start }
    }

    fn entry(&mut self, kind: u8, words: [u64; 4], bytes: &[&[u8]]) {
        let mut entry = [0; ENTRY];
        let mut len = HEAD;
        for byte in bytes.iter().copied().flatten().take(ENTRY - HEAD) {
            entry[len] = *byte;
            len += 1;
        }
        entry[0] = kind;
        entry[1..3].copy_from_slice(&((len - HEAD) as u16).to_le_bytes());
        for (at, word) in entry[3..HEAD].as_chunks_mut::<8>().0.iter_mut().zip(words) {
            at.copy_from_slice(&word.to_le_bytes());
        }
        let place = NAMES.end + (self.entries as usize % ENTRIES) * ENTRY;
        self.memory.write(place, &entry[..len]);
        self.entries += 1;
        self.memory.write(0, &self.entries.to_le_bytes());
    }
}

impl Echo for EventRing {
    fn process(&mut self, name: &str) {
        let len = name.len();
        if len > usize::from(u8::MAX) || self.names + 1 + len > NAMES.end {
            return;
        }
        self.memory.write(self.names, &[len as u8]);
        self.memory.write(self.names + 1, name.as_bytes());
        self.names += 1 + len;
        self.memory.write(8, &(self.names as u64).to_le_bytes());
    }

    fn event(&mut self, r: Record<'_>) {
        self.entry(r.kind as u8, [r.at.as_nanos(), r.a, r.b, r.hash.bits()], &[r.bytes]);
    }

    fn spawned(&mut self, task: u32, name: &str, site: Option<Site>) {
        // Formats without a `String`: a recorded run must allocate the same memory as an unrecorded one.
        let (mut place, mut room) = ([0; ENTRY], ENTRY);
        let mut rest = &mut place[..];
        // A text that is too long is truncated, like any entry.
        let _ = write!(rest, "{}", Place::from(site));
        room -= rest.len();
        self.entry(SPAWNED, [u64::from(task), 0, 0, 0], &[name.as_bytes(), &[0], &place[..room]]);
    }
}

/// Erases everything known about a run.
pub(super) fn clear(memory: SharedMemory) {
    memory.write(0, &[0; 16]);
}

/// The information about a run that survived its crash.
#[derive(Debug, Default)]
pub(super) struct SurvivingEvents {
    pub(super) names: Vec<String>,
    /// The last events.
    pub(super) recording: Recording,
    pub(super) at: Time,
    pub(super) trace: TraceHash,
}

/// Reads what [`EventRing`] wrote.
pub(super) fn read(memory: &[u8]) -> SurvivingEvents {
    let mut known = SurvivingEvents::default();
    if memory.len() < SIZE {
        return known;
    }
    let number = |at: usize| u64::from_le_bytes(memory[at..at + 8].try_into().expect("eight bytes"));
    let mut names = memory.get(NAMES.start..(number(8) as usize).min(NAMES.end)).unwrap_or_default();
    while let [len, rest @ ..] = names {
        let (name, rest) = rest.split_at(usize::from(*len).min(rest.len()));
        known.names.push(String::from_utf8_lossy(name).into_owned());
        names = rest;
    }
    let entries = number(0);
    for n in entries.saturating_sub(ENTRIES as u64)..entries {
        let at = NAMES.end + (n as usize % ENTRIES) * ENTRY;
        let len = usize::from(u16::from_le_bytes([memory[at + 1], memory[at + 2]])).min(ENTRY - HEAD);
        let bytes = &memory[at + HEAD..at + HEAD + len];
        let [first, a, b, hash] = [0, 1, 2, 3].map(|word| number(at + 3 + 8 * word));
        if memory[at] == SPAWNED {
            let text = String::from_utf8_lossy(bytes);
            let (name, site) = text.split_once('\0').unwrap_or((&text, ""));
            known.recording.label(first as u32, name.to_owned().into(), Place::There(site.to_owned()));
        } else if let Ok(kind) = Kind::try_from(memory[at]) {
            known.at = Time::from_nanos(first);
            known.trace = TraceHash::from_bits(hash);
            known.recording.push(known.at, kind, a, b, bytes, known.trace);
        }
    }
    known
}

#[cfg(all(test, target_os = "linux", target_env = "gnu"))]
mod tests {
    use super::*;
    use tumult_kernel::trace::Trace;

    fn bytes(memory: SharedMemory) -> Vec<u8> {
        let mut bytes = vec![0; memory.len()];
        memory.read(0, &mut bytes);
        bytes
    }

    #[test]
    fn last_events_survive_in_shared_memory() {
        let memory = SharedMemory::new(SIZE).unwrap();
        for events in [3_u64, 5_000] {
            let mut trace = Trace::new(true);
            trace.echo_to(Box::new(EventRing::new(memory)));
            trace.named("alpha");
            for n in 0..events {
                trace.note(Time::from_nanos(n), Kind::Note, n, 7, format!("note {n}").as_bytes());
            }
            trace.note(Time::from_nanos(events), Kind::Spawn, 1, 0, &[b'x'; 10_000]);
            let site = Site::caller();
            trace.label(1, "worker", Some(site));
            let known = read(&bytes(memory));
            assert_eq!(
                (known.names, known.at, known.trace),
                (vec!["alpha".to_owned()], Time::from_nanos(events), trace.hash())
            );
            let all = trace.take_recording().unwrap();
            let kept = known.recording.len();
            assert_eq!(kept, (events as usize + 1).min(ENTRIES - 1));
            assert_eq!(known.recording.get(kept - 2), all.get(all.len() - 2));
            assert_eq!(known.recording.get(kept - 1).unwrap().bytes.len(), ENTRY - HEAD);
            assert_eq!(known.recording.task(kept - 1, 1), Some(("worker", site.to_string())));
        }
        clear(memory);
        assert!(read(&bytes(memory)).recording.is_empty());
    }
}
