//! Parses the tokens of `#[test(…)] fn …` or `#[experiment(…)] fn …` to an [`Entry`].

use proc_macro2::TokenStream;
use syn::{ItemFn, Path};

use super::Kind;
use crate::{
    args::{Args, CHECKED, CRATE, Key, SEEDS},
    errors::Errors,
    function,
    search::{ISOLATED, KEYS, SCHEDULE, SEARCH, SearchKeys},
};

/// A test or experiment as the user wrote it, before validation.
pub(super) struct Entry {
    pub(super) keys: SearchKeys,
    pub(super) library: Path,
    pub(super) function: ItemFn,
}

/// Parses the attribute and its function. Returns `None` if the item is not a function.
pub(super) fn parse(kind: Kind, attr: TokenStream, item: TokenStream, errors: &mut Errors) -> Option<Entry> {
    let shape = kind.shape();
    let args = Args::parse(shape.attribute, known(kind), attr, errors);
    let keys = SearchKeys::parse(&args, errors);
    let library = args.library(errors);
    let function = function::parse(item, shape, errors)?;
    Some(Entry { keys, library, function })
}

/// Returns the keys that the attribute accepts.
const fn known(kind: Kind) -> &'static [Key] {
    match kind {
        Kind::Test => &KEYS,
        Kind::Experiment => &[SEEDS, SCHEDULE, SEARCH, ISOLATED, CHECKED, CRATE],
    }
}
