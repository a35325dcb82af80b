//! Sites: named places in the code that make a statement about a search.

use tumult_base::{OrPanic, Probability, stable_hash};
use tumult_kernel::trace::Kind;
use tumult_kernel::world::World;
use tumult_runtime::runtime::{Cause, Run, try_current};

use super::catalogue::CATALOGUE;

/// The kind of a site.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum SiteKind {
    /// [`sometimes!`](crate::sometimes): the condition must hold in at least one run of a search.
    Sometimes,
    /// [`reachable!`](crate::reachable): the code must be reached in at least one run of a search.
    Reachable,
    /// [`unreachable!`](crate::unreachable): the code must never be reached.
    Unreachable,
    /// [`buggify!`](crate::buggify): the code may misbehave here.
    Buggify,
}

impl SiteKind {
    /// Returns the name of the macro.
    pub const fn name(self) -> &'static str {
        match self {
            Self::Sometimes => "sometimes",
            Self::Reachable => "reachable",
            Self::Unreachable => "unreachable",
            Self::Buggify => "buggify",
        }
    }
}

/// A site. It is a static of the program, so that sites that were linked but never reached are known too.
#[derive(Debug)]
pub struct SiteInfo {
    kind: SiteKind,
    name: &'static str,
    module: &'static str,
    file: &'static str,
    line: u32,
    hash: u64,
}

impl SiteInfo {
    /// Called by the macros.
    #[doc(hidden)]
    pub const fn new(kind: SiteKind, name: &'static str, module: &'static str, file: &'static str, line: u32) -> Self {
        Self { kind, name, module, file, line, hash: stable_hash(name.as_bytes()) }
    }

    /// Returns the kind of the site.
    pub fn kind(&self) -> SiteKind {
        self.kind
    }
    /// Returns the name of the site.
    pub fn name(&self) -> &'static str {
        self.name
    }
    /// Returns the module that contains the site.
    pub fn module(&self) -> &'static str {
        self.module
    }
    /// Returns the file that contains the site, as passed to the compiler.
    pub fn file(&self) -> &'static str {
        self.file
    }
    /// Returns the line of the site.
    pub fn line(&self) -> u32 {
        self.line
    }

    pub(super) fn hash(&self) -> u64 {
        self.hash
    }

    /// Returns the index in the catalogue. The site is an element of that slice, so its address determines the index.
    #[inline]
    fn index(&self, all: &[Self]) -> usize {
        (std::ptr::from_ref(self).addr() - all.as_ptr().addr()) / size_of::<Self>()
    }

    /// Counts a visit, and writes it to the trace if the condition holds.
    #[inline]
    fn hit(&self, run: &Run, condition: bool) {
        let world = &mut *run.world.borrow_mut();
        let index = self.index(&CATALOGUE);
        if let Some(before) = world.sites.reach(index, || CATALOGUE.len(), condition) {
            self.note(world, before);
        }
    }

    #[inline]
    fn note(&self, world: &mut World, before: u64) {
        let process = world.living_actor().map_or(u32::MAX, |p| p.0);
        let word = world.core.pair(process, before as u32 + 1);
        let name = if before == 0 { self.name.as_bytes() } else { &[] };
        world.core.trace.note(world.core.now, Kind::Site, word, self.hash, name);
    }

    /// Implements `sometimes!` and `reachable!`.
    #[doc(hidden)]
    #[inline]
    pub fn reach(&'static self, condition: bool) {
        if let Some(run) = here() {
            self.hit(run, condition);
        }
    }

    /// Implements `unreachable!`.
    #[doc(hidden)]
    #[inline]
    pub fn refuse(&'static self, condition: bool) {
        if condition && let Some(run) = here() {
            self.hit(run, true);
            let process = run.world.borrow().living_actor();
            run.fail(Cause::Unreachable { name: self.name, site: format!("{}:{}", self.file, self.line) }, process);
        }
    }

    /// Implements `buggify!`.
    #[doc(hidden)]
    #[must_use]
    #[track_caller]
    pub fn fires(&'static self, probability: f64) -> bool {
        let Some(run) = here() else { return false };
        let p = Probability::new(probability).or_panic();
        let world = &mut *run.world.borrow_mut();
        let index = self.index(&CATALOGUE);
        let by = world.living_actor().map(|id| (id, &*world.processes.get(id).name));
        let fires = world.sites.draw_buggify(index, self.name, p, by);
        if let Some(before) = world.sites.reach(index, || CATALOGUE.len(), fires) {
            self.note(world, before);
        }
        fires
    }
}

/// Formats the site like its macro call.
impl std::fmt::Display for SiteInfo {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}!({:?})", self.kind.name(), self.name)
    }
}

