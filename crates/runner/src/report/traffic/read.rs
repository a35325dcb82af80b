//! Turns the segments of a recording into messages.

use std::time::Duration;

use super::message::{Link, Message, Part};
use crate::protocols::{Connection, connections};
use crate::report::RunView;
use crate::report::words::payload;
use tumult_base::{OrderBy, VecMap};
use tumult_kernel::trace::{Effects, Kind, Record, Recording, RecordingInternals as _};
use tumult_kernel::world::ProcessEvent::{AskedToEnd, Paused, Resumed, Signalled};
use tumult_scenario::requests::Pairing;

/// Segments in one direction form one message if they follow each other within this time.
const BURST: Duration = Duration::from_micros(200);
/// Number of later segments among which the retransmission of a lost one is looked for.
const RETRANSMITTED_WITHIN: usize = 10_000;

/// Returns the messages between machines, in their order.
pub(super) fn messages(view: RunView<'_>) -> Vec<Message> {
    let (mut all, fates) = (vec![], Fates::new(view.recording));
    for (number, connection) in connections(view.recording) {
        all.extend(of_connection(view.recording, &fates, number, &connection));
    }
    all.order_by(|message| message.event);
    pair(&mut all);
    all
}

/// Gives each request its first reply.
fn pair(all: &mut [Message]) {
    let mut pairings: VecMap<u64, Pairing> = VecMap::new();
    for n in 0..all.len() {
        let link = &all[n].link;
        let pairing = pairings.get_or_default(link.connection);
        if link.is_from_client {
            pairing.add(n, &all[n].parts);
            continue;
        }
        let answered = all[n].parts.iter().filter_map(|part| pairing.request_of(part));
        for request in answered.collect::<Vec<_>>() {
            all[request].link.reply.get_or_insert(n);
        }
    }
}

/// Finds what has become of segments.
struct Fates<'a> {
    recording: &'a Recording,
    effects: Effects,
    /// The event and the machine of each start and end.
    starts_and_ends: Vec<(usize, u32)>,
}

impl<'a> Fates<'a> {
    fn new(recording: &'a Recording) -> Self {
        let continues = |r: &Record<'_>| [Paused, Resumed, AskedToEnd, Signalled].iter().any(|it| it.matches(r));
        let changes = recording.iter().enumerate().filter(|(_, r)| r.kind == Kind::Process && !continues(r));
        Self {
            recording,
            effects: recording.effects(),
            starts_and_ends: changes.map(|(n, r)| (n, r.a_high())).collect(),
        }
    }

    /// Returns the event at which one of these `sends` has arrived, or else the first has failed, and whether all have failed.
    fn of(&self, sends: impl Iterator<Item = usize>, opened: usize) -> (Option<usize>, bool) {
        let mut first_loss = None;
        for (event, r) in sends.flat_map(|send| self.effects.of(send)).filter_map(|n| Some((n, self.recording.get(n)?)))
        {
            // A machine that has ended does not read a connection that was `opened` before.
            let is_forgotten =
                self.starts_and_ends.iter().any(|(end, of)| *of == r.a_low() && (opened..event).contains(end));
            match r.kind {
                Kind::Deliver if !is_forgotten => return (Some(event), false),
                Kind::Deliver | Kind::Drop => first_loss = first_loss.or(Some(event)),
                _ => {}
            }
        }
        (first_loss, first_loss.is_some())
    }
}

fn of_connection(recording: &Recording, fates: &Fates<'_>, number: u64, connection: &Connection) -> Vec<Message> {
    let mut segments: Vec<Message> = vec![];
    let opened = connection.segments.iter().filter_map(|it| Some(it.first()?.0)).min().unwrap_or(0);
    for ((sent, decoded), is_from_client) in connection.segments.iter().zip(connection.messages()).zip([true, false]) {
        let mut known = 0;
        for (n, (event, bytes)) in sent.iter().enumerate() {
            // A retransmission has no new bytes.
            let (r, new) = (recording.get(*event).expect("it is a send"), known..bytes.end.max(known));
            known = new.end;
            let is_decoded = decoded.last().is_some_and(|last| new.start < last.bytes.end);
            let [first, end] = [new.start, new.end].map(|at| decoded.partition_point(|part| part.bytes.start < at));
            let parts = if is_decoded {
                decoded[first..end].to_vec()
            } else {
                vec![Part { bytes: new.clone(), text: payload(r.bytes), ..Part::default() }]
            };
            if new.is_empty() || parts.is_empty() || r.a_high() == r.a_low() {
                if let Some(last) = segments.last_mut() {
                    last.segments.push(*event);
                }
                continue;
            }
            let attempts = sent[n..]
                .iter()
                .take(RETRANSMITTED_WITHIN)
                .filter(|(_, again)| again.contains(&new.start))
                .map(|(send, _)| *send);
            let (end, is_lost) = fates.of(attempts, opened);
            let (to, port) = (r.a_low(), recording.header(*event).map_or(0, |header| header.ports[1]));
            let link = Link { to, port, connection: number, is_from_client, is_decoded, reply: None, end, is_lost };
            segments.push(Message {
                event: *event,
                at: r.at,
                from: r.a_high(),
                link,
                sends: vec![*event; parts.len()],
                segments: vec![*event],
                parts,
            });
        }
    }
    segments.order_by(|message| message.event);
    segments.dedup_by(|next, first| {
        let continues =
            (next.from, next.link.is_lost) == (first.from, first.link.is_lost) && next.at <= first.at + BURST;
        if continues {
            first.parts.append(&mut next.parts);
            first.sends.append(&mut next.sends);
            first.segments.append(&mut next.segments);
        }
        continues
    });
    segments
}
