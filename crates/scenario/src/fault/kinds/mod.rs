//! The table of faults: one entry for each variant of [`What`], with everything that is specific to it.
//!
//! The entries stand in the order of the variants, which serialized plans and random draws depend on. A new entry
//! therefore goes at the end of `added.rs`. The entries of all files use the imports of this file, and name the
//! helpers of their own file by path, such as `machine::ppm`.
//!
//! An entry consists of the variant with named fields, its clauses in the order of this table, and its constructors.
//! The clauses are Rust expressions; `processes`, `flaw`, `effects`, `amount` and `harm` see the fields by reference.
//!
//! | clause | meaning | default |
//! |---|---|---|
//! | `kind` | the variant of [`FaultKind`], its verb in plans, and its [`Category`] in journals | required |
//! | `text` | one [`Form`](super::text::form::Form) for each field, which parses and prints it | required |
//! | `instant` | marks a fault without a duration; the error message if it is given one | the fault can last |
//! | `processes` | the processes that the fault names; naming one twice is an error | those of all fields |
//! | `flaw` | takes the duration and returns the error message if the fault is invalid; may be repeated | valid |
//! | `weight` | the weight in the default profile; with 0, only profiles that ask for the kind draw it | 1 |
//! | `needs` | the prerequisites of `draw`, as [`Needs`] | a process that is not spared |
//! | `draw` | draws a fault with a [`FaultDraw`] | required |
//! | `effects` | adds the effects that inject and heal the fault to an [`EffectBuilder`] | required |
//! | `amount` | the field that is reduced to explain a failure, as an [`Amount`] | none |
//! | `harm` | the [`Harm`] that budgets count | none |
//!
//! A constructor of [`Fault`] is a signature whose arguments are converted to the fields, unless `=>` and a [`What`]
//! follow. `pub fn loss / loss_everywhere(…)` declares two, for one link and for all links, without the first field.

use std::fmt;
use std::ops::RangeInclusive;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::amount::Amount;
use super::build::{Fault, checked};
use super::compile::{Action, EffectBuilder};
use super::draw::{FaultDraw, Needs, whole_ms};
use super::harm::Harm;
use super::kind::Category;
use super::operations::{OldPrimary, Rollout};
use super::rival::Rival;
use super::text::form::{
    AT_COMMIT, BANDWIDTH, CHILD, GROUP, GROUPS, LATENT, LINKS, NAME, NAME_FAILURE, OFFSET, OLD_PRIMARY, PROBABILITY,
    PROCESS, RANGES, RATE, RIVAL, ROLLOUT, RULE, SIGNAL, SIZE, ZONE, number, span,
};
use super::text::{ParseError, Tokens, serde_ns};
use super::what::{Between, Field};
use crate::operator::Operation;
use tumult_base::{
    Bandwidth, BurstLoss, Bytes, ClockChange, DiskChange, Effect, Error, Latent, LinkChange, NameChange, NameFailure,
    PartInternals as _, Probability, ProcessId, Signal, SmearId, Zone, nanos,
};
use tumult_kernel::process::Release;

#[macro_use]
mod macros;

mod added;
mod clock;
mod corruption;
mod machine;
mod names;
mod network;
mod process;

pub use clock::{ahead, behind};

join_families!([process network names clock machine corruption added] [] []);
