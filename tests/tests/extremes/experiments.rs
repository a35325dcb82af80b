//! The setters of an experiment.

use std::time::Duration;

use tumult_sim::experiments::{Estimate, Probe, Unit};
use tumult_sim::{Experiment, Fault, failure_modes};

use super::pick::Pick;
use super::setters::setters;

const SECOND: Duration = Duration::from_secs(1);

type OfExperiment = fn(&mut Experiment<'_>, &Pick);

const OF_EXPERIMENT: &[(&str, OfExperiment)] = setters! { |e, x|
    e.baseline(x.duration());
    e.during(x.duration());
    e.recovery_target(x.duration());
    e.warmup(x.u32());
    e.min_samples(x.usize());
    e.recovered_after(x.usize());
    e.estimate(Estimate::degraded().recovery(x.duration()));
    e.estimate(Estimate::degraded().recovery_s(x.f64()));
    e.estimate(Estimate::degraded().degradation(x.f64()));
    e.estimate(Estimate::degraded().confidence(x.p()));
    probe(e, x, x.duration());
    probe(e, x, SECOND).mean_stddev(x.f64());
    probe(e, x, SECOND).tolerance(x.f64());
};

fn probe<'a>(e: &'a mut Experiment<'_>, x: &Pick, interval: Duration) -> &'a mut Probe {
    e.probe(format!("probe{}", x.calls().len()), Unit::Gauge, interval, || 1.0)
}

#[test]
fn experiments_accept_or_refuse_extreme_values() {
    super::check(30 * OF_EXPERIMENT.len() as u64, |x| {
        failure_modes::journal(x.seed, "extreme values", |e| {
            let worker = e.process("worker", std::future::pending::<()>);
            e.trigger(Fault::pause(worker).lasting(x.of(&[SECOND, SECOND, Duration::MAX])));
            if x.of(&[false, true]) {
                probe(e, x, SECOND);
            }
            x.apply(2, OF_EXPERIMENT, |set| set(e, x));
            || ()
        });
    });
}
