//! Coverage of the sites in the catalogue: a count for each site, and the decisions of `buggify!` sites.

use serde::{Deserialize, Serialize};

use tumult_base::{Counter, EARLY_WAKE, Fired, Key, Probability, ProcessId, SPLIT, STALL, stable_hash};

/// Counts how often a mark was reached, and how often its condition held.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteCount {
    /// The number of times execution reached the mark.
    pub reached: u64,
    /// The number of times the condition held or, for `buggify!`, the mark fired.
    pub hits: u64,
}

/// Fraction of the `buggify!` sites that are active in a run, as in `FoundationDB`. If all sites were active, every run
/// would show the same kind of chaos; a different quarter in each run covers many combinations (swarm testing, Groce et
/// al. 2012).
const ACTIVE: f64 = 0.25;

/// Default probability with which a wait of an unmodified program returns early. A wait that is not repeated in a loop
/// is then found within a few dozen seeds.
const WAKES_EARLY: f64 = 1.0 / 16.0;

/// The probability that a write arrives in two pieces, if writes are split.
const SPLITS: f64 = 0.25;

/// Maximum number of fired hits that are recorded. Hits beyond it are not available for shrinking.
pub const FIRED_MAX: usize = 10_000;

/// The draw slot that decides whether a hit fires.
const FIRE: u64 = 0;
/// The draw slot that decides, for hit number 0, whether the site is active. (`Counter::below` uses slot 7.)
const IS_ACTIVE: u64 = 1;

/// The sites of a run, by their index in the catalogue. Empty until the first site is reached.
#[derive(Debug)]
pub struct Sites {
    counts: Vec<SiteCount>,
    /// The numbers that an upper layer has given to the sites whose indices follow the catalogue.
    pub others: Vec<u32>,
    key: Key,
    /// Whether `buggify!` sites can fire. The default is off.
    pub buggify: bool,
    /// Number of visits of such sites while that was off.
    pub skipped_buggify: u64,
    chances: Vec<Option<Box<Chance>>>,
    /// The probability that a wait of an unmodified program returns early, and the decisions about that.
    pub wakes_early: Probability,
    early: Option<Box<Chance>>,
    /// Whether threads are suspended at atomic operations, if the test has decided that.
    pub suspends_threads: Option<bool>,
    /// Whether the run repeats one that needs such a suspension.
    pub repeats_suspension: bool,
    /// Changes the draws about these suspensions when the run branches; 0 until then.
    pub salt: u64,
    /// The stalls of threads at the start of their turns.
    stalls: Option<Box<Chance>>,
    /// Whether the writes of ordinary machines to TCP streams arrive in pieces, and the decisions about that.
    pub splits_writes: bool,
    splits: Option<Box<Chance>>,
    /// The hits that fired.
    pub fired: Vec<Fired>,
    /// The only hits that may fire; `None` allows all. The process name is empty for code outside any process.
    pub(crate) chosen: Option<Vec<Fired>>,
}

/// A `buggify!` site in one run.
#[derive(Debug)]
struct Chance {
    site: Counter,
    active: bool,
    /// For each process, its draws and its number of hits. Index 0 is for code outside any process.
    hits: Vec<Option<(Counter, u64)>>,
}

impl Sites {
    pub(crate) fn new(key: &Key) -> Self {
        Self {
            counts: vec![],
            others: vec![],
            key: key.child("buggify"),
            buggify: false,
            skipped_buggify: 0,
            chances: vec![],
            wakes_early: Probability::new(WAKES_EARLY).expect("it is within 0..=1"),
            early: None,
            suspends_threads: None,
            repeats_suspension: false,
            salt: 0,
            stalls: None,
            splits_writes: false,
            splits: None,
            fired: vec![],
            chosen: None,
        }
    }

    /// Derives new random keys from the current ones; later draws use them.
    pub(crate) fn branch(&mut self, salt: u64) {
        self.key = self.key.numbered(salt);
        self.salt = self.key.counter().draw(0, 0);
        let others = [&mut self.early, &mut self.stalls, &mut self.splits];
        for chance in self.chances.iter_mut().chain(others).flatten() {
            chance.hits.iter_mut().flatten().for_each(|(key, _)| *key = key.below(salt));
        }
    }

    /// Draws again what a branch keeps of the sites that were reached: whether they are active, and the hits of later processes.
    pub fn redraw(&mut self, salt: u64) {
        for chance in self.chances.iter_mut().flatten() {
            chance.site = chance.site.below(salt);
            chance.active = is_active(chance.site);
        }
        for chance in [&mut self.early, &mut self.stalls, &mut self.splits].into_iter().flatten() {
            chance.site = chance.site.below(salt);
        }
    }

