//! Records evidence that determines a test's verdict.
//!
//! A test passes only if its runs have exercised what it declares. A fault that never took effect or an operation that never
//! succeeded causes a warning, and `TUMULT_STRICT=1` turns warnings into failures. `docs/reference/verdicts.md` lists the rules.

pub use tumult_scenario::verdict::{allow, record_read, record_write};
