//! Lists findings for a terminal.

use std::fmt;

use super::{Finding, Findings, Part, Standing};
use tumult_base::{VecMap, counted};

/// Maximum number of lines of a story. Its steps are never cut.
const STORY_MAX: usize = 20;

impl Findings {
    /// Counts the findings, as in "2 new failure modes, 1 for review".
    pub fn headline(&self) -> String {
        let [new, review] = [Standing::New, Standing::Review].map(|standing| self.with(&standing).count());
        let others = [(review, "for review"), (self.list.len() - new - review, "known")];
        let others =
            others.into_iter().filter(|(count, _)| *count > 0).map(|(count, words)| format!("{count} {words}"));
        let first = if new == 0 { "no new failure mode".into() } else { counted(new, "new failure mode") };
        [first].into_iter().chain(others).collect::<Vec<_>>().join(", ")
    }

    /// Returns the number of directed cases that have not run.
    pub fn remaining(&self) -> u64 {
        let directed = self.coverage.iter().filter(|it| it.part.is_directed());
        directed.map(|it| it.planned.saturating_sub(it.tried)).fold(0, u64::saturating_add)
    }

    /// Returns the number of those that belong to the first pass.
    pub fn first_pass_left(&self) -> u64 {
        self.coverage.iter().map(|cases| cases.first_pass_left).fold(0, u64::saturating_add)
    }

    /// Says which cases have run, and which remain.
    pub fn extent(&self) -> String {
        let mut parts = VecMap::<Part, [u64; 2]>::new();
        for it in &self.coverage {
            let [tried, planned] = parts.get_or_default(it.part);
            (*tried, *planned) = (tried.saturating_add(it.tried), planned.saturating_add(it.planned));
        }
        let share = |(part, [tried, planned]): (Part, [u64; 2])| {
            let whole = if part.is_directed() { format!(" of {planned}") } else { String::new() };
            format!("{}: {tried}{whole}", part.name())
        };
        let rest = format!("; run it again to continue with the remaining {}", counted(self.remaining(), "case"));
        let rest = match (self.remaining(), self.first_pass_left()) {
            (0, _) => String::new(),
            (_, 0) => rest,
            (_, left) => format!("{rest}, {left} of them in the first pass"),
        };
        format!("tried {}{rest}", parts.into_iter().map(share).collect::<Vec<_>>().join(", "))
    }
}

impl fmt::Display for Findings {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        writeln!(f, "{}", self.headline())?;
        self.list.iter().try_for_each(|finding| write!(f, "\n{finding}"))?;
        write!(f, "{}{}", if self.list.is_empty() { "" } else { "\n" }, self.extent())?;
        self.next_steps.iter().try_for_each(|(label, text)| write!(f, "\n {label:<7} {text}"))
    }
}

impl fmt::Display for Standing {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::New => f.write_str("new"),
            Self::Review => f.write_str("for review"),
            Self::Open(mode) => write!(f, "kept as {mode}"),
            Self::Accepted(why) => write!(f, "accepted ({why})"),
        }
    }
}

impl fmt::Display for Finding {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self { id, standing, .. } = self;
        if standing.is_known() {
            return writeln!(f, "finding {id}: {standing}: {}", self.key.symptom);
        }
        writeln!(f, "finding {id}: {standing}, in {}", counted(self.runs, "run"))?;
        let guard = self.guard();
        let one = std::slice::from_ref;
        let mut story = self.story.clone();
        let steps = self.comparison.as_ref().and_then(|comparison| comparison.lines().pop());
        let shown =
            story.iter().position(|line| Some(line) == steps.as_ref()).map_or(0, |last| last + 1).max(STORY_MAX - 1);
        if story.len() > shown + 1 {
            let rest = story.drain(shown..).len();
            story.push(format!("… and {rest} more lines on the page"));
        }
        let triggers = self.trigger.iter().map(|trigger| format!("trigger: {trigger}"));
        let condition: Vec<String> = [self.condition.clone()].into_iter().chain(triggers).collect();
        for (label, lines) in [
            ("WHAT", one(&self.sentence)),
            ("IF", &condition),
            ("STORY", &story),
            ("GUARD", guard.as_slice()),
            ("REPLAY", one(&self.replay)),
        ] {
            for (n, line) in lines.iter().enumerate() {
                writeln!(f, " {:<7} {line}", if n == 0 { label } else { "" })?;
            }
        }
        Ok(())
    }
}
