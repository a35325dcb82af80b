//! Latency distributions. Each sample takes one 64-bit random number.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use tumult_base::{nanos, scale_draw as scale, unit_draw as unit};

/// The latency of packets from one process to another.
#[derive(Clone, Copy, Debug, PartialEq, Serialize, Deserialize)]
pub enum Latency {
    /// The same latency for every packet.
    Constant(Duration),
    /// Uniformly distributed between the two durations.
    Uniform(Duration, Duration),
    /// A minimum plus an exponentially distributed delay.
    Exponential {
        /// The minimum latency.
        floor: Duration,
        /// The mean of the exponential part.
        mean: Duration,
    },
    /// Log-normally distributed: most packets are near the median, and a few take much longer.
    LogNormal {
        /// The median latency.
        median: Duration,
        /// The standard deviation of the logarithm of the latency.
        sigma: f64,
    },
}

impl Latency {
    /// Creates a constant latency of `ms` milliseconds.
    pub const fn ms(ms: u64) -> Self {
        Self::Constant(Duration::from_millis(ms))
    }

    /// Creates a latency that is uniformly distributed between `low` and `high` milliseconds.
    ///
    /// # Panics
    /// Panics if a value is negative or not finite, or if `high` is less than `low`.
    #[track_caller]
    pub fn uniform_ms(low: f64, high: f64) -> Self {
        assert!(low <= high, "invalid latency `uniform_ms({low}, {high})`: the first value must not exceed the second");
        Self::Uniform(millis(low), millis(high))
    }

    /// Creates a log-normal latency from its median in milliseconds and the standard deviation `sigma` of its
    /// logarithm. With a `sigma` of 0.5, one packet in a hundred takes more than 3.2 times the median.
    ///
    /// # Panics
    /// Panics if a value is negative or not finite.
    #[track_caller]
    pub fn lognormal_ms(median: f64, sigma: f64) -> Self {
        assert!(
            sigma.is_finite() && sigma >= 0.0,
            "invalid latency sigma `{sigma}`: it must be finite and not negative"
        );
        Self::LogNormal { median: millis(median), sigma }
    }

    /// Creates a latency from a minimum `floor` and the `mean` of an additional exponential delay, in milliseconds.
    ///
    /// # Panics
    /// Panics if a value is negative or not finite.
    #[track_caller]
    pub fn exponential_ms(floor: f64, mean: f64) -> Self {
        Self::Exponential { floor: millis(floor), mean: millis(mean) }
    }

    /// Converts the latency to the form that is sampled, in nanoseconds.
    pub(super) fn compile(&self) -> Sampler {
        match *self {
            Self::Constant(d) => Sampler::Uniform { low: nanos(d), span: 0 },
            Self::Uniform(low, high) => {
                Sampler::Uniform { low: nanos(low), span: nanos(high).saturating_sub(nanos(low)) }
            }
            Self::Exponential { floor, mean } => Sampler::Exponential { floor: nanos(floor), mean: nanos(mean) as f64 },
            Self::LogNormal { median, sigma } => Sampler::LogNormal { median: nanos(median) as f64, sigma },
        }
    }
}

/// A latency in the form that is sampled for each packet.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(super) enum Sampler {
    Uniform { low: u64, span: u64 },
    Exponential { floor: u64, mean: f64 },
    LogNormal { median: f64, sigma: f64 },
}

impl Sampler {
    /// Returns the highest latency that can be sampled, if there is one.
    pub(super) const fn highest(&self) -> Option<Duration> {
        match *self {
            Self::Uniform { low, span } => Some(Duration::from_nanos(low + span.saturating_sub(1))),
            Self::Exponential { .. } | Self::LogNormal { .. } => None,
        }
    }

    /// Maps a uniform 64-bit random number to a latency in nanoseconds, by the inverse of the distribution. So each
    /// sample needs only one random number.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub(super) fn sample(&self, draw: u64) -> u64 {
        match *self {
            Self::Uniform { low, span } => low + scale(draw, span),
            Self::Exponential { floor, mean } => floor.saturating_add(exponential(mean, draw)),
            Self::LogNormal { median, sigma } => log_normal(median, sigma, draw),
        }
    }
}

#[inline(never)]
fn exponential(mean: f64, draw: u64) -> u64 {
    (mean * -libm::log(1.0 - unit(draw))) as u64
}

#[inline(never)]
fn log_normal(median: f64, sigma: f64, draw: u64) -> u64 {
    (median * libm::exp(sigma * normal(draw)).min(1e6)) as u64
}

impl Default for Latency {
    /// Returns the latency of a local network: 0.5 to 1.5 ms.
    fn default() -> Self {
        Self::Uniform(Duration::from_micros(500), Duration::from_micros(1500))
    }
}

#[track_caller]
fn millis(ms: f64) -> Duration {
    Duration::try_from_secs_f64(ms / 1e3)
        .unwrap_or_else(|_| panic!("invalid latency `{ms:?}` ms: it must be between 0 and 1e22"))
}

/// Returns a standard normal variate by the trigonometric Box–Muller transform (Box & Muller 1958). The high half of
/// `draw` is the radius, the low half the angle.
fn normal(draw: u64) -> f64 {
    let radius = (f64::from((draw >> 32) as u32) + 1.0) / 4_294_967_297.0;
    let angle = f64::from(draw as u32) / 4_294_967_296.0;
    libm::sqrt(-2.0 * libm::log(radius)) * libm::cos(2.0 * std::f64::consts::PI * angle)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::{Key, Seed};

    fn samples(latency: Latency) -> Vec<f64> {
        let key = Key::root(Seed(1)).counter();
        let mut all: Vec<_> = (0..20_000).map(|n| latency.compile().sample(key.draw(n, 1)) as f64 / 1e6).collect();
        all.sort_by(f64::total_cmp);
        all
    }

    #[test]
    fn latency_samples_match_their_distribution() {
        let uniform = samples(Latency::uniform_ms(1.0, 3.0));
        assert!(uniform[0] >= 1.0 && *uniform.last().unwrap() < 3.0);
        assert!((uniform[10_000] - 2.0).abs() < 0.05);
        let lognormal = samples(Latency::lognormal_ms(2.0, 0.5));
        assert!((lognormal[10_000] - 2.0).abs() < 0.05, "median {}", lognormal[10_000]);
        assert!((lognormal[19_800] / 2.0 - 3.2).abs() < 0.2, "99th {}", lognormal[19_800]);
        let tail = samples(Latency::exponential_ms(1.0, 2.0));
        let mean = tail.iter().sum::<f64>() / 20_000.0;
        assert!(tail[0] >= 1.0 && (mean - 3.0).abs() < 0.1, "mean {mean}");
    }

    #[test]
    fn invalid_latency_is_named_in_the_panic() {
        let caught = std::panic::catch_unwind(|| Latency::lognormal_ms(-2.0, 0.5)).unwrap_err();
        assert!(caught.downcast_ref::<String>().unwrap().contains("-2"));
    }
}
