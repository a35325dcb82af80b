//! No code. `Cargo.toml` enables features.
