//! The first pass: the cases that a search must have run before it can pass. Each write gets each basic fault once.

use super::Case;
use crate::search::findings::Part;
use tumult_base::VecSet;

/// The faults that each write gets.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::search::exhaust) enum BasicFault {
    /// The write does not arrive, and its caller gets an error.
    LostRequest,
    /// The write may have taken effect, but its caller does not learn that.
    LostReply,
    /// The client goes away, which cancels the handler in many frameworks.
    Abandonment,
    Kill,
    PowerLoss,
    /// The work overlaps with its own copy.
    Copy,
    /// It overlaps with a write that is refused if it comes later.
    RefusedRival,
    /// Its worker stalls until another one has taken over.
    Stall,
    /// Its machine gets the stop signal, in its first process or in all.
    Shutdown,
    ShutdownOfAll,
    /// These two concern no single write.
    Deploy,
    Failover,
}

/// The question that a case can answer for the first pass.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(in crate::search::exhaust) struct Aim {
    pub(in crate::search::exhaust) fault: BasicFault,
    /// The tables, keys, paths or disk of the write, and its result. They tell the writes of one piece of work apart.
    pub(in crate::search::exhaust) data: VecSet<String>,
}

/// Marks the first case with each aim in each piece of work. A write that occurs only beside other flows counts separately.
pub(super) fn choose<'a>(cases: impl Iterator<Item = &'a mut Case>) {
    let mut known = VecSet::new();
    for case in cases {
        let Some(Aim { fault, data }) = case.aim.take() else { continue };
        // A start can create hundreds of tables, and each of its cases runs from scratch.
        let data = (case.part != Part::Startup).then_some(data);
        let is_single = case.config.search.only_flow.is_some();
        case.is_in_first_pass = known.insert((case.part, case.work.clone(), fault, data, is_single));
    }
}