    /// Returns all counts, by index.
    pub fn counts(&self) -> &[SiteCount] {
        &self.counts
    }

    /// Counts a visit of a site, and a hit if `counts` is set. Returns the number of earlier hits if this is one. `all`
    /// returns the size of the catalogue.
    #[inline]
    pub fn reach(&mut self, index: usize, all: impl FnOnce() -> usize, counts: bool) -> Option<u64> {
        if self.counts.len() <= index {
            self.counts.resize(all().max(index + 1), SiteCount::default());
        }
        let count = &mut self.counts[index];
        count.reached += 1;
        let before = count.hits;
        count.hits += u64::from(counts);
        counts.then_some(before)
    }

    /// Returns whether a `buggify!` site fires this time for the process `by` (`None`: code outside any process). The
    /// decision depends only on the name of the site, the name of the process, and the number of the hit. Other sites,
    /// processes and draws do not affect it.
    pub fn draw_buggify(&mut self, index: usize, name: &str, p: Probability, by: Option<(ProcessId, &str)>) -> bool {
        if !self.buggify {
            self.skipped_buggify += 1;
            return false;
        }
        if self.chances.len() <= index {
            self.chances.resize_with(index + 1, || None);
        }
        let chance = self.chances[index].get_or_insert_with(|| {
            let site = self.key.child(name).counter();
            Box::new(Chance { site, active: is_active(site), hits: vec![] })
        });
        chance.active && chance.draw(name, p, by, self.chosen.as_deref(), &mut self.fired)
    }

    /// Returns whether the next wait of process `by` on a condition or a futex returns early: a spurious wake-up. The
    /// decision depends only on the name of the process and the number of its earlier waits.
    pub fn draw_early_wake(&mut self, by: (ProcessId, &str)) -> bool {
        if !self.wakes_early.possible() {
            return false;
        }
        let chance = self.early.get_or_insert_with(|| Box::new(Chance::new(&self.key, EARLY_WAKE)));
        chance.draw(EARLY_WAKE, self.wakes_early, Some(by), self.chosen.as_deref(), &mut self.fired)
    }

    /// Returns whether any hit of a site may fire in a process.
    pub fn allows_any(&self, site: &str, process: &str) -> bool {
        self.chosen.as_ref().is_none_or(|those| those.iter().any(|hit| hit.site == site && hit.process == process))
    }

    /// Returns whether a hit that was drawn elsewhere may fire, and records it if so.
    pub(crate) fn allows(&mut self, site: &str, process: &str, hit: u64) -> bool {
        let is_it = |fired: &Fired| fired.hit == hit && fired.site == site && fired.process == process;
        let may = self.chosen.as_ref().is_none_or(|those| those.iter().any(is_it));
        if may && self.fired.len() < FIRED_MAX {
            self.fired.push(Fired { site: site.to_owned(), process: process.to_owned(), hit });
        }
        may
    }

    /// Returns whether the next turn of a thread of process `by` begins with a stall.
    pub(crate) fn draw_stall(&mut self, p: Probability, by: (ProcessId, &str)) -> bool {
        let chance = self.stalls.get_or_insert_with(|| Box::new(Chance::new(&self.key, STALL)));
        chance.draw(STALL, p, Some(by), self.chosen.as_deref(), &mut self.fired)
    }

    /// Returns whether the next write of process `by` to a TCP stream arrives in two pieces.
    pub fn draw_split(&mut self, by: (ProcessId, &str)) -> bool {
        self.splits_writes && {
            let chance = self.splits.get_or_insert_with(|| Box::new(Chance::new(&self.key, SPLIT)));
            let p = Probability::new(SPLITS).expect("it is within 0..=1");
            chance.draw(SPLIT, p, Some(by), self.chosen.as_deref(), &mut self.fired)
        }
    }
}

fn is_active(site: Counter) -> bool {
    Probability::new(ACTIVE).is_ok_and(|p| p.hit(site.draw(0, IS_ACTIVE)))
}

impl Chance {
    /// Creates the decisions about something that every run may do.
    fn new(key: &Key, name: &str) -> Self {
        Self { site: key.child(name).counter(), active: true, hits: vec![] }
    }

