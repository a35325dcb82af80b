//! Scales the severity of faults that have an amount, such as a probability or a delay. Used to find the smallest
//! amount that still makes a run fail.

use std::time::Duration;

use super::What;
use tumult_base::{Bandwidth, Probability, saturating_secs};

/// The field of a fault that determines its severity.
pub(super) enum Amount<'a> {
    Probability(&'a mut Probability),
    Delay(&'a mut Duration),
    /// A limit, which is weaker if it is higher.
    Bandwidth(&'a mut Bandwidth),
    /// The offset of a clock, in nanoseconds.
    Offset(&'a mut i64),
    /// The drift of a clock, in parts per million.
    Rate(&'a mut i64),
}

impl What {
    /// Returns the fault with its amount multiplied by `share` (0 to 1); `None` if the fault has no amount.
    pub fn weakened(&self, share: f64) -> Option<Self> {
        let some = |n: i64| (n as f64 * share) as i64;
        let mut what = self.clone();
        match what.amount_mut()? {
            Amount::Probability(p) => *p = Probability::new(p.get() * share).ok()?,
            Amount::Delay(d) => *d = saturating_secs(d.as_secs_f64() * share),
            Amount::Bandwidth(limit) => *limit = Bandwidth::bytes_per_second((limit.get() as f64 / share) as u64),
            Amount::Offset(ns) => *ns = some(*ns / 1_000_000) * 1_000_000,
            Amount::Rate(ppm) => *ppm = some(*ppm),
        }
        Some(what)
    }

    /// Returns the amount as text, for the faults that [`What::weakened`] can scale.
    pub fn amount(&self) -> Option<String> {
        Some(match self.clone().amount_mut()? {
            Amount::Probability(p) => format!("{:.3}", p.get()),
            Amount::Delay(d) => format!("{} ms", d.as_millis()),
            Amount::Bandwidth(limit) => limit.to_string(),
            Amount::Offset(ns) => format!("{} ms", *ns / 1_000_000),
            Amount::Rate(ppm) => format!("{ppm} ppm"),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::fault::Plan;

    fn what(text: &str) -> What {
        let plan: Plan = format!("f1 at 1s {text}").parse().unwrap();
        plan.iter().next().unwrap().what.clone()
    }

    #[test]
    fn amounts_are_scaled_and_formatted() {
        for (text, half) in [
            ("clock a -800ms", "-400 ms"),
            ("drift a +200ppm", "100 ppm"),
            ("loss a <-> b 0.5", "0.250"),
            ("delay a <-> b 100ms", "50 ms"),
            ("cpu-theft a 0.9", "0.450"),
            ("throttle everyone 1000B/s", &what("throttle everyone 2000B/s").amount().unwrap()),
        ] {
            assert_eq!(what(text).weakened(0.5).and_then(|w| w.amount()).as_deref(), Some(half), "{text}");
            assert_eq!(what(text).weakened(1.0).unwrap(), what(text), "{text}");
        }
        assert_eq!((what("kill a").weakened(0.5), what("kill a").amount()), (None, None));
    }
}
