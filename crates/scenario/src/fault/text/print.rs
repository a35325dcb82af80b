//! Prints plans.

use std::fmt;

use super::duration::print;
use super::lex::{name, quoted};
use crate::fault::{Between, Condition, ConditionInternals as _, Plan, PlannedFault, What, When};
use crate::requests::Pattern;
use tumult_base::nanos;

impl fmt::Display for Plan {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.iter().try_for_each(|fault| writeln!(f, "{fault}"))
    }
}

impl fmt::Display for PlannedFault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {} {}", name(&self.id), self.when, self.what)?;
        self.lasts.map_or(Ok(()), |d| write!(f, " for {}", print(nanos(d))))
    }
}

impl fmt::Display for When {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::At(t) => write!(f, "at {t}"),
            Self::On(condition) => write!(f, "on {condition}"),
        }
    }
}

impl fmt::Display for Condition<String> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.pattern() {
            Some(pattern) => write!(f, "{pattern}")?,
            None => write!(f, "point {}", name(&self.point))?,
        }
        if let Some(process) = &self.by {
            write!(f, " by {}", name(process))?;
        }
        write!(f, " #{}", self.nth)
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", if self.reply.is_some() { "reply" } else { "request" }, quoted(&self.request))?;
        let clauses = [
            ("with", self.reply.as_deref().filter(|it| !it.is_empty()).map(quoted)),
            ("after", self.after.as_deref().map(quoted)),
            ("to", self.to.as_deref().map(name)),
            ("during", self.is_of_startup.then(|| "startup".into())),
            ("plus", self.delay.map(|delay| print(nanos(delay)))),
        ];
        clauses.into_iter().try_for_each(|(word, text)| text.map_or(Ok(()), |text| write!(f, " {word} {text}")))
    }
}

impl fmt::Display for What {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}", self.kind())?;
        self.print_fields(f)
    }
}

impl fmt::Display for Between {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Two(a, b) => write!(f, "{} <-> {}", name(a), name(b)),
            Self::Everyone => f.write_str("everyone"),
        }
    }
}
