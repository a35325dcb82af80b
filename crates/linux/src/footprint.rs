//! Changes to the operating system process that unmodified programs need while they run (traps for operations that
//! bypass libc, and C's standard streams) or make themselves (the panic hook).
//!
//! A run makes these changes when its first program starts. It undoes them whenever it returns to the test, which may
//! then start real programs, read the clock at full speed and print. No other thread runs unmodified programs
//! meanwhile, as such runs of one operating system process take turns.

use std::cell::Cell;

use super::arch::traps;
use super::calls::stdio;
use tumult_interpose as interpose;
use tumult_runtime::runtime::hook;

thread_local! {
    static OCCUPIED: Cell<bool> = const { Cell::new(false) };
}

/// Makes the changes. Returns false if the calling kernel thread has made them already.
pub(super) fn occupy() -> bool {
    if OCCUPIED.replace(true) {
        return false;
    }
    interpose::outside(|| {
        traps::begin();
        stdio::begin();
    });
    true
}

/// Undoes the changes.
pub(super) fn vacate() {
    if OCCUPIED.replace(false) {
        interpose::outside(|| {
            stdio::end();
            traps::end();
            hook::repair();
        });
    }
}