/// Returns the run of this thread, except in the destructors of a process that has ended, which must have no effect.
#[inline]
fn here() -> Option<&'static Run> {
    try_current().filter(|run| !run.is_inert())
}

/// Probability with which an active `buggify!` site fires, as in `FoundationDB`.
#[doc(hidden)]
pub const FIRES: f64 = 0.25;

#[doc(hidden)]
#[macro_export]
macro_rules! __site {
    ($kind:ident, $name:literal) => {{
        #[$crate::__private::linkme::distributed_slice($crate::__private::CATALOGUE)]
        #[linkme(crate = $crate::__private::linkme)]
        static SITE: $crate::__private::SiteInfo = $crate::__private::SiteInfo::new(
            $crate::__private::SiteKind::$kind,
            $name,
            ::core::module_path!(),
            ::core::file!(),
            ::core::line!(),
        );
        &SITE
    }};
}

/// Asserts that the condition holds here at least once during a search, so that the tests cover an interesting case.
///
/// A search reports the linked sites whose condition never held ([`Coverage`](crate::invariant::Coverage)), including
/// sites in code that never ran. The name must be a literal, and unique. Each time the condition holds, the trace gets
/// an event; otherwise the visit is only counted. A site costs a few nanoseconds. Outside a simulation, it only
/// evaluates the condition.
///
/// ```
/// # use tumult_sim::{Sim, sometimes};
/// # let mut sim = Sim::new(1);
/// # sim.client("p", || async {
/// # let (role, log): (&str, Vec<u8>) = ("follower", vec![]);
/// sometimes!("an election with an empty log", log.is_empty());
/// if role == "follower" {
///     sometimes!("a follower is asked");
/// }
/// # });
/// let report = sim.run();
/// assert_eq!(report.sites().of("an election with an empty log").unwrap().hits, 1);
/// ```
#[macro_export]
macro_rules! sometimes {
    ($name:literal $(,)?) => {
        $crate::__site!(Sometimes, $name).reach(true)
    };
    ($name:literal, $condition:expr $(,)?) => {
        $crate::__site!(Sometimes, $name).reach($condition)
    };
}

/// Asserts that this code is reached at least once during a search. Like [`sometimes!`](crate::sometimes) without a
/// condition.
///
/// ```
/// # let retries = 0;
/// if retries > 3 {
///     tumult_sim::reachable!("gave up after three retries");
/// }
/// ```
#[macro_export]
macro_rules! reachable {
    ($name:literal $(,)?) => {
        $crate::__site!(Reachable, $name).reach(true)
    };
}

/// Asserts that this code is never reached, or with a condition, that the condition never holds. Otherwise the run
/// fails, and the failure names the site.
///
/// Unlike the macro of the standard library, it is a statement that returns `()`. The code after it continues until the
/// next await of the task, and outside a simulation it does nothing. If the code cannot continue, add the macro of the
/// standard library after it.
///
/// ```
/// # use tumult_sim::{Cause, Sim};
/// # let mut sim = Sim::new(1);
/// # sim.client("p", || async {
/// # let acknowledged = 3;
/// # let stored = 2;
/// tumult_sim::unreachable!("acknowledged what is not stored", acknowledged > stored);
/// # });
/// let failure = sim.try_run().unwrap_err();
/// assert!(matches!(failure.cause, Cause::Unreachable { name: "acknowledged what is not stored", .. }));
/// ```
#[macro_export]
macro_rules! unreachable {
    ($name:literal $(,)?) => {
        $crate::__site!(Unreachable, $name).refuse(true)
    };
    ($name:literal, $condition:expr $(,)?) => {
        $crate::__site!(Unreachable, $name).refuse($condition)
    };
}

/// Returns whether the code should misbehave here in a permitted way: a short batch, a full queue, an early timeout.
///
/// Returns `false` outside a simulation, and in runs that do not enable it
/// ([`SimConfig::buggify`](crate::sim::SimConfig::buggify)). In other runs, each site is active with a probability of 0.25,
/// and an active site fires with the given probability (default: 0.25). The decision depends on the seed, the site's
/// name, the process, and how often that process reached the site, so adding or removing a site does not change the
/// decisions of the others. Each firing is written to the trace.
///
/// ```
/// # use tumult_sim::buggify;
/// # let full = 100;
/// let batch = if buggify!("a short batch") { 1 } else { full };
/// let retry = buggify!("a needless retry", 0.01);
/// # assert_eq!((batch, retry), (100, false));
/// ```
#[macro_export]
macro_rules! buggify {
    ($name:literal $(,)?) => {
        $crate::__site!(Buggify, $name).fires($crate::__private::FIRES)
    };
    ($name:literal, $probability:expr $(,)?) => {
        $crate::__site!(Buggify, $name).fires($probability)
    };
}
