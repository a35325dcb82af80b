//! Tests of the whole federation: writes, faults, and the effect of removing each policy.

mod linearizable;
mod writes;
