//! Counts which sites the runs of a search reached, and finds those that no run reached.

use std::fmt;

use serde::{Deserialize, Serialize};

use tumult_base::OrderBy;
use tumult_marks::site::CATALOGUE;

use super::foreign::{ForeignSite, are_same};
use super::{Catalogue, SiteInfo, SiteKind};
pub use tumult_kernel::sites::SiteCount;
use tumult_kernel::sites::Sites;

/// The sites that one run reached: a count for each site of the linked program and of the run's executables.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct SiteCounts {
    /// The counts in the linker's order; empty if no site was reached.
    by_index: Vec<SiteCount>,
    #[serde(default)]
    of_executables: Vec<(ForeignSite, SiteCount)>,
}

impl SiteCounts {
    pub(crate) fn new(sites: &Sites) -> Self {
        let (linked, others) = sites.counts().split_at(sites.counts().len().min(CATALOGUE.len()));
        let counts = others.iter().copied().chain(std::iter::repeat(SiteCount::default()));
        let of_executables = sites.others.iter().copied().map(ForeignSite).zip(counts).collect();
        Self { by_index: linked.to_vec(), of_executables }
    }

    /// Returns the count of the site `name`; `None` if no such site is linked or in an executable of the run.
    pub fn of(&self, name: &str) -> Option<SiteCount> {
        match CATALOGUE.iter().position(|s| s.name() == name) {
            Some(index) => Some(self.by_index.get(index).copied().unwrap_or_default()),
            None => self.of_executables.iter().find(|(site, _)| site.info().name() == name).map(|(_, count)| *count),
        }
    }
}

/// The sites that all runs of a search reached together.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Coverage {
    runs: u64,
    /// In the linker's order: the sum of the counts, and the number of runs with a hit.
    by_index: Vec<(SiteCount, u64)>,
    #[serde(default)]
    of_executables: Vec<(ForeignSite, (SiteCount, u64))>,
}

/// The counts of one site over a search.
#[derive(Clone, Copy, Debug)]
pub struct Covered {
    /// The site.
    pub site: &'static SiteInfo,
    /// The counts over all runs.
    pub count: SiteCount,
    /// The number of runs in which the site was hit.
    pub runs: u64,
}

/// A site that should be hit in at least one run and was hit in none.
#[derive(Clone, Copy, Debug)]
pub struct Gap {
    /// The site.
    pub site: &'static SiteInfo,
    /// Number of times that the site was reached with a false condition; 0 if the code never ran.
    pub reached: u64,
}

impl Coverage {
    /// Adds the counts of a run.
    pub fn add(&mut self, run: &SiteCounts) {
        self.runs += 1;
        for (index, count) in run.by_index.iter().enumerate() {
            add_to(self.linked(index), *count, u64::from(count.hits > 0));
        }
        for (site, count) in &run.of_executables {
            add_to(self.foreign(*site), *count, u64::from(count.hits > 0));
        }
    }

    /// Adds the coverage of another part of the search.
    pub fn merge(&mut self, other: &Self) {
        self.runs += other.runs;
        for (index, (count, runs)) in other.by_index.iter().enumerate() {
            add_to(self.linked(index), *count, *runs);
        }
        for (site, (count, runs)) in &other.of_executables {
            add_to(self.foreign(*site), *count, *runs);
        }
    }

    fn linked(&mut self, index: usize) -> &mut (SiteCount, u64) {
        if self.by_index.len() <= index {
            self.by_index.resize(index + 1, Default::default());
        }
        &mut self.by_index[index]
    }

    fn foreign(&mut self, site: ForeignSite) -> &mut (SiteCount, u64) {
        let all = &mut self.of_executables;
        let index = all.iter().position(|(other, _)| are_same(other.info(), site.info())).unwrap_or_else(|| {
            all.push((site, Default::default()));
            all.len() - 1
        });
        &mut all[index].1
    }

    /// Returns the number of runs.
    pub fn runs(&self) -> u64 {
        self.runs
    }

    /// Returns every site of the linked program and of the executables, reached or not, ordered by name, file and line.
    pub fn rows(&self) -> Vec<Covered> {
        let covered = |(index, site)| {
            let (count, runs) = self.by_index.get(index).copied().unwrap_or_default();
            Covered { site, count, runs }
        };
        let mut rows: Vec<_> = CATALOGUE.iter().enumerate().map(covered).collect();
        rows.extend(self.of_executables.iter().map(|&(site, (count, runs))| Covered {
            site: site.info(),
            count,
            runs,
        }));
        rows.order_by(|r| (r.site.name(), r.site.file(), r.site.line()));
        rows
    }

    /// Returns the sites of `among` that were never hit: a `sometimes!` whose condition never held, and a `reachable!`
    /// or `buggify!` that was never reached. A `buggify!` that was reached but never fired is not a gap, because firing
    /// is random.
    pub fn gaps(&self, among: &Catalogue) -> Vec<Gap> {
        self.gaps_among(among.sites())
    }

    /// Returns the [gaps](Self::gaps) among the marks and the assertions of the executables that have run.
    pub fn gaps_of_executables(&self) -> Vec<Gap> {
        self.gaps_among(&self.of_executables.iter().map(|(site, _)| site.info()).collect::<Vec<_>>())
    }

    fn gaps_among(&self, among: &[&SiteInfo]) -> Vec<Gap> {
        let gap = |row: Covered| {
            let open = match row.site.kind() {
                SiteKind::Sometimes | SiteKind::Reachable => row.count.hits == 0,
                SiteKind::Buggify => row.count.reached == 0,
                SiteKind::Unreachable => false,
            };
            let listed = among.iter().any(|s| std::ptr::eq(*s, row.site));
            (open && listed).then_some(Gap { site: row.site, reached: row.count.reached })
        };
        self.rows().into_iter().filter_map(gap).collect()
    }
}

/// The parts of [`Coverage`] that only tumult's own crates use.
#[doc(hidden)]
pub trait CoverageInternals {
    /// Returns whether a run has hit a site that none of these runs has hit.
    fn would_grow(&self, run: &SiteCounts) -> bool;
}

impl CoverageInternals for Coverage {
    fn would_grow(&self, run: &SiteCounts) -> bool {
        let is_known = |site: &ForeignSite| {
            self.of_executables.iter().any(|(other, (_, runs))| *runs > 0 && are_same(other.info(), site.info()))
        };
        let mut linked = run.by_index.iter().enumerate().filter(|(_, count)| count.hits > 0);
        linked.any(|(index, _)| self.by_index.get(index).is_none_or(|(_, runs)| *runs == 0))
            || run.of_executables.iter().any(|(site, count)| count.hits > 0 && !is_known(site))
    }
}

fn add_to((sum, in_runs): &mut (SiteCount, u64), count: SiteCount, runs: u64) {
    sum.reached += count.reached;
    sum.hits += count.hits;
    *in_runs += runs;
}

/// `never reached: sometimes!("a snapshot during an election")   src/raft.rs:311`
impl fmt::Display for Gap {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let site = self.site;
        match self.reached {
            0 => write!(f, "never reached: {site}   {}:{}", site.file(), site.line()),
            n => write!(f, "reached {n} times, never true: {site}   {}:{}", site.file(), site.line()),
        }
    }
}
