//! The named models of a file system's behaviour at a power loss.

use std::fmt;
use std::str::FromStr;

use serde::{Deserialize, Serialize};
use tumult_base::{Error, Kind};

/// The rules that decide which unsynced changes can survive a power loss.
///
/// ```
/// # use tumult_kernel as tumult_sim;
/// use tumult_sim::disk::{DiskConfig, DiskModel};
/// let config = DiskConfig::default().model(DiskModel::Ext4);
/// assert_eq!(config, DiskConfig::default().model("ext4".parse().unwrap()));
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
#[non_exhaustive]
pub enum DiskModel {
    /// Linux's ext4 with its default options. Syncing a file also makes its name durable, names survive in order,
    /// and appends reach new blocks in order.
    Ext4,
    /// Only synced data is durable, and a name only once its directory has been synced. This model can leave every
    /// state that `Ext4` can leave.
    #[default]
    Posix,
}

impl fmt::Display for DiskModel {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(match self {
            Self::Ext4 => "ext4",
            Self::Posix => "posix",
        })
    }
}

impl FromStr for DiskModel {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        match text {
            "ext4" => Ok(Self::Ext4),
            "posix" => Ok(Self::Posix),
            _ => Err(Error::new(Kind::Config, format!("read the disk model `{text}`: expected `ext4` or `posix`"))),
        }
    }
}
