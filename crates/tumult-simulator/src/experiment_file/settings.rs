//! The tables `disks` and `links`, and the key `realism`.

use std::num::NonZeroU32;

use serde::Deserialize;
use tumult_sim::disk::{DiskConfig, DiskModel};
use tumult_sim::net::Bandwidth;
use tumult_sim::{Bytes, Sim};

use super::check::{is_among, is_positive, is_ratio, require};
use super::definition::{Definition, Disk};
use super::problem::Problem;
use super::values::Span;

/// Settings for all disks. An operation takes between 0.5 and 1.5 times its mean duration.
#[derive(Debug, Default, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with keys such as `sync`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Disks {
    /// The mean duration of a read.
    read: Option<Span>,
    /// The mean duration of a write, and of other changes.
    write: Option<Span>,
    /// The mean duration of a sync.
    sync: Option<Span>,
    /// The capacity in MiB. Default: 2048.
    capacity_mib: Option<NonZeroU32>,
}

/// The behaviour of the network and the disks when no fault is active.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) enum Realism {
    /// Only behaviour that Linux shows in practice.
    Typical,
    /// Also behaviour that is legal but almost never seen, such as a small write that arrives in two pieces.
    Adversarial,
}

/// Settings for the link between two machines, or for all links.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with keys such as `latency`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Link {
    /// The two machines. Default: all.
    between: Option<[String; 2]>,
    /// The one-way latency of a packet.
    latency: Option<Span>,
    /// The maximum random delay added to the latency.
    jitter: Option<Span>,
    /// The fraction of packets that are lost.
    #[cfg_attr(test, schemars(range(min = 0, max = 1)))]
    loss: Option<f64>,
    /// The bandwidth in Mbit/s.
    bandwidth_mbit: Option<NonZeroU32>,
}

impl Disks {
    pub(super) fn check(&self) -> Result<(), Problem> {
        let durations = [("read", self.read), ("write", self.write), ("sync", self.sync)];
        durations
            .iter()
            .try_for_each(|(name, span)| span.map_or(Ok(()), |it| is_positive(it.0, format!("disks.{name}"))))
    }

    /// Returns the configuration of a disk with this model.
    pub(super) fn config(&self, model: Option<Disk>) -> DiskConfig {
        let config = DiskConfig::default().model(match model {
            Some(Disk::Ext4) | None => DiskModel::Ext4,
            Some(Disk::Posix) => DiskModel::Posix,
        });
        let around = |mean: Span| mean.0 / 2..mean.0 + mean.0 / 2;
        let config = self.read.map(around).into_iter().fold(config, DiskConfig::read);
        let config = self.write.map(around).into_iter().fold(config, DiskConfig::write);
        let config = self.sync.map(around).into_iter().fold(config, DiskConfig::sync);
        self.capacity_mib.as_ref().map_or(config, |mib| config.capacity(Bytes::mib(mib.get().into())))
    }
}

impl Link {
    pub(super) fn check(&self, key: &str, definition: &Definition) -> Result<(), Problem> {
        let between = format!("{key}.between");
        for name in self.between.iter().flatten() {
            is_among(name, definition.process_names(), "machine or client", &between)?;
        }
        require(self.between.as_ref().is_none_or(|[a, b]| a != b), between, "a link joins two different machines")?;
        is_ratio(self.loss, format!("{key}.loss"))
    }

    pub(super) fn apply(&self, sim: &mut Sim) {
        let ends = self.between.as_ref().map(|names| names.each_ref().map(|name| sim.process_named(name)));
        let link = match ends {
            Some([a, b]) => sim.link(a, b),
            None => sim.links(),
        };
        let link = self.latency.iter().fold(link, |link, latency| link.constant_latency(latency.0));
        let link = self.jitter.iter().fold(link, |link, most| link.jitter(most.0));
        let link = self.loss.iter().fold(link, |link, share| link.loss(*share));
        self.bandwidth_mbit.iter().fold(link, |link, mbit| link.bandwidth(Bandwidth::mbit(mbit.get().into())));
    }
}
