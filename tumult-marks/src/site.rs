//! The marks of a build with the simulator: each site is a static, and the linker collects them.

pub use linkme;
use tumult_base::stable_hash;

/// Every linked site, in the linker's order.
#[linkme::distributed_slice]
pub static CATALOGUE: [SiteInfo];

/// The simulator, if the program links it. `cargo test` also builds the executables of a package, which do not.
#[linkme::distributed_slice]
pub static SIMULATOR: [&dyn Simulator];

/// The effects of marks. No method has an effect outside a run.
pub trait Simulator: Sync {
    /// Counts a visit of a site.
    fn reach(&self, site: &'static SiteInfo, condition: bool);
    /// Fails the run, because it has reached the site.
    fn refuse(&self, site: &'static SiteInfo);
    /// Decides whether the code misbehaves at the site.
    #[track_caller]
    fn fires(&self, site: &'static SiteInfo, probability: f64) -> bool;
    /// Records a point, and returns whether the task must yield to a fault that waits for it.
    fn reach_point(&self, name: &str) -> bool;
}

pub(crate) fn reach_point(name: &str) -> bool {
    SIMULATOR.first().is_some_and(|simulator| simulator.reach_point(name))
}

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

/// The location of a mark in the code. Each site is a static, so that sites that were linked but never reached are
/// known too.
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

    /// Returns the hash of the name, which traces contain.
    #[doc(hidden)]
    pub fn name_hash(&self) -> u64 {
        self.hash
    }

    /// Implements `sometimes!` and `reachable!`.
    #[doc(hidden)]
    pub fn reach(&'static self, condition: bool) {
        if let Some(simulator) = SIMULATOR.first() {
            simulator.reach(self, condition);
        }
    }

    /// Implements `unreachable!`.
    #[doc(hidden)]
    pub fn refuse(&'static self, condition: bool) {
        if condition && let Some(simulator) = SIMULATOR.first() {
            simulator.refuse(self);
        }
    }

    /// Implements `buggify!`.
    #[doc(hidden)]
    #[must_use]
    #[track_caller]
    pub fn fires(&'static self, probability: f64) -> bool {
        let Some(simulator) = SIMULATOR.first() else { return false };
        simulator.fires(self, probability)
    }
}

/// Formats the site like its macro call.
impl core::fmt::Display for SiteInfo {
    fn fmt(&self, f: &mut core::fmt::Formatter<'_>) -> core::fmt::Result {
        write!(f, "{}!({:?})", self.kind.name(), self.name)
    }
}

#[doc(hidden)]
#[macro_export]
macro_rules! __site {
    ($kind:ident, $name:literal) => {{
        #[$crate::site::linkme::distributed_slice($crate::site::CATALOGUE)]
        #[linkme(crate = $crate::site::linkme)]
        static SITE: $crate::site::SiteInfo = $crate::site::SiteInfo::new(
            $crate::site::SiteKind::$kind,
            $name,
            ::core::module_path!(),
            ::core::file!(),
            ::core::line!(),
        );
        &SITE
    }};
}