    /// Decides about the next hit of `by`, and records it in `fired` if it fires. Only the `chosen` hits may fire, if
    /// they are given.
    fn draw(
        &mut self,
        name: &str,
        p: Probability,
        by: Option<(ProcessId, &str)>,
        chosen: Option<&[Fired]>,
        fired: &mut Vec<Fired>,
    ) -> bool {
        let at = by.map_or(0, |(process, _)| process.index() + 1);
        if self.hits.len() <= at {
            self.hits.resize(at + 1, None);
        }
        let site = self.site;
        let (draws, number) = self.hits[at]
            .get_or_insert_with(|| (site.below(by.map_or(0, |(_, name)| stable_hash(name.as_bytes()))), 0));
        *number += 1;
        if !p.hit(draws.draw(*number, FIRE)) {
            return false;
        }
        let process = by.map_or("", |(_, name)| name);
        let hit = Fired { site: name.to_owned(), process: process.to_owned(), hit: *number };
        let may = chosen.is_none_or(|those| those.contains(&hit));
        if may && fired.len() < FIRED_MAX {
            fired.push(hit);
        }
        may
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::{SUSPENSION, Seed};

    const HALF: fn() -> Probability = || Probability::new(0.5).unwrap();

    fn sites(seed: u64) -> Sites {
        Sites { buggify: true, ..Sites::new(&Key::root(Seed(seed))) }
    }

    fn decisions(sites: &mut Sites, index: usize, name: &str, by: Option<(ProcessId, &str)>) -> Vec<bool> {
        (0..64).map(|_| sites.draw_buggify(index, name, HALF(), by)).collect()
    }

    #[test]
    fn a_quarter_of_the_sites_is_active_and_fires_at_its_probability() {
        let (mut active, mut fired) = (0, 0);
        for seed in 0..1000 {
            let n = decisions(&mut sites(seed), 0, "site", None).iter().filter(|d| **d).count();
            active += usize::from(n > 0);
            fired += n;
        }
        assert!((200..300).contains(&active), "{active} of 1000 seeds");
        assert!((30..34).contains(&(fired / active)), "{} of 64 hits", fired / active);
    }

    #[test]
    fn buggify_decisions_depend_only_on_site_process_and_hit_number() {
        let seed = (0..100).find(|s| decisions(&mut sites(*s), 0, "mine", None).contains(&true)).unwrap();
        let (p, q) = ((ProcessId(0), "p"), (ProcessId(1), "q"));
        let alone = decisions(&mut sites(seed), 0, "mine", Some(p));

        let mut crowded = sites(seed);
        let mut among = vec![];
        for _ in 0..64 {
            crowded.draw_buggify(0, "other", HALF(), Some(p));
            crowded.draw_buggify(1, "third", HALF(), None);
            crowded.draw_buggify(2, "mine", HALF(), Some(q));
            // The index in the catalogue and the process id differ: only the names matter.
            among.push(crowded.draw_buggify(2, "mine", HALF(), Some((ProcessId(7), "p"))));
        }
        assert_eq!(alone, among);
        assert_ne!(alone, decisions(&mut sites(seed), 0, "mine", Some(q)));
    }

    #[test]
    fn early_wake_ups_are_rare_shrinkable_and_can_be_disabled() {
        let by = (ProcessId(0), "p");
        let decisions = |sites: &mut Sites| (0..1600).map(|_| sites.draw_early_wake(by)).collect::<Vec<_>>();
        let mut all = Sites::new(&Key::root(Seed(1)));
        let drawn = decisions(&mut all);
        let early = drawn.iter().filter(|early| **early).count();
        assert!((70..130).contains(&early), "{early} of 1600 waits");
        let mut one = Sites { chosen: Some(vec![all.fired[5].clone()]), ..Sites::new(&Key::root(Seed(1))) };
        assert_eq!(decisions(&mut one).iter().filter(|early| **early).count(), 1);
        let mut none = Sites { wakes_early: Probability::NEVER, ..Sites::new(&Key::root(Seed(1))) };
        assert!(!decisions(&mut none).contains(&true));
    }

    #[test]
    fn suspensions_can_be_removed_from_a_run() {
        let mut all = Sites::new(&Key::root(Seed(1)));
        assert!(all.allows(SUSPENSION, "p", 7) && all.allows(SUSPENSION, "p", 9));
        let mut second = Sites { chosen: Some(vec![all.fired[1].clone()]), ..Sites::new(&Key::root(Seed(1))) };
        let asked = [("p", 7), ("p", 9), ("q", 9)];
        assert_eq!(asked.map(|(process, hit)| second.allows(SUSPENSION, process, hit)), [false, true, false]);
    }

    #[test]
    fn disabled_buggify_never_fires() {
        let mut off = Sites::new(&Key::root(Seed(1)));
        assert!((0..100).all(|n| !off.draw_buggify(n, &n.to_string(), Probability::ALWAYS, None)));
    }
}
