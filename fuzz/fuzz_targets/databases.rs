//! Fuzzes the decoders of PostgreSQL, MySQL and Redis, and the SQL lexer.
#![no_main]

use libfuzzer_sys::fuzz_target;
use tumult_fuzz::decoders::{DATABASES, check};

fuzz_target!(|data: &[u8]| check(DATABASES, data));
