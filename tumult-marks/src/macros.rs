//! The macros that declare sites: named places in the code that make a statement about a search.

/// Asserts that the condition holds here at least once during a search, so that the tests cover an interesting case.
///
/// A search reports the linked sites whose condition never held (`Coverage`), including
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
        $crate::__mark!(Sometimes, $name).reach(true)
    };
    ($name:literal, $condition:expr $(,)?) => {
        $crate::__mark!(Sometimes, $name).reach($condition)
    };
}

/// Asserts that this code is reached at least once during a search. Like [`sometimes!`](crate::sometimes) without a
/// condition.
///
/// ```
/// # let retries = 0;
/// if retries > 3 {
///     tumult_marks::reachable!("gave up after three retries");
/// }
/// ```
#[macro_export]
macro_rules! reachable {
    ($name:literal $(,)?) => {
        $crate::__mark!(Reachable, $name).reach(true)
    };
}

/// Asserts that this code is never reached, or with a condition, that the condition never holds. Otherwise the run
/// fails, and the failure names the site.
///
/// Unlike the standard library's macro, it is a statement that returns `()`. The code after it continues until the next
/// await of the task, and outside a simulation it does nothing. If the code cannot continue, add the standard library's
/// macro after it.
///
/// ```
/// # use tumult_sim::{Cause, Sim};
/// # let mut sim = Sim::new(1);
/// # sim.client("p", || async {
/// # let acknowledged = 3;
/// # let stored = 2;
/// tumult_marks::unreachable!("acknowledged what is not stored", acknowledged > stored);
/// # });
/// let failure = sim.try_run().unwrap_err();
/// assert!(matches!(failure.cause, Cause::Unreachable { name: "acknowledged what is not stored", .. }));
/// ```
#[macro_export]
macro_rules! unreachable {
    ($name:literal $(,)?) => {
        $crate::__mark!(Unreachable, $name).refuse(true)
    };
    ($name:literal, $condition:expr $(,)?) => {
        $crate::__mark!(Unreachable, $name).refuse($condition)
    };
}

/// Returns whether the code should misbehave here in a permitted way: a short batch, a full queue, an early timeout.
///
/// Returns `false` outside a simulation, and in runs that do not enable it
/// (`SimConfig::buggify`). In other runs, each site is active with a probability of 0.25,
/// and an active site fires with the given probability (default: 0.25, as in `FoundationDB`). The decision depends on
/// the seed, the site's name, the process, and how often that process reached the site, so adding or removing a site
/// does not change the decisions of the others. Each firing is written to the trace.
///
/// ```
/// # use tumult_marks::buggify;
/// # let full = 100;
/// let batch = if buggify!("a short batch") { 1 } else { full };
/// let retry = buggify!("a needless retry", 0.01);
/// # assert_eq!((batch, retry), (100, false));
/// ```
#[macro_export]
macro_rules! buggify {
    ($name:literal $(,)?) => {
        $crate::__mark!(Buggify, $name).fires(0.25)
    };
    ($name:literal, $probability:expr $(,)?) => {
        $crate::__mark!(Buggify, $name).fires($probability)
    };
}
