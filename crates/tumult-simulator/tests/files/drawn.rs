//! Drawn experiments whose right verdict follows from their numbers. All times are in milliseconds.

use tumult_sim::Seed;
use tumult_sim::trace::{Key, Stream};

use crate::{STORE, run};

/// More than the network and the start of the server take.
const MARGIN: u64 = 15;
/// The time after which TCP repeats the first packet of a connection.
const RETRY: u64 = 1_000;

#[derive(Debug)]
struct Case {
    warmup: u64,
    baseline: u64,
    during: u64,
    every: u64,
    timeout: u64,
    /// The time that the server takes for an answer.
    delay: u64,
    forgets: bool,
    verifies: bool,
    fault: &'static str,
    at: u64,
    lasts: u64,
    measure: &'static str,
    when: &'static [&'static str],
}

fn one_of<T: Copy>(stream: &mut Stream, all: &[T]) -> T {
    *stream.choose(all).unwrap()
}

impl Case {
    fn draw(s: &mut Stream) -> Self {
        let during = one_of(s, &[100, 450, 1_000, 2_300, 4_000]);
        let at = during * one_of(s, &[0, 0, 1, 5, 8]) / 10;
        Self {
            warmup: one_of(s, &[0, 100, 1_000]),
            baseline: one_of(s, &[500, 1_000, 1_700, 3_000, 5_000]),
            every: one_of(s, &[40, 100, 130, 250, 500]),
            timeout: one_of(s, &[50, 200, 500, 900, 1_500, 3_000]),
            delay: one_of(s, &[1, 1, 1, 70, 320]),
            forgets: one_of(s, &[false, true]),
            verifies: one_of(s, &[false, true]),
            fault: one_of(s, &["kill db", "isolate db", "pause db", "delay load <-> db 60ms"]),
            lasts: one_of(s, &[30, 300, 1_200, 9_000, 9_000]).min(during - at),
            measure: one_of(s, &["availability", "latency_ms", "value"]),
            when: one_of(s, &[&["before", "during", "after"][..], &["during"], &["before", "after"]]),
            during,
            at,
        }
    }

    fn text(&self) -> String {
        let Self { warmup, baseline, during, every, timeout, delay, fault, at, lasts, measure, when, .. } = self;
        let data = if self.forgets { "forgets" } else { "keeps" };
        let verify = if self.verifies { "verify" } else { "# verify" };
        let (expect, limit) = match *measure {
            "value" => (r":(\d+)", "equals = '12345678'".to_owned()),
            "latency_ms" => ("678", format!("max = {}", self.longest_accepted())),
            _ => ("678", "min = 1".to_owned()),
        };
        format!(
            r#"title = "drawn {every} {timeout} {at}"
            seeds = 1
            faults = ["at {at}ms {fault} for {lasts}ms"]
            phases = {{ warmup = "{warmup}ms", baseline = "{baseline}ms", during = "{during}ms" }}
            machines = [{{ name = "db", command = [{:?}, "{delay}", "{data}"], ready.port = 7000 }}]
            hypotheses = [{{ title = "claim", of = "load", measure = "{measure}", {limit}, when = {when:?} }}]
            [[workload]]
            name = "load"
            every = "{every}ms"
            request = {{ tcp = "db:7000", send = "SET {{n}}\n", expect = '{expect}', timeout = "{timeout}ms" }}
            {verify} = {{ tcp = "db:7000", send = "GET {{n}}\n", expect = "yes", timeout = "{timeout}ms" }}"#,
            *STORE
        )
    }

    /// Returns the longest time of a request with which the hypothesis holds.
    fn longest_accepted(&self) -> u64 {
        if self.measure == "latency_ms" { self.timeout.min(self.delay + 100) } else { self.timeout }
    }

    /// Returns the right exit status, unless it depends on the exact times of requests.
    fn status(&self) -> Option<i32> {
        let Self { baseline, during, every, timeout, delay, .. } = *self;
        let judges_during = self.when.contains(&"during");
        if timeout > baseline || judges_during && every > during {
            return Some(2);
        }
        if delay > timeout || self.verifies && self.forgets && self.fault == "kill db" {
            return Some(1);
        }
        if judges_during && !self.holds_in_during()? {
            return Some(1);
        }
        // Otherwise the last check reaches back to the faults.
        (baseline > every + MARGIN).then_some(0)
    }

    fn holds_in_during(&self) -> Option<bool> {
        let Self { during, every, delay, at, lasts, .. } = *self;
        // Some request begins within the fault, and at least this long before its end.
        let rest = lasts.saturating_sub(every + MARGIN);
        // The least and the most that the fault adds to the slowest request. A request crosses the link four times.
        let (least, most) = match self.fault.split(' ').next()? {
            "kill" => return (rest > 0).then_some(false),
            "isolate" | "pause" if lasts == during => return Some(false),
            "isolate" => (if rest > 0 { rest.max(RETRY) } else { 0 }, 2 * lasts + RETRY),
            "pause" => (rest, lasts),
            _ => (rest.min(180), 240),
        };
        let is_observed = at > every + MARGIN || during > every + delay + most + MARGIN;
        if delay + least > self.longest_accepted() {
            return Some(false);
        }
        (delay + most + MARGIN < self.longest_accepted() && is_observed).then_some(true)
    }
}

/// `TUMULT_TEST_CASES` sets the number of cases.
#[test]
fn verdict_of_a_drawn_experiment_is_right() {
    let count = std::env::var("TUMULT_TEST_CASES").map_or(40, |cases| cases.parse().unwrap());
    let cases = (0..).map(|seed| Case::draw(&mut Key::root(Seed(seed)).stream()));
    let mut statuses = [0; 3];
    for (status, case) in cases.filter_map(|case| Some((case.status()?, case))).take(count) {
        let ran = run("drawn.toml", case.text(), &[("TUMULT_CHECK", "off")]);
        let is_verdict = status != 1 || ["hypothesis 1", "LOST_EFFECT"].iter().any(|id| ran.report.contains(id));
        assert!(ran.code == status && is_verdict, "expected {status} for\n{}\n{}", case.text(), ran.report);
        statuses[status as usize] += 1;
    }
    println!("passed, failed and refused: {statuses:?}");
    assert!(statuses.iter().all(|cases| *cases > 0));
}
