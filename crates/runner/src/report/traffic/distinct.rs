//! The distinct requests of a run, at each of which a search tries its faults.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use super::message::{Message, fixed_words};
use super::read;
use crate::report::RunView;
use tumult_base::Time;
use tumult_kernel::trace::Recording;

/// Number of words that tell requests apart.
const WORDS: usize = 8;
/// Number of requests on a connection that are told apart by their order, if they cannot be read.
const TURNS_MAX: usize = 8;

/// A request with its reply.
#[derive(Clone, Debug)]
pub(crate) struct Exchange {
    pub(crate) sender: u32,
    pub(crate) receiver: u32,
    /// As in `worker -> db Query COMMIT`.
    pub(crate) words: String,
    pub(crate) sent: Time,
    /// The time at which the reply leaves the receiver, or else at which the request arrives.
    pub(crate) handled: Time,
}

/// Equal for the requests between two machines that differ only in their values.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Shape<'a> {
    /// The words of each part of the request, and the gist of its reply, which tells whether a poll has found anything.
    Words(BTreeSet<Vec<&'a str>>, Option<String>),
    /// Its position on its connection.
    Turn(usize),
}

impl RunView<'_> {
    /// Returns the first request of each kind that is sent and handled within a `period`, and the number of all these requests.
    pub(crate) fn distinct_requests(self, period: &Range<Time>) -> (Vec<Exchange>, usize) {
        let messages = read::messages(self);
        let mut connections: BTreeMap<u64, Vec<&Message>> = BTreeMap::new();
        let (mut known, mut distinct, mut count) = (BTreeSet::new(), vec![], 0);
        for request in messages.iter().filter(|it| it.is_request() && !it.is_lost() && period.contains(&it.at)) {
            let (link, reply) =
                (request.link.as_ref().expect("it is a request"), request.reply().map(|n| &messages[n]));
            let handled = reply.map(|it| it.at).or_else(|| Some(self.recording.get(link.end?)?.at));
            let Some(handled) = handled.filter(|at| period.contains(at)) else { continue };
            let (earlier, sender, receiver) = (connections.entry(link.connection).or_default(), request.from, link.to);
            if known.insert((sender, receiver, shape(self.recording, request, reply, earlier))) {
                let words = format!("{} -> {} {}", self.name(sender), self.name(receiver), request.excerpt(&[]));
                distinct.push(Exchange { sender, receiver, words, sent: request.at, handled });
            }
            earlier.push(request);
            count += 1;
        }
        (distinct, count)
    }
}

/// Returns the shape of a request that follows the `earlier` ones on its connection.
fn shape<'a>(
    recording: &Recording,
    request: &'a Message,
    reply: Option<&Message>,
    earlier: &[&'a Message],
) -> Shape<'a> {
    let is_text = |text: &str| text.chars().all(|c| c.is_whitespace() || !c.is_control());
    let is_readable = if request.is_decoded() {
        !request.main_part().starts_with("TLS ")
    } else {
        recording.get(request.event).is_some_and(|it| str::from_utf8(it.bytes).is_ok_and(is_text))
    };
    if !is_readable {
        return Shape::Turn(earlier.len().min(TURNS_MAX));
    }
    // The meaning of a commit depends on its transaction.
    let commits = fixed_words(request.main_part()).take(2).any(|word| word.eq_ignore_ascii_case("commit"));
    let context = earlier.last().copied().filter(|_| commits);
    let parts = [request].into_iter().chain(context).flat_map(|it| &it.parts);
    Shape::Words(parts.map(|it| fixed_words(it).take(WORDS).collect()).collect(), reply.map(Message::gist))
}
