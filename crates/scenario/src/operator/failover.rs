//! A failover: ends the role of a primary, promotes its standby, and moves its names after a delay.

use std::mem::replace;
use std::time::Duration;

use super::{Instruction, Operator, name, now};
use crate::fault::OldPrimary;
use tumult_base::{Effect, ProcessId, Signal, Time};
use tumult_runtime::runtime::{Cause, current, with};

/// The time until a platform notices that a primary is gone.
const DETECTION: Duration = Duration::from_secs(2);
/// The time for which the names still lead to the old primary. A client that reconnects meanwhile finds that one.
const STALE_NAMES: Duration = Duration::from_secs(10);

/// The standby of a primary, and the way in which the two change their roles.
#[derive(Clone)]
#[expect(missing_debug_implementations, reason = "it has functions")]
pub struct Standby {
    /// Its process. Without one, the servers elect a new primary themselves, and their clients must ask them for it.
    pub process: Option<ProcessId>,
    /// Whether it has each acknowledged write.
    pub is_synchronous: bool,
    /// Returns once the new primary accepts writes.
    pub promote: Instruction,
    /// Lets the primary hand over its last writes, and become a standby.
    pub demote: Option<Instruction>,
    /// The signal with which the primary must be restarted for that.
    pub restart: Option<Signal>,
}

impl Operator {
    /// Returns the time of its last change.
    pub(super) async fn fail_over(&self, primary: ProcessId, fate: OldPrimary) -> Time {
        if let Err(why) = self.change_roles(primary, fate).await {
            let what = format!("the failover of {} has failed: {why}", name(primary));
            current().fail(Cause::Undecided { what }, None);
        }
        now()
    }

    async fn change_roles(&self, primary: ProcessId, fate: OldPrimary) -> Result<(), String> {
        let standby = self.platform(|platform| platform.standbys[&primary].clone());
        if fate == OldPrimary::ReadOnly {
            self.note(primary, "becomes a standby");
            self.instruct(standby.demote.as_ref().ok_or("it cannot be demoted")?).await?;
            if let Some(signal) = standby.restart {
                let set = |new| with(|world| replace(&mut world.processes.get_mut(primary).stop_signal, new));
                let own = set(signal.number());
                self.stop(&[primary]).await;
                set(own);
            }
        } else {
            let is_silent = fate != OldPrimary::Refuses;
            self.note(primary, if is_silent { "falls silent for good" } else { "is killed for good" });
            with(|world| world.apply(&if is_silent { Effect::PowerLoss(primary) } else { Effect::Kill(primary) }));
            self.platform(|platform| {
                platform.record.retired.insert(primary.0);
                platform.record.may_lose_writes |= !standby.is_synchronous;
            });
            self.pause(DETECTION).await;
        }
        self.instruct(&standby.promote).await?;
        let Some(successor) = standby.process else {
            self.note(primary, "has a successor");
            return Ok(());
        };
        self.note(successor, "is promoted");
        if fate == OldPrimary::ReadOnly {
            with(|world| world.apply(&Effect::Restart(primary)));
        }
        if fate == OldPrimary::KeepsName {
            return Ok(());
        }
        self.pause(STALE_NAMES).await;
        self.note(successor, &format!("gets the name {}", name(primary)));
        move_names(primary, successor);
        Ok(())
    }
}

/// Lets the name, the aliases and the published ports of one process lead to another.
fn move_names(from: ProcessId, to: ProcessId) {
    let own = name(from);
    with(|world| {
        let aliases = world.net.directory.entries().filter(|(_, processes)| *processes == [from]);
        let names: Vec<String> = aliases.map(|(alias, _)| alias.to_owned()).chain([own]).collect();
        for name in names {
            world.set_name(&name, vec![to]);
        }
        for (server, _) in world.net.published.values_mut().filter(|(server, _)| *server == from) {
            *server = to;
        }
    });
}
