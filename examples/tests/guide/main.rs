//! The shorter examples of the pages in `docs/`.

mod faults;
mod migrated;
mod overload;
mod paid_once;
mod payments;
mod recovery;
