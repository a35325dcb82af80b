//! The chaos campaign of the quorum writer: `cargo tumult run campaign_quorum -- --help`.

#![expect(clippy::disallowed_methods, reason = "measures its own time")]

use std::process::ExitCode;
use std::time::Instant;

use clap::Parser;
use clap::builder::PossibleValuesParser;
use indicatif::{ProgressBar, ProgressStyle};
use tumult_models::artifacts;
use tumult_models::quorum::campaign::{
    Campaign, ClassResult, FaultClass, Settings, Summary, charts, line, lines, table,
};

/// Writes bursts of records to a replicated store while faults occur, and checks that no acknowledged write is lost.
#[derive(Debug, Parser)]
#[command(name = "campaign_quorum", bin_name = "cargo tumult run campaign_quorum", max_term_width = 120)]
struct Args {
    /// Number of nodes.
    #[arg(long, value_name = "N", default_value_t = 3)]
    nodes: usize,
    /// Number of copies that a write needs [default: a majority of the nodes].
    #[arg(long, value_name = "W")]
    quorum: Option<usize>,
    /// Number of cycles for each fault class.
    #[arg(long, value_name = "COUNT", default_value_t = 200)]
    cycles: u64,
    /// Number of writes in each cycle.
    #[arg(long, value_name = "COUNT", default_value_t = 100)]
    writes: u64,
    /// Fault class; can be repeated.
    #[arg(long = "fault", value_name = "CLASS", value_parser = PossibleValuesParser::new(names()))]
    #[arg(default_values = FaultClass::CORE.map(FaultClass::name))]
    faults: Vec<String>,
    /// Seed of the campaign.
    #[arg(long, default_value_t = 1)]
    seed: u64,
    /// Repeat only the cycle with this seed, from a line of phase4-<fault>.jsonl; needs one `--fault`.
    #[arg(long, value_name = "SEED", requires = "faults")]
    replay: Option<u64>,
}

/// Returns the values of `--fault`.
fn names() -> impl Iterator<Item = &'static str> {
    FaultClass::ALL.into_iter().map(FaultClass::name).chain(["all"])
}

fn main() -> ExitCode {
    match run(&Args::parse()) {
        Ok(true) => ExitCode::SUCCESS,
        Ok(false) => ExitCode::FAILURE,
        Err(error) => {
            eprintln!("error: {error}");
            ExitCode::FAILURE
        }
    }
}

/// Runs the campaign, or one of its cycles. Returns whether it has passed.
fn run(args: &Args) -> Result<bool, String> {
    let Args { nodes, quorum, cycles, writes, seed, .. } = *args;
    let settings = Settings { nodes, quorum, cycles, writes, seed, ..Settings::default() };
    let classes: Vec<FaultClass> = FaultClass::ALL
        .into_iter()
        .filter(|class| args.faults.iter().any(|name| name == "all" || name == class.name()))
        .collect();
    let campaign = Campaign::new(settings, classes.clone())?;
    if let Some(seed) = args.replay {
        let [class] = classes[..] else {
            return Err("several fault classes: name the class of the cycle with one `--fault`".into());
        };
        let cycle = campaign.run_cycle(class, seed);
        artifacts::print(format_args!("{}\n", line(0, seed, class, &cycle)))?;
        for flaw in cycle.violations.iter().chain(&cycle.unfinished) {
            artifacts::print(format_args!("{flaw}\n"))?;
        }
        return Ok(cycle.violations.is_empty() && cycle.unfinished.is_none());
    }
    let begun = Instant::now();
    let style = ProgressStyle::with_template("[{bar:40}] {pos} of {len} cycles, {msg}").map_err(|e| e.to_string())?;
    let bar = ProgressBar::new(campaign.cycles()).with_style(style.progress_chars("=> "));
    let results = campaign.run(|class| {
        bar.set_message(class.name());
        bar.inc(1);
    });
    bar.finish_and_clear();
    let summary = Summary::new(campaign.settings(), &results);
    let cycles = results.iter().map(|result| (format!("phase4-{}.jsonl", result.class), lines(result).into_bytes()));
    let others = [("phase4.json", summary.json()), ("charts.json", charts(&results))];
    let files = cycles.chain(others.map(|(name, text)| (name.to_owned(), text.into_bytes())));
    let folder = artifacts::write(&format!("campaign_quorum/runs/seed-{seed}"), files)?;
    artifacts::print(table(&results))?;
    let all: u64 = results.iter().map(ClassResult::writes).sum();
    let (seconds, file) = (begun.elapsed().as_secs_f64(), folder.join("phase4.json"));
    artifacts::print(format_args!("\n{all} writes in {seconds:.1} s; {}\n", file.display()))?;
    Ok(summary.is_passed())
}
