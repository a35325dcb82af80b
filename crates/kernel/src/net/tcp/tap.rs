//! The tap: copies the data that programs write to other machines, and lets a fault act on one connection.

use std::io::ErrorKind::ConnectionReset;

use super::accesses::{Access, Accesses};
use super::end::State;
use super::{Side, StreamId, Tcp};
use crate::core::Core;
use crate::time::Pending;
use tumult_base::{ProcessId, Time, VecMap};

/// The state of the tap, while it is on.
#[derive(Debug, Default)]
pub struct Tap {
    /// All that its reader has not taken yet.
    pub unread: Vec<Tapped>,
    /// The uses of files, in a run that stages races.
    pub accesses: Accesses,
    /// The cue that is due after a write, before the data can arrive.
    pub cue: Option<u32>,
    /// A second such cue, in a run that stages races. The tap then also copies the writes within a machine.
    pub cue_of_races: Option<u32>,
    /// Further such cues, for the flows that follow their own requests.
    pub cues_of_flows: Vec<u32>,
    /// The last time at which each process has begun to open a connection.
    pub connected_at: VecMap<ProcessId, Time>,
    /// Some bytes that an end will write, and those that replace them.
    replacements: Vec<(StreamId, [Vec<u8>; 2])>,
    /// An end whose stream is cut off at this length.
    pub cut: Option<(StreamId, u64)>,
    /// The ends that receive nothing for now, each with the slots of the packets that wait for it.
    withheld: Vec<(StreamId, Vec<u32>)>,
}

impl Tap {
    /// Keeps all packets from an end until it is [released](Self::release).
    pub fn withhold(&mut self, end: StreamId) {
        self.withheld.push((end, vec![]));
    }

    /// Delivers these packets, in their order.
    pub fn release(&mut self, core: &mut Core, end: StreamId) {
        let first = self.withheld.extract_if(.., |(it, _)| *it == end).next();
        for slot in first.into_iter().flat_map(|(_, slots)| slots) {
            core.queue.push(core.now, Pending::Deliver(slot));
        }
    }

    pub(super) fn add(&mut self, core: &mut Core, tapped: Tapped) {
        self.unread.push(tapped);
        for cue in self.cue.into_iter().chain(self.cue_of_races).chain(self.cues_of_flows.iter().copied()) {
            core.deferred.cues.push(cue);
            core.deferred.agenda.defer();
        }
    }

    /// Returns the bytes that are sent in place of the `data` that an end writes at this `offset` of its stream.
    fn edited(&mut self, end: StreamId, offset: u64, data: &[u8]) -> Vec<u8> {
        let mut bytes = data.to_vec();
        self.replacements.retain(|(writer, [old, new])| {
            let start = (*writer == end).then(|| bytes.windows(old.len()).position(|part| part == old)).flatten();
            start.map(|start| bytes.splice(start..start + old.len(), new.iter().copied())).is_none()
        });
        if let Some((_, len)) = self.cut.filter(|(writer, _)| *writer == end) {
            bytes.truncate(len.saturating_sub(offset) as usize);
        }
        bytes
    }

    /// Returns whether it keeps a packet that arrives at an end.
    #[cold]
    pub(in crate::net) fn keeps(&mut self, end: StreamId, slot: u32) -> bool {
        self.withheld.iter_mut().find(|(it, _)| *it == end).map(|(_, slots)| slots.push(slot)).is_some()
    }
}

/// Something that the tap has seen.
#[derive(Debug)]
pub enum Tapped {
    /// Data for a connection.
    Write(Write),
    /// A machine uses a file at this time.
    Access(ProcessId, Time, Access),
}

/// One write of a program.
#[derive(Debug)]
pub struct Write {
    /// The end that has opened the connection, which identifies it.
    pub client: StreamId,
    /// Whether that end writes.
    pub is_from_client: bool,
    /// The process that writes.
    pub from: ProcessId,
    /// Its peer.
    pub to: ProcessId,
    /// The port of the server.
    pub port: u16,
    /// The time of the write.
    pub at: Time,
    /// The data.
    pub bytes: Vec<u8>,
}

