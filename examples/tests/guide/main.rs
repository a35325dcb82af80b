//! The shorter examples of the pages in `docs/`.

mod faults;
mod first_search;
mod migrated;
mod overload;
mod paid_once;
mod payments;
mod recovery;
