//! Fuzzes the decoders of HTTP/1.1, HTTP/2 with gRPC, NATS and TLS.
#![no_main]

use libfuzzer_sys::fuzz_target;
use tumult_fuzz::decoders::{SERVICES, check};

fuzz_target!(|data: &[u8]| check(SERVICES, data));
