//! The soak of the control plane: `cargo tumult run soak_fleet --help`.

#![expect(clippy::disallowed_methods, reason = "measures its own time")]

use std::io::{self, Write as _};
use std::path::PathBuf;
use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use clap::builder::{PossibleValuesParser, TypedValueParser};
use indicatif::{ProgressBar, ProgressStyle};
use tumult_models::artifacts;
use tumult_models::fleet::Defect;
use tumult_models::fleet::soak::{Ran, Soak};

/// Rolls versions out to a fleet of devices for thirty virtual days, with faults, and prints the results of eleven
/// checks.
#[derive(Debug, Parser)]
#[command(name = "soak_fleet", bin_name = "cargo tumult run soak_fleet", max_term_width = 120)]
struct Args {
    /// Number of virtual days.
    #[arg(long, default_value_t = 30, value_parser = clap::value_parser!(u32).range(1..=365))]
    days: u32,
    /// Number of devices.
    #[arg(long, default_value_t = 100, value_parser = clap::value_parser!(u32).range(5..=10_000))]
    devices: u32,
    /// Seed of the run.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Number of runs, with the seed and those that follow it. Several runs print one line each.
    #[arg(long, default_value_t = 1, value_parser = clap::value_parser!(u64).range(1..))]
    runs: u64,
    /// Defect to plant in the control plane. Each one makes exactly one check fail.
    #[arg(long, value_parser = defects())]
    defect: Option<Defect>,
}

/// Returns the parser of `--defect`, which knows the defects by their names.
fn defects() -> impl TypedValueParser<Value = Defect> {
    PossibleValuesParser::new(Defect::ALL.map(Defect::name))
        .map(|name| Defect::ALL.into_iter().find(|defect| defect.name() == name).expect("the name was checked"))
}

impl Args {
    fn soak(&self) -> Soak {
        Soak { days: self.days, devices: self.devices, defect: self.defect }
    }
}

fn main() -> ExitCode {
    let args = Args::parse();
    match if args.runs > 1 { repeat(&args) } else { run(&args) } {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs the soak with several seeds. Returns whether all checks have passed with all of them.
fn repeat(args: &Args) -> Result<bool, String> {
    let mut passed = true;
    for seed in args.seed..args.seed + args.runs {
        let ran = args.soak().run(seed, |_, _| {});
        let failed = ran.failed();
        passed &= failed.is_empty();
        let result = if failed.is_empty() { "passed".to_owned() } else { failed.join(", ") };
        artifacts::print(format_args!("seed {seed}: {result}\n"))?;
    }
    Ok(passed)
}

/// Runs the soak once. Returns whether all checks have passed.
fn run(args: &Args) -> Result<bool, String> {
    let begun = Instant::now();
    let style = ProgressStyle::with_template("day {pos:>2} of {len} [{bar:40}] {msg}").map_err(|e| e.to_string())?;
    let bar = ProgressBar::new(u64::from(args.days)).with_style(style.progress_chars("=> "));
    let ran = args.soak().run(args.seed, |day, seen| {
        let failed = seen.rounds.iter().filter(|round| !round.healthy).count();
        let so_far = format!("{} rounds, {failed} failed", seen.rounds.len());
        if bar.is_hidden() {
            // Progress is not worth an error.
            let _ = writeln!(io::stderr(), "day {day} of {}: {so_far}", args.days);
        }
        bar.set_position(u64::from(day));
        bar.set_message(so_far);
    });
    bar.finish_and_clear();
    // The clock is virtual inside of a simulation, and real again after it.
    let simulated = begun.elapsed().as_secs_f64();
    let folder = write(args.seed, &ran)?;
    artifacts::print(ran.table())?;
    artifacts::print(format_args!("{} device rollouts were in progress at once\n", ran.most_in_progress()))?;
    let (rounds, events) = (ran.seen.rounds.len(), ran.events);
    let report = folder.join("final-report.txt");
    let (days, report) = (args.days, report.display());
    artifacts::print(format_args!("\n{days} days in {simulated:.1} s, {rounds} rounds, {events} events; {report}\n"))?;
    Ok(ran.failed().is_empty())
}

/// Writes the archive with its hash, the final report and the data of the charts. Returns their folder.
fn write(seed: u64, ran: &Ran) -> Result<PathBuf, String> {
    let archive = ran.archive();
    let digest = format!("{}  {}\n", archive.sha256, archive.name);
    let texts = [
        (format!("{}.sha256", archive.name), digest),
        ("final-report.txt".to_owned(), ran.report(&archive)),
        ("charts.json".to_owned(), ran.charts()),
    ];
    let texts = texts.map(|(name, text)| (name, text.into_bytes()));
    artifacts::write(&format!("soak_fleet/seed-{seed}"), texts.into_iter().chain([(archive.name, archive.bytes)]))
}
