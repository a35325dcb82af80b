//! [`Schedule`]: the operations of a reference. A [`History`] has one for each way in which its failures can have ended.

use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

use serde::{Deserialize, Serialize};

/// The time by which a client is ahead of the next one, if a reference must decide their order.
const HEAD_START: Duration = Duration::from_millis(100);

/// A step in the flow of a client.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Operation {
    /// The number of the client.
    pub client: u32,
    /// The index of the step.
    pub step: usize,
}

/// The work of a fault-free run.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Schedule {
    /// Each client sends its passes in this order, one after the other.
    pub passes: Vec<Pass>,
    /// Whether the run must have another seed, another date and a slower pace, to show what depends on them.
    pub is_varied: bool,
}

impl Schedule {
    /// Returns the time before which the clients of two schedules do the same, and wait for the same times. It is at most that
    /// of the last pass.
    pub fn parts_from(&self, other: &Self) -> Duration {
        let of_client = |client: u32| {
            let [ours, theirs]: [Vec<&Pass>; 2] =
                [self, other].map(|schedule| schedule.passes.iter().filter(|pass| pass.client == client).collect());
            let equal = ours.iter().zip(&theirs).take_while(|(one, other)| one == other).count();
            let next = ours.get(equal).zip(theirs.get(equal)).filter(|(one, other)| one.at == other.at);
            let last = next.map(|(pass, _)| pass).or_else(|| ours[..equal].last());
            (ours != theirs).then(|| last.map_or_default(|pass| pass.at))
        };
        let clients: BTreeSet<u32> = self.passes.iter().chain(&other.passes).map(|pass| pass.client).collect();
        let end = self.passes.iter().map(|pass| pass.at).max().unwrap_or_default();
        clients.into_iter().filter_map(of_client).fold(end, Duration::min)
    }

    /// Keeps the earlier half of the passes.
    pub(crate) fn first_half(mut self) -> Self {
        self.passes.sort_by_key(|pass| pass.at);
        self.passes.truncate(self.passes.len().div_ceil(2));
        self
    }

    /// Returns the same work with the clients in ascending and in descending order, if there are several. Otherwise chance
    /// decides between those that send at the same time.
    pub(crate) fn in_fixed_orders(&self) -> Vec<Self> {
        let clients: BTreeSet<u32> = self.passes.iter().map(|pass| pass.client).collect();
        let ordered = |is_ahead: fn(&u32, &u32) -> bool| {
            let mut schedule = self.clone();
            for pass in &mut schedule.passes {
                pass.at += HEAD_START * clients.iter().filter(|other| is_ahead(other, &pass.client)).count() as u32;
            }
            schedule
        };
        if clients.len() > 1 { vec![ordered(u32::lt), ordered(u32::gt)] } else { vec![] }
    }
}

/// One execution of a flow, or of its beginning.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pass {
    /// The number of its client.
    pub client: u32,
    /// Tells its values apart from those of other passes.
    pub number: u64,
    /// Its start, after that of the client's first pass.
    pub at: Duration,
    /// Whether the client repeats its setup before it.
    pub follows_setup: bool,
    /// The number of steps that must succeed.
    pub acknowledged: usize,
    /// The part of the next step that is performed.
    pub next: Extent,
    /// Whether the client has got the redirect of that step, with its cookies. It learns nothing else from the reply.
    pub is_redirected: bool,
    /// The requests that look at its effects at the end of the run.
    pub look: Look,
}

/// The part of a step that the system performs.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Extent {
    /// The request never arrives.
    #[default]
    Nothing,
    /// The client does not follow the redirect in the reply.
    FirstRequest,
    /// The step runs to its end.
    Whole,
}

/// The requests with which a client looks at the effects of a pass.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Look {
    /// It sends none.
    #[default]
    None,
    /// It repeats the reads.
    Read,
    /// It then repeats the failed write, and the reads once more.
    Retry,
}

/// The operations of a disturbed run.
#[derive(Clone, Debug, Default)]
pub struct History {
    /// Its passes, without their failed steps. Those of a client are adjacent, and in the order of their starts.
    pub passes: Vec<Pass>,
    /// The failed steps that have reached the system.
    pub doubts: Vec<Doubt>,
    /// The groups of passes that have overlapped, and so can have taken effect in another order.
    pub overlaps: Vec<Range<usize>>,
    /// Whether a client has sent a step again by itself, so that it may take effect twice.
    pub has_repetitions: bool,
}

/// A step that may or may not have taken effect.
#[derive(Clone, Copy, Debug)]
pub struct Doubt {
    /// The index of its pass.
    pub pass: usize,
    /// Whether it usually consists of a write and a redirect.
    pub redirects: bool,
}

impl Doubt {
    pub(crate) const fn extents(self) -> &'static [Extent] {
        if self.redirects {
            &[Extent::Nothing, Extent::FirstRequest, Extent::Whole]
        } else {
            &[Extent::Nothing, Extent::Whole]
        }
    }
}

impl History {
    /// Returns the schedule that performs each doubtful step to its extent. A varied one reverses the overlapping passes.
    pub(crate) fn schedule(&self, extents: &[Extent], is_varied: bool) -> Schedule {
        let mut passes = self.passes.clone();
        for (doubt, extent) in self.doubts.iter().zip(extents) {
            passes[doubt.pass].next = *extent;
        }
        for group in self.overlaps.iter().filter(|_| is_varied) {
            passes[group.clone()].reverse();
            // A login belongs to its time, because all later passes use it.
            for (pass, original) in passes[group.clone()].iter_mut().zip(&self.passes[group.clone()]) {
                (pass.at, pass.follows_setup) = (original.at, original.follows_setup);
            }
        }
        // Runs that differ only in passes without any effect share their references.
        passes.retain(|pass| {
            pass.acknowledged > 0 || pass.follows_setup || (pass.next, pass.look) != (Extent::Nothing, Look::None)
        });
        Schedule { passes, is_varied }
    }
}
