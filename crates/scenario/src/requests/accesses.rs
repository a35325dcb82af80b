//! Describes the use of a file as a call of a machine to itself, so that a race can treat it like one to a server.

use std::path::Path;

use super::{Exchange, Reply};
use tumult_base::message::{Meaning, Message, Operation, Verb};
use tumult_base::{ProcessId, Time, fixed_words};
use tumult_kernel::net::tcp::{Access, AccessKind};

/// The first word of such a call. Only a pattern that begins with it can match.
pub(super) const FILE: &str = "file";

/// Returns the word for a kind in a trigger, and whether it changes data.
const fn properties(kind: AccessKind) -> (&'static str, bool) {
    match kind {
        AccessKind::Read => ("read", false),
        AccessKind::Open => ("open", true),
        AccessKind::Lock => ("lock", false),
        AccessKind::Write => ("write", true),
        AccessKind::Replace => ("replace", true),
        AccessKind::Create => ("create", true),
        AccessKind::Remove => ("remove", true),
    }
}

/// Returns the name of the file. Its folder can depend on the place of a checkout.
fn name(access: &Access) -> &str {
    access.path.rsplit('/').next().unwrap_or_default()
}

/// Says what a thread is about to do, as in "removes a.json". The name stands between two of this `quote`.
pub fn describe_access(access: &Access, quote: &str) -> String {
    let name = [quote, name(access), quote].concat();
    match (access.kind, access.is_of_database) {
        (AccessKind::Open, _) => format!("opens {name} for writing"),
        (AccessKind::Lock, true) => format!("takes the write lock of {name}"),
        (AccessKind::Write, true) => format!("writes to {name}, whose write lock it has"),
        (AccessKind::Write, false) => format!("writes to {name}, which is empty"),
        (kind, _) => format!("{}s {name}", properties(kind).0),
    }
}

/// Returns the call for an access, which has this `position` among all writes.
pub(super) fn exchange(machine: ProcessId, at: Time, position: u64, access: Access) -> Exchange {
    let (verb, changes) = properties(access.kind);
    // The names of files are often IDs or random, so a folder counts as one piece of data.
    let folder = Path::new(&access.path).parent().and_then(Path::to_str).filter(|_| !access.is_of_database);
    let data = folder.unwrap_or(&access.path).to_owned();
    let operation = Operation {
        kind: [FILE, verb].into_iter().chain(fixed_words(&data)).collect::<Vec<_>>().join(" "),
        targets: Vec::from_iter(changes.then(|| data.clone())),
        parts: vec![verb.into(), data],
        verb: Verb::Other,
    };
    Exchange {
        sender: machine.0,
        receiver: machine.0,
        sent: at,
        position,
        request: vec![Message::new(0, format!("{FILE} {verb} {}", name(&access)), Meaning::Operation(operation))],
        is_decoded: true,
        reply: Some(Reply { sent: at, position, ended: at, ..Reply::default() }),
        access: Some(access),
        ..Exchange::default()
    }
}
