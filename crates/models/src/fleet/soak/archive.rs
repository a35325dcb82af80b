//! The archive of the soak: all evidence in its directory layout, as a compressed tar file with its SHA-256.

use std::io::{self, BufWriter, Write};

use flate2::Compression;
use flate2::write::GzEncoder;
use serde::Serialize;
use sha2::{Digest as _, Sha256};
use tar::{Builder, Header};

use super::Ran;
use super::alerts::alerts;
use super::calendar::Moment;
use super::checks::{FLEET, P99_MS, RATE, UPTIME};
use super::report::{Final, Summary, json, text};
use super::round::{ROUNDS_A_DAY, Round};
use crate::fleet::{StuckPlans, hex};

/// The folder of the evidence.
const FOLDER: &str = "soak-val12";
/// Number of bytes that are compressed at once.
const BUFFER: usize = 1 << 18;

/// An archive.
#[derive(Clone, Debug)]
pub struct Archive {
    /// The name of the file, such as `soak-val12-2026-01-31.tar.gz`.
    pub name: String,
    /// The content.
    pub bytes: Vec<u8>,
    /// The SHA-256 of the content, as hexadecimal digits.
    pub sha256: String,
}

impl Ran {
    /// Packs all evidence. Equal evidence gives equal bytes.
    pub fn archive(&self) -> Archive {
        let end = Moment::day(self.seen.rounds.len() / ROUNDS_A_DAY);
        let name = format!("{FOLDER}-{}.tar.gz", end.date());
        // Each call of the encoder has a high cost, and the archive has thousands of small files.
        let packed = BufWriter::with_capacity(BUFFER, GzEncoder::new(vec![], Compression::fast()));
        let mut files = Files(Builder::new(packed));
        files.evidence(self, end, &name).expect("a vector has room");
        let packed = files.0.into_inner().and_then(|packed| packed.into_inner().map_err(io::Error::from));
        let bytes = packed.and_then(GzEncoder::finish).expect("a vector has room");
        let sha256 = hex(&Sha256::digest(&bytes));
        Archive { name, bytes, sha256 }
    }

    /// Returns the final report as text, with the name and the hash of the archive.
    pub fn report(&self, archive: &Archive) -> String {
        text(&self.seen, &self.checks, &format!("Archive: {}\nSHA-256: {}", archive.name, archive.sha256))
    }
}

/// The content of `round-summary.json`.
#[derive(Debug, Serialize)]
struct RoundSummary {
    round: u32,
    at: String,
    health: &'static str,
    restarted: bool,
    ok: usize,
    create_errors: usize,
    p99_ms: f64,
    scan_http_code: String,
    scan_ok: bool,
    stuck_count: usize,
    recovery_ok: usize,
    recovery_fail: usize,
    plan_count: usize,
    device_rollouts: usize,
}

impl RoundSummary {
    fn new(round: &Round) -> Self {
        let recovery_fail = round.recoveries.iter().filter(|recovered| recovered.error.is_some()).count();
        Self {
            round: round.number + 1,
            at: round.at().to_string(),
            health: if round.healthy { "ok" } else { "failed" },
            restarted: round.restarted,
            ok: round.creates.len() - round.create_errors(),
            create_errors: round.create_errors(),
            p99_ms: round.p99_ms(),
            scan_http_code: format!("{:03}", round.scan.0),
            scan_ok: round.scan.1,
            stuck_count: round.stuck.len(),
            recovery_ok: round.recoveries.len() - recovery_fail,
            recovery_fail,
            plan_count: round.plan_count,
            device_rollouts: round.device_rollouts,
        }
    }
}

/// The files of an archive that is being written.
struct Files<W: Write>(Builder<W>);

impl<W: Write> Files<W> {
    fn evidence(&mut self, ran: &Ran, end: Moment, name: &str) -> io::Result<()> {
        let Ran { seen, checks, disk, .. } = ran;
        let days = seen.rounds.len() / ROUNDS_A_DAY;
        let config = format!(
            "CP_URL=http://control-plane:19000\nMETRICS_URL=http://control-plane:19100/metrics\nDAYS={days}\n\
             FLEET_TARGET={FLEET}\nP99_TARGET_MS={P99_MS}\nROLLBACK_RATE_TARGET={RATE}\nUPTIME_TARGET_PCT={UPTIME}\n"
        );
        self.add("config.env", Moment(0), config)?;
        self.add("setup-summary.txt", Moment(0), format!("started_in_s={:.3}\n", seen.started_in.as_secs_f64()))?;
        for path in disk.files() {
            self.add(path.trim_start_matches('/'), end, disk.read(path).unwrap_or_default())?;
        }
        for round in &seen.rounds {
            self.round(round)?;
        }
        for (day, rounds) in seen.rounds.chunks(ROUNDS_A_DAY).enumerate() {
            let path = format!("daily/{}-summary.json", Moment::day(day).date());
            self.add(&path, Moment::day(day + 1), json(&Summary::new(day, rounds)))?;
        }
        for day in [7, 14, 21].into_iter().filter(|day| *day <= days) {
            let summary = Summary::new(0, &seen.rounds[..day * ROUNDS_A_DAY]);
            self.add(&format!("checkpoints/checkpoint-{day}d.json"), Moment::day(day), json(&summary))?;
        }
        self.add("alerts.log", end, alerts(&seen.rounds))?;
        self.add("final-report.json", end, json(&Final::new(seen, checks)))?;
        // The hash of the archive cannot be inside the archive.
        let artifact = format!("Archive: {name}\nSHA-256: see {name}.sha256");
        self.add("final-report.txt", end, text(seen, checks, &artifact))
    }

    fn round(&mut self, round: &Round) -> io::Result<()> {
        let at = round.at();
        let codes: Vec<String> = round.creates.iter().map(|create| format!("{:03}\n", create.status)).collect();
        let times: Vec<String> = round.creates.iter().map(|c| format!("{:.6}\n", c.took.as_secs_f64())).collect();
        let recoveries = round.recoveries.iter().map(|recovered| {
            let result = recovered.error.as_deref().unwrap_or("ok");
            format!("plan={} strategy={:?} {result}\n", recovered.plan, recovered.strategy)
        });
        let files = [
            ("round-summary.json", json(&RoundSummary::new(round))),
            ("plans-created.txt", codes.concat()),
            ("create-times.txt", times.concat()),
            ("stuck-scan.json", json(&StuckPlans { stuck: round.stuck.clone() })),
            ("recovery.txt", recoveries.collect()),
            ("metrics-scrape.prom", round.metrics.clone()),
        ];
        files
            .into_iter()
            .try_for_each(|(name, text)| self.add(&format!("rounds/{}/{}/{name}", at.date(), at.round()), at, text))
    }

    fn add(&mut self, path: &str, at: Moment, content: impl AsRef<[u8]>) -> io::Result<()> {
        let content = content.as_ref();
        let mut header = Header::new_ustar();
        header.set_size(content.len() as u64);
        header.set_mode(0o644);
        header.set_mtime(at.unix_s());
        self.0.append_data(&mut header, format!("{FOLDER}/{path}"), content)
    }
}
