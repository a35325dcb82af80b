//! Tests of the processor sharing, against values computed by hand and against a simple model.

use proptest::prelude::*;

use super::*;
use crate::task::TaskId;

const A: ProcessId = ProcessId(0);
const B: ProcessId = ProcessId(1);
const S: Duration = Duration::from_secs(1);

fn at(ms: u64) -> Time {
    Time::from_nanos(ms * 1_000_000)
}

fn waiter(n: u64) -> Waiter {
    Waiter::Task(TaskId::from_bits(n))
}

fn begin(cpu: &mut Cpu, now: Time, process: ProcessId, work: Duration, n: u64) -> JobId {
    cpu.begin(now, process, work, waiter(n))
}

/// Runs until all jobs are done. Returns the completion time in nanoseconds and the number of each.
fn run(cpu: &mut Cpu) -> Vec<(u64, u64)> {
    let mut all = vec![];
    while let Some(now) = cpu.next_at() {
        for (_, waiter) in cpu.finish(now) {
            let Some(Waiter::Task(id)) = waiter else { unreachable!() };
            all.push((now.as_nanos(), id.bits()));
        }
    }
    all
}

#[test]
fn job_alone_on_a_core_takes_its_requested_time() {
    let mut cpu = Cpu::new(2);
    begin(&mut cpu, at(5), A, S, 1);
    begin(&mut cpu, at(6), A, Duration::from_nanos(7), 2);
    assert_eq!(run(&mut cpu), [(6_000_007, 2), (1_005_000_000, 1)]);
    assert_eq!(cpu.used(at(2_000), A), S + Duration::from_nanos(7));
}

#[test]
fn jobs_share_the_cores_evenly_while_they_overlap() {
    let mut cpu = Cpu::new(1);
    begin(&mut cpu, at(0), A, S, 1);
    begin(&mut cpu, at(500), B, S, 2);
    // Job 1 runs alone for 0.5 s, then both run at half speed until job 1 is done at 1.5 s.
    assert_eq!(run(&mut cpu), [(1_500_000_000, 1), (2_000_000_000, 2)]);
    let mut cpu = Cpu::new(4);
    for n in 0..8 {
        begin(&mut cpu, at(0), A, S, n);
    }
    assert!(run(&mut cpu).iter().all(|(t, _)| *t == 2_000_000_000), "eight jobs on four cores take twice as long");
}

#[test]
fn theft_slows_every_core() {
    let mut cpu = Cpu::new(4);
    cpu.steal(at(0), A, 950_000);
    begin(&mut cpu, at(0), A, S, 1);
    assert_eq!(run(&mut cpu), [(20_000_000_000, 1)], "the job takes 20 times as long, although three cores are idle");
    assert_eq!(cpu.used(at(20_000), A), S, "stolen time is not charged to the process");
}

#[test]
fn theft_affects_only_the_remaining_work() {
    let mut cpu = Cpu::new(1);
    begin(&mut cpu, at(0), A, S, 1);
    cpu.steal(at(500), B, 900_000);
    assert_eq!(cpu.next_at(), Some(at(5_500)));
    cpu.steal(at(1_500), B, 0);
    assert_eq!(run(&mut cpu), [(1_900_000_000, 1)], "0.5 s at full speed, 1 s at a tenth, 0.4 s at full speed");
}

#[test]
fn greatest_of_several_thefts_applies() {
    let mut cpu = Cpu::new(1);
    cpu.steal(at(0), A, 500_000);
    cpu.steal(at(0), B, 900_000);
    begin(&mut cpu, at(0), A, S, 1);
    assert_eq!(cpu.next_at(), Some(at(10_000)));
    cpu.steal(at(0), B, 0);
    assert_eq!(cpu.next_at(), Some(at(2_000)));
}

#[test]
fn jobs_stop_while_all_cpu_time_is_stolen() {
    let mut cpu = Cpu::new(4);
    cpu.steal(at(0), A, 1_000_000);
    begin(&mut cpu, at(0), A, S, 1);
    assert_eq!(cpu.next_at(), None);
    cpu.steal(at(9_000), A, 0);
    assert_eq!(cpu.next_at(), Some(at(10_000)));
}

