//! [`Requirement`]: a condition that a system must meet within a time after the faults have ended.

use std::fmt;
use std::time::Duration;

use super::Load;
use tumult_base::Time;
use tumult_runtime::runtime::Stuck;

/// The time that a system has to recover.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Window {
    /// The first fault, if there was one.
    pub(crate) trigger: Option<Time>,
    /// The end of the faults.
    pub(crate) since: Time,
    /// The deadline.
    pub(crate) until: Time,
    /// The healed processes, if only a core was healed.
    pub(crate) core: Option<Vec<String>>,
}

impl Window {
    /// Returns the start of the second half, in which progress counts. In the first half, the system may still finish
    /// what it began during the faults.
    pub(crate) fn half(&self) -> Time {
        self.since + self.until.saturating_since(self.since) / 2
    }

    /// Whether a process must recover.
    pub(crate) fn concerns(&self, process: &str) -> bool {
        self.core.as_ref().is_none_or(|core| core.iter().any(|p| p == process))
    }
}

/// Evaluates a requirement at a time of its window.
type Holds = Box<dyn FnMut(&Window, Time) -> bool>;
/// Describes why a requirement does not hold.
type Why = Box<dyn Fn(&Window) -> (Option<Stuck>, String)>;

/// A condition that must hold at some time in a [`Window`].
pub(crate) struct Requirement {
    /// The length of its window.
    pub(crate) within: Duration,
    /// The source location of the declaration.
    pub(crate) site: String,
    /// Whether it holds now. It is called between instants of virtual time, in the middle of the window, and at its end.
    pub(crate) holds: Holds,
    /// Describes why it does not hold. The result is more specific than a deadlock or a livelock if it is known.
    pub(crate) why: Why,
    /// The load that it judges, whose course the report shows.
    pub(crate) load: Option<Load>,
}

impl Requirement {
    /// Requires that `condition` is true at some time.
    pub(crate) fn condition(within: Duration, site: String, mut condition: impl FnMut() -> bool + 'static) -> Self {
        let why = |_: &Window| (None, "the condition is still false".to_owned());
        Self { within, site, holds: Box::new(move |_, _| condition()), why: Box::new(why), load: None }
    }

    /// Requires that `count` grows in the second half of the window.
    pub(crate) fn progress(within: Duration, site: String, mut count: impl FnMut() -> u64 + 'static) -> Self {
        let mut first: Option<(Time, u64)> = None;
        let holds = move |window: &Window, now: Time| {
            if now < window.half() {
                return false;
            }
            let count = count();
            match first {
                Some((since, first)) if since == window.since => count > first,
                _ => {
                    first = Some((window.since, count));
                    false
                }
            }
        };
        let why = |_: &Window| (None, "there is no progress".to_owned());
        Self { within, site, holds: Box::new(holds), why: Box::new(why), load: None }
    }
}

impl fmt::Debug for Requirement {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Requirement").field("within", &self.within).field("site", &self.site).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests {
    use std::cell::Cell;
    use std::rc::Rc;

    use super::*;

    const SECOND: Duration = Duration::from_secs(1);

    fn window(since: u32) -> Window {
        let since = Time::ZERO + SECOND * since;
        Window { trigger: None, since, until: since + 10 * SECOND, core: None }
    }

    #[test]
    fn progress_counts_only_in_the_second_half_of_its_window() {
        let count = Rc::new(Cell::new(0));
        let counted = Rc::clone(&count);
        let mut progress = Requirement::progress(10 * SECOND, String::new(), move || counted.get());
        let mut holds = |since: u32, at: u32, n: u64| {
            count.set(n);
            (progress.holds)(&window(since), Time::ZERO + SECOND * at)
        };
        assert_eq!([holds(0, 1, 1), holds(0, 4, 2)], [false, false], "the first half does not count");
        assert_eq!([holds(0, 5, 3), holds(0, 7, 3), holds(0, 8, 4)], [false, false, true]);
        assert_eq!([holds(20, 25, 9), holds(20, 30, 9)], [false, false], "another window begins anew");
    }
}