impl Side<'_> {
    /// Adds data to the send buffer and to the tap.
    #[cold]
    pub(super) fn write_tapped(&mut self, data: &[u8]) {
        let tap = self.common.tap.as_mut().expect("the tap is on");
        let bytes = tap.edited(self.id, self.end.buffer.end(), data);
        self.end.buffer.write(&bytes);
        let (from, to, is_from_client) = (self.end.process(), self.peer.process(), self.id.side() == 0);
        if from == to && tap.cue_of_races.is_none() {
            return;
        }
        let (client, port) = if is_from_client { (self.id, self.peer.port) } else { (self.id.peer(), self.end.port) };
        let write = Write { client, is_from_client, from, to, port, at: self.core.now, bytes };
        tap.add(self.core, Tapped::Write(write));
    }

    /// Returns whether the last `len` bytes of this end are still on their way, and nothing of its peer is.
    fn is_sending(&self, len: usize) -> bool {
        self.end.is_live()
            && self.peer.received + len as u64 <= self.end.buffer.end()
            && self.end.received == self.peer.buffer.end()
    }

    pub(super) fn reset(&mut self) -> bool {
        let is_live = self.end.is_live();
        if is_live {
            self.finish(State::Closed, Some(ConnectionReset));
        }
        is_live
    }
}

impl Tcp {
    /// Returns the number of bytes that an end has written, unless its connection is gone.
    pub fn written(&mut self, core: &mut Core, end: StreamId) -> Option<u64> {
        self.visit(core, end, |side| side.end.buffer.end())
    }

    /// Returns whether an end is open, and its program has read all that its peer has written.
    pub fn has_read_all(&mut self, core: &mut Core, end: StreamId) -> bool {
        self.visit(core, end, |side| side.end.is_live() && side.end.read == side.peer.buffer.end()) == Some(true)
    }

    /// Resets a connection at its server, without the client noticing.
    pub fn abandon(&mut self, core: &mut Core, client: StreamId) {
        self.common.tap.get_or_insert_default().withhold(client);
        self.visit(core, client.peer(), |side| _ = side.reset());
    }
}

/// Each of these returns `false` if it is too late.
impl Tcp {
    /// Resets a connection at both ends.
    pub fn disconnect(&mut self, core: &mut Core, client: StreamId) -> bool {
        let mut was_open = false;
        for end in [client, client.peer()] {
            self.visit(core, end, |side| was_open |= side.reset());
        }
        was_open
    }

    /// Gives a client this `reply` and the end of the stream. The server gets a reset in place of the request.
    pub fn answer_and_close(&mut self, core: &mut Core, client: StreamId, reply: &[u8]) -> bool {
        let answer = |side: &mut Side<'_>| {
            side.is_sending(1).then(|| {
                side.peer.buffer.write(reply);
                (side.end.received, side.end.finished) = (side.peer.buffer.end(), true);
                side.finish(State::Closed, None);
            })
        };
        let is_answered = self.visit(core, client, answer).flatten().is_some();
        if is_answered {
            self.disconnect(core, client);
        }
        is_answered
    }

    /// Overwrites the last bytes of a client with `request`, and replaces the first bytes of `reply` by the second when
    /// its server writes them.
    pub fn substitute(&mut self, core: &mut Core, client: StreamId, request: &[u8], reply: [Vec<u8>; 2]) -> bool {
        let substitute = |side: &mut Side<'_>| {
            side.is_sending(request.len()).then(|| {
                side.end.buffer.overwrite(side.end.buffer.end() - request.len() as u64, request);
                side.common.tap.get_or_insert_default().replacements.push((client.peer(), reply));
            })
        };
        self.visit(core, client, substitute).flatten().is_some()
    }
}
