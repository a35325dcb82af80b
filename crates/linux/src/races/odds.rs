//! The random decisions about suspensions.
//!
//! They belong to the `n`th visit of a place, whichever thread makes it. So all threads that run the same code stop at the
//! same point, and a race that needs a hundred writers to be halfway through is as likely as one that needs a single
//! writer. The decisions depend on the seed alone, and not on earlier runs or on other decisions.

use super::Action;
use super::tasks::Part;
use tumult_base::{Counter, scale_draw};

/// A process draws one of these: a first visit of a place suspends the thread with a probability of one in this number.
/// Some races need a single long suspension, and others many short ones. Without any, invariants see each turn.
const RARITIES: [Option<u64>; 8] = [None, Some(2), Some(4), Some(4), Some(8), Some(8), Some(16), Some(32)];
/// The same numbers for the parts of a task's operations, if suspensions are confined to these.
const START_RARITY: u64 = 2;
const REMAINDER_RARITY: u64 = 32;
/// Later visits of a place are less likely in proportion to their number, down to the visit with the second number. So a
/// loop counts about as much as a few places.
const FULL_VISITS: u64 = 4;
const LAST_LESS_LIKELY_VISIT: u64 = 256;
/// Plain accesses are this many times less likely than atomic ones, because few of them touch shared memory.
const PLAIN_RARITY: u64 = 2;

/// The slots of the draws of a visit, and of those of a process.
const SUSPENDS: u64 = 0;
const RANK: u64 = 1;
const IS_PATIENT: u64 = 2;
const HANDS_OVER: u64 = 3;
const NAME: u64 = 4;
const RARITY: u64 = 0;
const AIMS: u64 = 1;
const PICK: u64 = 2;

/// The decisions of one incarnation of a process.
#[derive(Clone, Copy, Debug)]
pub(super) struct Odds {
    draws: Counter,
    /// Differs between the branches of a run.
    salt: u64,
    rarity: Option<u64>,
    aims: bool,
    /// Whether the seed is one of those that let work overlap, and whether tokio tasks run on worker threads.
    seeks_overlap: bool,
    has_tasks: bool,
}

impl Odds {
    pub(super) fn new(draws: Counter, are_positive: bool, seeks_overlap: bool) -> Self {
        let rarity =
            RARITIES[scale_draw(draws.draw(0, RARITY), RARITIES.len() as u64) as usize].filter(|_| are_positive);
        Self { draws, salt: 0, rarity, aims: scale_draw(draws.draw(0, AIMS), 4) > 0, seeks_overlap, has_tasks: false }
    }

    /// Returns the odds of the same process for another seed.
    pub(super) fn redrawn(self, salt: u64, are_positive: bool, seeks_overlap: bool) -> Self {
        Self { has_tasks: self.has_tasks, ..Self::new(self.draws.below(salt), are_positive, seeks_overlap) }
    }

    /// Returns the odds for the branch of a run that has this `salt`, in which tokio may have started workers.
    pub(super) const fn for_branch(self, salt: u64, has_tasks: bool) -> Self {
        Self { salt, has_tasks, ..self }
    }

    /// Returns whether any thread can be suspended.
    pub(super) const fn are_positive(&self) -> bool {
        self.rarity.is_some() || self.are_confined()
    }

    /// Returns whether threads are suspended only in [tasks](super::tasks). Other seeds can find a race in the runtime.
    pub(super) const fn are_confined(&self) -> bool {
        self.seeks_overlap && self.has_tasks
    }

    /// Returns whether threads whose access another thread contests stay suspended longest. Otherwise only ranks count, so
    /// that each order remains possible. Tasks contest their first lock, and would then run one after the other.
    pub(super) const fn aims(&self) -> bool {
        self.aims && !self.are_confined()
    }

    /// Returns the decisions about a thread's visit of a place, counted from 1.
    pub(super) fn at(&self, place: u64, visit: u64) -> Draws {
        let of_place = self.draws.below(place ^ self.salt);
        Draws { of_place, of_rank: of_place, visit, rarity: self.rarity }
    }

    /// The same if the odds are confined. Each suspension has its own rank, so that either of two equal tasks can go first.
    pub(super) fn in_task(&self, place: u64, visit: u64, thread: u32, part: Part) -> Draws {
        let draws = self.at(place, visit);
        let rarity = match part {
            Part::Start => Some(START_RARITY),
            Part::Remainder => Some(REMAINDER_RARITY),
            Part::Runtime => None,
        };
        Draws { of_rank: draws.of_place.below(visit << 16 | u64::from(thread)), rarity, ..draws }
    }

    /// Returns the draw that picks a ready thread for the `number`th time.
    pub(super) const fn pick(&self, number: u64) -> u64 {
        self.draws.draw(number, PICK)
    }
}

/// The decisions about one visit of a place.
#[derive(Clone, Copy, Debug)]
pub(super) struct Draws {
    of_place: Counter,
    of_rank: Counter,
    visit: u64,
    rarity: Option<u64>,
}

impl Draws {
    /// Returns whether the thread is suspended.
    pub(super) fn suspends(self, action: Action) -> bool {
        let Some(rarity) = self.rarity else { return false };
        let rarity = if matches!(action, Action::Plain(_)) { rarity * PLAIN_RARITY } else { rarity };
        let visit = self.visit.clamp(FULL_VISITS, LAST_LESS_LIKELY_VISIT);
        scale_draw(self.of_place.draw(self.visit, SUSPENDS), rarity * visit) < FULL_VISITS
    }

    /// Returns the position of the place in the order in which suspended threads continue.
    pub(super) const fn rank(self) -> u64 {
        self.of_rank.draw(0, RANK)
    }

    /// Returns whether the suspension lasts until no other thread can run. Otherwise a conflicting access may end it.
    pub(super) const fn is_patient(self) -> bool {
        self.of_place.draw(self.visit, IS_PATIENT) >> 63 == 0
    }

    /// Returns whether this access ends the suspension of an impatient thread with which it conflicts.
    pub(super) const fn hands_over(self) -> bool {
        self.of_place.draw(self.visit, HANDS_OVER) >> 63 == 0
    }

    /// Returns random bits by which a token names the visit.
    pub(super) const fn name(self) -> u64 {
        self.of_place.draw(self.visit, NAME)
    }
}
