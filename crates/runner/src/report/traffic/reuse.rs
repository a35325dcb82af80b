//! Finds a connection that a client uses again, although a fault has kept it from getting the previous reply.
//!
//! The server may still execute that request, so the next one can get its reply, or run within its transaction.

use super::message::Message;
use super::{Traffic, seconds};
use tumult_base::{Time, VecMap, VecSet};

/// A client has given up, and does not merely send two requests at once, if it has waited this many times as long as usual.
const PATIENCE: u32 = 10;

/// A request, and the next one on its connection.
type Pair<'a> = (&'a Message, &'a Message);

impl Traffic<'_> {
    /// Describes the first such connection since the `first` fault.
    pub(super) fn reuse(&self, first: Time) -> Vec<String> {
        let mut latest: VecMap<Option<u64>, &Message> = VecMap::new();
        let mut usual: VecMap<&str, Vec<Pair<'_>>> = VecMap::new();
        // A client that leaves several requests unanswered does so by design.
        let mut pipelined = VecSet::new();
        for next in self.messages.iter().filter(|it| it.is_request() && it.is_decoded()) {
            let Some(request) = latest.insert(next.connection(), next) else { continue };
            let earlier = usual.get_or_default(&request.kind);
            if next.at < first {
                earlier.push((request, next));
            } else if !pipelined.contains(&next.connection()) && self.is_abandoned((request, next), earlier) {
                return self.describe_reuse((request, next), earlier);
            } else if request.reply().is_none() {
                pipelined.insert(next.connection());
            }
        }
        vec![]
    }

    /// Returns whether a client has stopped waiting for a reply, which it has always got for `earlier` requests of that kind.
    fn is_abandoned(&self, (request, next): Pair<'_>, earlier: &[Pair<'_>]) -> bool {
        let replied = |it: &Message| self.arrival(&self.messages[it.reply()?]);
        let was_faster =
            |(it, _): &Pair<'_>| replied(it).is_some_and(|at| PATIENCE * (at - it.at) < next.at - request.at);
        // A single word is a heartbeat or a farewell. If no reply ever comes, the client cannot mistake one.
        next.main_part().contains(' ')
            && next.reply().is_some_and(|reply| !self.messages[reply].is_lost())
            && replied(request).is_none_or(|at| at > next.at)
            && !earlier.is_empty()
            && earlier.iter().all(was_faster)
    }

    fn describe_reuse(&self, (request, next): Pair<'_>, earlier: &[Pair<'_>]) -> Vec<String> {
        let line = |verb: &str, message: &Message| {
            self.describe_change(verb, message, &format!("at {}", seconds(message.at, 3)))
        };
        let heading = format!("{} reuses a connection on which a reply is outstanding:", self.view.name(request.from));
        let mut lines = vec![heading, line("no reply to", request), line("then sent", next)];
        if earlier.iter().all(|(_, usual)| usual.kind != next.kind) {
            lines.extend(earlier.last().map(|(_, usual)| line("instead of", usual)));
        }
        lines
    }
}
