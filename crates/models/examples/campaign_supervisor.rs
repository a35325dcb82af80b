//! The campaign of the kernel supervisor, as a command: `cargo tumult run dirt fit jepsen`.

#![expect(clippy::disallowed_methods, reason = "measures its own time")]

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use clap::Parser;
use indicatif::{ProgressBar, ProgressStyle};
use tumult_models::artifacts;
use tumult_models::supervisor::Mode;
use tumult_models::supervisor::campaign::{Outcome, Results, Scenario, Settings, charts, measure, run, table};

/// Runs scenarios of failures against a supervised system, as it was measured and with all repairs.
#[derive(Debug, Parser)]
#[command(name = "campaign_supervisor", bin_name = "cargo tumult run campaign_supervisor", max_term_width = 120)]
struct Args {
    /// Scenarios: `dirt`, `fit`, `jepsen`, `wave`, or an ID such as `DIRT01`. The three groups include the wave.
    #[arg(required = true, value_name = "SCENARIO")]
    scenarios: Vec<String>,
    /// Seed of the runs.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of runs of the repaired system, with the seed and those that follow it.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    seeds: u64,
    /// Interval of the watchdog in seconds: 10, 15 or 30.
    #[arg(long, value_name = "SECONDS", default_value_t = 10, value_parser = interval)]
    check_every: u64,
}

fn interval(text: &str) -> Result<u64, String> {
    text.parse().ok().filter(|seconds| [10, 15, 30].contains(seconds)).ok_or_else(|| "expected 10, 15 or 30".into())
}

fn main() -> ExitCode {
    let args = Args::parse();
    match Scenario::select(args.scenarios.iter().map(String::as_str)).and_then(|scenarios| campaign(&args, &scenarios))
    {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs the scenarios in both modes. Returns whether the repaired system has passed all of them.
fn campaign(args: &Args, scenarios: &[Scenario]) -> Result<bool, String> {
    let begun = Instant::now();
    let style = ProgressStyle::with_template("[{bar:40}] {pos}/{len} runs  {msg}").map_err(|e| e.to_string())?;
    let runs = scenarios.len() as u64 * (args.seeds + 1);
    let bar = ProgressBar::new(runs).with_style(style.progress_chars("=> "));
    let check_every = Duration::from_secs(args.check_every);
    let (measured, others): (Vec<Scenario>, Vec<Scenario>) = scenarios
        .iter()
        .copied()
        .partition(|scenario| matches!(scenario, Scenario::Dirt01 | Scenario::Dirt02 | Scenario::Dirt03));
    let trials = |mode: Mode, scenarios: &[Scenario], seed| {
        let trial = |scenario: &Scenario| {
            bar.set_message(format!("{scenario}, {mode}"));
            // The load of the disk takes most of the computing time and does not depend on the seed.
            let disk_load = if seed == args.seed { Duration::MAX } else { Duration::ZERO };
            let trial = run(*scenario, seed, Settings { check_every, disk_load, ..Settings::new(mode) });
            bar.inc(1);
            trial
        };
        scenarios.iter().map(trial).collect()
    };
    let legacy = Results {
        measured: (!measured.is_empty()).then(|| measure(args.seed, check_every)),
        trials: trials(Mode::Legacy, &others, args.seed),
    };
    bar.inc(measured.len() as u64);
    let fixed = Results { measured: None, trials: trials(Mode::Fixed, scenarios, args.seed) };
    let mut failures = vec![];
    for seed in args.seed + 1..args.seed + args.seeds {
        for trial in trials(Mode::Fixed, scenarios, seed) {
            let outcome = Outcome::of(&trial, Mode::Fixed);
            failures.extend(outcome.failure_reason().map(|why| format!("{}, seed {seed}: {why}", trial.scenario)));
        }
    }
    bar.finish_and_clear();

    let folder = write(args.seed, &legacy, &fixed)?;
    let outcomes = fixed.outcomes(Mode::Fixed);
    // The measurement always includes the three `DiRT` scenarios.
    let mut before = legacy.outcomes(Mode::Legacy);
    before.retain(|outcome| scenarios.contains(&outcome.scenario));
    artifacts::print(table(&before, &outcomes))?;
    if args.seeds > 1 {
        let (seeds, count) = (args.seeds, failures.len());
        artifacts::print(format_args!("\n{seeds} seeds of the repaired system: {count} more failures\n"))?;
        for failure in &failures {
            artifacts::print(format_args!("{failure}\n"))?;
        }
    }
    let seconds = begun.elapsed().as_secs_f64();
    artifacts::print(format_args!("\n{runs} runs in {seconds:.1} s; {}\n", folder.display()))?;
    Ok(failures.is_empty() && outcomes.iter().all(Outcome::is_passed))
}

/// Writes the artifacts and returns their folder.
fn write(seed: u64, legacy: &Results, fixed: &Results) -> Result<PathBuf, String> {
    let run = format!("campaign_supervisor/seed-{seed}");
    for (mode, results) in [(Mode::Legacy, legacy), (Mode::Fixed, fixed)] {
        let files = results.files(mode, seed).into_iter().map(|(name, text)| (name, text.into_bytes()));
        artifacts::write(&format!("{run}/{}", mode.name()), files)?;
    }
    let siege = fixed.trials.iter().find(|trial| trial.scenario == Scenario::Dirt03);
    let plotted = siege.or(fixed.trials.first());
    artifacts::write(&run, plotted.map(|trial| ("charts.json".to_owned(), charts(trial).into_bytes())))
}
