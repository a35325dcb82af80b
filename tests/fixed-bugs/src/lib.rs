//! Published bugs of real crates, kept as fixed failure modes in `tests`.
