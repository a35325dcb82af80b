//! Draws extreme values, and keeps them for the message of a failure.

use std::cell::RefCell;
use std::fmt::{Debug, Write as _};
use std::time::Duration;

use tumult_sim::trace::{Key, Stream};
use tumult_sim::{Bytes, Seed};

pub(crate) struct Pick {
    pub(crate) seed: u64,
    stream: RefCell<Stream>,
    calls: RefCell<String>,
}

impl Pick {
    pub(crate) fn new(seed: u64) -> Self {
        Self { seed, stream: RefCell::new(Key::root(Seed(seed)).stream()), calls: RefCell::default() }
    }

    /// Returns the setters that were chosen, each with its values.
    pub(crate) fn calls(&self) -> String {
        self.calls.borrow().clone()
    }

    /// Chooses up to `most` of the named setters. The first ones of consecutive seeds are all setters in turn.
    pub(crate) fn apply<S: Copy>(&self, most: u64, setters: &[(&str, S)], mut apply: impl FnMut(S)) {
        let below = |n: u64| self.stream.borrow_mut().below(n);
        let all = setters.len() as u64;
        for n in 0..=below(most) {
            // The values of a repeated setter can add up.
            let is_first = n == 0 || below(3) == 0;
            let (name, setter) = setters[if is_first { self.seed % all } else { below(all) } as usize];
            write!(self.calls.borrow_mut(), " [{name}]").unwrap();
            apply(setter);
        }
    }

    pub(crate) fn of<T: Copy + Debug>(&self, values: &[T]) -> T {
        let value = *self.stream.borrow_mut().choose(values).unwrap();
        write!(self.calls.borrow_mut(), " {value:?}").unwrap();
        value
    }

    pub(crate) fn duration(&self) -> Duration {
        let ns = Duration::from_nanos;
        self.of(&[ns(0), ns(1), ns(2_000_000), ns(1 << 61), ns(1 << 63), ns(u64::MAX - 1), ns(u64::MAX), Duration::MAX])
    }

    pub(crate) fn u64(&self) -> u64 {
        self.of(&[0, 1, 2, 1 << 32, (1 << 63) - 1, 1 << 63, u64::MAX])
    }

    pub(crate) fn u32(&self) -> u32 {
        self.of(&[0, 1, 2, 1 << 31, u32::MAX])
    }

    pub(crate) fn usize(&self) -> usize {
        self.u64() as usize
    }

    pub(crate) fn i64(&self) -> i64 {
        self.of(&[i64::MIN, -1_000_000, -999_999, -1, 0, 999_999, i64::MAX])
    }

    pub(crate) fn bytes(&self) -> Bytes {
        Bytes(self.u64())
    }

    pub(crate) fn f64(&self) -> f64 {
        self.of(&[f64::NAN, f64::NEG_INFINITY, -1.0, -0.0, f64::MIN_POSITIVE, 1.0, 1e13, 1e22, f64::MAX, f64::INFINITY])
    }

    /// Returns a probability, which is mostly valid.
    pub(crate) fn p(&self) -> f64 {
        self.of(&[f64::NAN, -0.0, 0.0, f64::MIN_POSITIVE, 0.5, 1.0 - f64::EPSILON, 1.0, 1.0, 1.0 + f64::EPSILON])
    }
}
