//! Fuzzes the parser for recorded histories.
#![no_main]

use libfuzzer_sys::{Corpus, fuzz_target};

fuzz_target!(|data: &[u8]| -> Corpus { tumult_fuzz::keep(tumult_fuzz::history(data)) });
