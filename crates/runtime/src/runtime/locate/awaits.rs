//! Finds the `.await`s at which a cancellable future waits.

use super::{Locator, Stack, StackFrame, stack_frames};
use tumult_interpose::outside;

impl Locator {
    /// Chooses among the `stacks` at which one poll has used its waker, and returns that stack with its awaiting lines.
    ///
    /// A timeout or a `select!` waits in several branches. The one with most `.await`s has work in progress.
    pub(in crate::runtime) fn innermost_wait(&self, stacks: &[u32]) -> (Option<u32>, Vec<String>) {
        let resolve = |stack: &u32| match &self.traces[*stack as usize] {
            Stack::Own(trace) => outside(|| stack_frames(trace)),
            Stack::Foreign(_) => vec![],
        };
        let all: Vec<Vec<StackFrame>> = stacks.iter().map(resolve).collect();
        let still_waits = |at: &usize| !all[at + 1..].iter().any(|later| self.has_continued(&all[*at], later));
        let depth = |at: &usize| all[*at].iter().filter_map(|frame| self.await_at(frame)).count();
        let chosen = (0..all.len()).filter(still_waits).max_by_key(depth);
        chosen.map_or_default(|at| (Some(stacks[at]), self.awaiting_lines(&all[at])))
    }

    /// Returns whether a function has left the `.await` of the `earlier` stack, because its future was ready after all.
    fn has_continued(&self, earlier: &[StackFrame], later: &[StackFrame]) -> bool {
        let fork = earlier.iter().rev().zip(later.iter().rev()).find(|(one, other)| one != other);
        fork.is_some_and(|(one, other)| one.function == other.function && self.await_at(one).is_some())
    }

    /// Returns the lines with an `.await`: the last one of the user before a package, and all within it.
    fn awaiting_lines(&self, frames: &[StackFrame]) -> Vec<String> {
        let mut own = frames.split(|frame| self.is_simulator(frame) && frame.file.ends_with("/cancellable.rs"));
        let awaits = |frame, is_user| self.is_user_code(frame) == is_user && self.await_at(frame).is_some();
        let package = own.next().and_then(|own| own.iter().rposition(|frame| awaits(frame, false))).unwrap_or(0);
        let user = (package..frames.len()).find(|at| awaits(&frames[*at], true));
        let called = frames[..user.map_or(frames.len(), |at| at + 1)].iter().rev();
        let mut lines: Vec<String> = called.filter_map(|frame| self.await_at(frame)).collect();
        lines.dedup();
        lines
    }

    /// Describes the line of a frame, if the program awaits there.
    fn await_at(&self, frame: &StackFrame) -> Option<String> {
        let code = self.is_program(frame).then(|| self.code_at(frame))?.filter(|code| code.contains(".await"))?;
        Some(format!("`{}{code}`   {}", if code.starts_with([')', '}']) { "…" } else { "" }, self.location(frame)))
    }
}