#[test]
fn frozen_jobs_leave_the_cores_to_others() {
    let mut cpu = Cpu::new(1);
    begin(&mut cpu, at(0), A, S, 1);
    begin(&mut cpu, at(0), B, S, 2);
    cpu.freeze(at(1_000), A, true);
    assert_eq!(cpu.next_at(), Some(at(1_500)), "the other job has the core alone");
    assert_eq!(cpu.finish(at(1_500)).len(), 1);
    assert_eq!((cpu.next_at(), cpu.used(at(3_000), A)), (None, S / 2));
    cpu.freeze(at(3_000), A, false);
    assert_eq!(run(&mut cpu), [(3_500_000_000, 1)]);
}

#[test]
fn cancelled_jobs_free_the_cores_and_are_charged_for_used_time() {
    let mut cpu = Cpu::new(1);
    let given_up = begin(&mut cpu, at(0), A, S, 1);
    begin(&mut cpu, at(0), A, S, 2);
    begin(&mut cpu, at(0), B, S, 3);
    assert!(cpu.cancel(at(300), given_up).is_some());
    assert!(cpu.cancel(at(300), given_up).is_none());
    assert_eq!(cpu.end(at(500), A).len(), 1, "A has one job left");
    assert_eq!(cpu.used(at(500), A), Duration::from_millis(300));
    assert_eq!(run(&mut cpu), [(1_300_000_000, 3)]);
}

#[test]
fn utilization_includes_jobs_and_theft() {
    let mut cpu = Cpu::new(4);
    assert!(cpu.utilization().abs() < 1e-9);
    begin(&mut cpu, at(0), A, S, 1);
    assert!((cpu.utilization() - 0.25).abs() < 1e-9);
    cpu.steal(at(0), A, 900_000);
    assert!((cpu.utilization() - 0.925).abs() < 1e-9);
}

proptest! {
    /// Compares jobs that start at random times with a model that steps from one change of the load to the next.
    #[test]
    fn cpu_sharing_matches_the_fluid_model(
        cores in 1_u32..4,
        jobs in proptest::collection::vec((0_u64..1000, 1_u64..1000), 1..20),
    ) {
        let mut cpu = Cpu::new(cores);
        let mut arrivals: Vec<(u64, u64, u64)> = (0..).zip(&jobs).map(|(n, (t, w))| (*t, *w, n)).collect();
        arrivals.sort_unstable();
        // The model computes in milliseconds, as floating-point numbers.
        let (mut now, mut left, mut expected) = (0.0_f64, Vec::<(f64, u64)>::new(), vec![]);
        let mut rest = arrivals.iter().peekable();
        loop {
            let rate = (f64::from(cores) / left.len().max(1) as f64).min(1.0);
            let done = left.iter().map(|(l, _)| now + l / rate).fold(f64::INFINITY, f64::min);
            let next = rest.peek().map_or(f64::INFINITY, |a| a.0 as f64);
            if done.is_infinite() && next.is_infinite() {
                break;
            }
            let to = done.min(next);
            for (l, _) in &mut left {
                *l -= (to - now) * rate;
            }
            now = to;
            expected.extend(left.iter().filter(|(l, _)| *l < 1e-6).map(|(_, n)| (now, *n)));
            left.retain(|(l, _)| *l >= 1e-6);
            while let Some((_, work, n)) = rest.next_if(|a| a.0 as f64 <= now) {
                left.push((*work as f64, *n));
            }
        }
        let mut actual = vec![];
        let mut arrive = arrivals.iter().peekable();
        loop {
            let done = cpu.next_at();
            match arrive.peek() {
                Some((t, work, n)) if done.is_none_or(|d| at(*t) < d) => {
                    begin(&mut cpu, at(*t), A, Duration::from_millis(*work), *n);
                    arrive.next();
                }
                _ => {
                    let Some(t) = done else { break };
                    for (_, waiter) in cpu.finish(t) {
                        let Some(Waiter::Task(id)) = waiter else { unreachable!() };
                        actual.push((t.as_nanos() as f64 / 1e6, id.bits()));
                    }
                }
            }
        }
        expected.sort_by_key(|e| e.1);
        actual.sort_by_key(|e| e.1);
        prop_assert_eq!(actual.len(), expected.len());
        for (a, e) in actual.iter().zip(&expected) {
            prop_assert!(a.1 == e.1 && (a.0 - e.0).abs() < 1e-3, "{:?} {:?}", a, e);
        }
        let asked: u64 = jobs.iter().map(|j| j.1).sum();
        prop_assert_eq!(cpu.used(at(1_000_000), A), Duration::from_millis(asked), "the work is not conserved");
    }
}
