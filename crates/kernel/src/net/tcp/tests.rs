//! Tests of TCP without a simulation: each mechanism by itself, and all of them under random operations.

#![expect(clippy::redundant_closure_for_method_calls, reason = "a method of `Side` is not generic over its lifetime")]

mod lifecycle;
mod loss;
mod property;
mod watch;
mod wire;
