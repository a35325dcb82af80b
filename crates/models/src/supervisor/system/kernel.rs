//! The kernels in their boot order, and the states of a kernel and of the system.

use serde::{Deserialize, Serialize};

/// A kernel: a service that the control plane supervises. The order is the boot order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Kernel {
    /// Distributes messages by topic, with access lists.
    MessageBus,
    /// Stores entries that are never changed.
    ImmutableLog,
    /// Runs playbooks.
    SelfHealing,
    /// Creates coding tasks, and runs playbooks if `self_healing` is down.
    CodingAgent,
    /// Explains decisions.
    ClarityFramework,
    /// Verifies results.
    VerificationFramework,
    /// Stores secrets.
    SecretManager,
    /// Approves actions.
    Governance,
    /// Observes machines.
    InfrastructureManager,
    /// Stores data in transactions.
    MemoryFusion,
    /// Answers queries about documents.
    Librarian,
    /// Runs untrusted code.
    Sandbox,
    /// Plans the work of agents, and writes to the log.
    AgenticSpine,
    /// Talks to users.
    VoiceConversation,
    /// Reviews the other kernels.
    MetaLoop,
    /// Learns from results, and writes to the log.
    LearningIntegration,
    /// Asks for heartbeats.
    HealthMonitor,
    /// Turns events into further events by rules.
    TriggerMesh,
    /// Plans tasks, and writes them to the log.
    Scheduler,
    /// Answers the requests of users.
    ApiServer,
}

impl Kernel {
    /// All kernels in boot order.
    pub const ALL: [Self; 20] = [
        Self::MessageBus,
        Self::ImmutableLog,
        Self::SelfHealing,
        Self::CodingAgent,
        Self::ClarityFramework,
        Self::VerificationFramework,
        Self::SecretManager,
        Self::Governance,
        Self::InfrastructureManager,
        Self::MemoryFusion,
        Self::Librarian,
        Self::Sandbox,
        Self::AgenticSpine,
        Self::VoiceConversation,
        Self::MetaLoop,
        Self::LearningIntegration,
        Self::HealthMonitor,
        Self::TriggerMesh,
        Self::Scheduler,
        Self::ApiServer,
    ];

    /// The kernels that repair others.
    pub const HEALERS: [Self; 2] = [Self::SelfHealing, Self::CodingAgent];

    /// Returns the name, which is also the name of the process.
    pub const fn name(self) -> &'static str {
        match self {
            Self::MessageBus => "message_bus",
            Self::ImmutableLog => "immutable_log",
            Self::SelfHealing => "self_healing",
            Self::CodingAgent => "coding_agent",
            Self::ClarityFramework => "clarity_framework",
            Self::VerificationFramework => "verification_framework",
            Self::SecretManager => "secret_manager",
            Self::Governance => "governance",
            Self::InfrastructureManager => "infrastructure_manager",
            Self::MemoryFusion => "memory_fusion",
            Self::Librarian => "librarian",
            Self::Sandbox => "sandbox",
            Self::AgenticSpine => "agentic_spine",
            Self::VoiceConversation => "voice_conversation",
            Self::MetaLoop => "meta_loop",
            Self::LearningIntegration => "learning_integration",
            Self::HealthMonitor => "health_monitor",
            Self::TriggerMesh => "trigger_mesh",
            Self::Scheduler => "scheduler",
            Self::ApiServer => "api_server",
        }
    }

    /// Returns whether the system declares the kernel as critical.
    pub const fn is_critical(self) -> bool {
        matches!(self, Self::MessageBus | Self::ImmutableLog | Self::HealthMonitor)
    }

    /// Returns whether the kernel repairs others. Such a kernel must run again as soon as a critical one.
    pub fn is_healer(self) -> bool {
        Self::HEALERS.contains(&self)
    }
}

/// The state of a kernel, as the control plane sees it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum KernelState {
    /// The kernel has not been started, or was stopped.
    #[default]
    Stopped,
    /// The kernel is being started for the first time.
    Starting,
    /// The kernel runs.
    Running,
    /// An operator has paused it.
    Paused,
    /// The kernel has ended without an order.
    Failed,
    /// The kernel is being restarted.
    Restarting,
}

/// The state of the system.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
pub enum SystemState {
    /// No kernel runs, and none is to run.
    #[default]
    Stopped,
    /// The kernels are being started in boot order.
    Booting,
    /// All kernels run.
    Running,
    /// Some kernel that should run does not.
    Degraded,
    /// An operator has paused all kernels that should run.
    Paused,
    /// The kernels are being stopped in reverse boot order.
    Stopping,
}

impl SystemState {
    /// Returns the state of a booted system with these kernels.
    pub fn of(kernels: impl IntoIterator<Item = KernelState>) -> Self {
        let (mut running, mut paused, mut others) = (0, 0, 0);
        for kernel in kernels {
            match kernel {
                KernelState::Running => running += 1,
                KernelState::Paused => paused += 1,
                _ => others += 1,
            }
        }
        match (running, paused, others) {
            (0, 1.., 0) => Self::Paused,
            (_, _, 0) => Self::Running,
            _ => Self::Degraded,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn state_of_the_system_follows_from_its_kernels() {
        use KernelState::{Failed, Paused, Restarting, Running};
        assert_eq!(SystemState::of([Running, Running]), SystemState::Running);
        assert_eq!(SystemState::of([Running, Paused]), SystemState::Running);
        assert_eq!(SystemState::of([Paused, Paused]), SystemState::Paused);
        assert_eq!(SystemState::of([Running, Failed]), SystemState::Degraded);
        assert_eq!(SystemState::of([Running, Restarting, Paused]), SystemState::Degraded);
    }

    #[test]
    fn serialized_kernel_names_match_their_names() {
        for kernel in Kernel::ALL {
            assert_eq!(serde_json::to_string(&kernel).unwrap(), format!("\"{}\"", kernel.name()));
        }
        assert!(Kernel::ALL.is_sorted());
    }
}
