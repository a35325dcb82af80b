//! Tests of reports about whole runs.

mod causes;
mod exports;
mod how;
