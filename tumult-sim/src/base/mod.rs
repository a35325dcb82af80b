//! The lowest layer: units, IDs, seeds, keys and random streams, effects, errors. It imports no other module of the
//! crate.

mod cache;
mod choices;
mod disk_change;
mod effect;
mod error;
mod ids;
mod key;
mod name_change;
mod names;
mod probability;
mod seed;
mod signal;
mod time;
mod traffic;
mod zone;

pub(crate) use cache::prefetch;
pub use choices::Choices;
pub(crate) use choices::{Branch, Drawn, EARLY_WAKE, Fired, MessageName, SUSPENSION, Step};
pub use disk_change::{DiskChange, Latent};
pub(crate) use effect::SmearId;
pub use effect::{ClockChange, Effect, LinkChange, OverlayId, ProcessSet, Reach, RuleId};
pub use error::Error;
pub(crate) use error::{Kind, OrPanic};
pub use ids::{Incarnation, ProcessId};
pub use key::{Counter, Key, Stream};
pub(crate) use key::{scale as scale_draw, stable_hash, unit as unit_draw};
pub use name_change::{NameChange, NameFailure, NameId};
pub use names::Site;
pub use probability::Probability;
pub use seed::Seed;
pub use signal::Signal;
pub use time::{Bytes, Time};
pub(crate) use time::{nanos, saturating_secs};
pub use traffic::{Bandwidth, BurstLoss};
pub use zone::{Part, Zone};
