//! [`Site`]: a source location, for reports.

use std::fmt;
use std::panic::Location;

/// A source location: file, line and column.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Site(&'static Location<'static>);

impl Site {
    /// Returns the location of the caller of the current function, if both are `#[track_caller]`.
    #[track_caller]
    #[inline]
    pub const fn caller() -> Self {
        Self(Location::caller())
    }
    /// Returns the path of the source file, as passed to the compiler.
    pub const fn file(self) -> &'static str {
        self.0.file()
    }
    /// Returns the line, from 1.
    pub const fn line(self) -> u32 {
        self.0.line()
    }
    /// Returns the column, from 1.
    pub const fn column(self) -> u32 {
        self.0.column()
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.file(), self.line())
    }
}
