//! Judges the keys of a service that no setting of a machine stands for.

use serde_json::Value;

use super::project::Others;
use super::refusal;
use crate::experiment_file::problem::Problem;

pub(super) const NO_LIMITS: &str = "the machine has the usual limits and settings of the simulation";

/// The keys that a running container does not notice, or whose effect each machine has.
const WITHOUT_EFFECT: &str = "annotations attach build develop env_file expose extends label_file labels logging \
    platform profiles pull_policy pull_refresh_after";

/// The keys without which most services still work, with what happens instead.
const IGNORED: [(&str, &str); 5] = [
    (
        "blkio_config cgroup cgroup_parent cpu_count cpu_percent cpu_period cpu_quota cpu_rt_period cpu_rt_runtime \
         cpu_shares cpus cpuset mem_limit mem_reservation mem_swappiness memswap_limit oom_kill_disable oom_score_adj \
         pids_limit shm_size storage_opt sysctls ulimits",
        NO_LIMITS,
    ),
    ("cap_add cap_drop group_add security_opt userns_mode", "the machine has the usual rights of its user"),
    ("dns dns_opt dns_search domainname external_links extra_hosts", "only the names of machines can be resolved"),
    ("mac_address", "the machine has an address of the simulation"),
    ("stdin_open tty", "standard input is empty, and no stream is a terminal"),
];

/// The keys without which a service is another one, with the reason. So is each unknown key.
const REFUSED: [(&str, &str); 4] = [
    ("privileged devices device_cgroup_rules gpus runtime", "a machine has no access to devices or to the kernel"),
    ("ipc network_mode pid uts volumes_from", "a machine shares nothing with another one or with the host"),
    ("post_start pre_stop", "tumult runs no hooks"),
    ("use_api_socket", "the simulation has no Docker"),
];

/// Returns the keys of a service that are ignored, each with what happens instead.
pub(super) fn ignored(service: &str, others: &Others) -> Result<Vec<(String, String)>, Problem> {
    let mut ignored = vec![];
    for key in others.iter().filter(|(key, value)| !is_default(key, value)).map(|(key, _)| key) {
        let lists = |keys: &str| keys.split(' ').any(|listed| listed == key);
        let find = |table: &[(&str, &'static str)]| table.iter().find(|(keys, _)| lists(keys)).map(|(_, text)| *text);
        match find(&IGNORED) {
            Some(instead) => ignored.push((key.clone(), instead.into())),
            None if lists(WITHOUT_EFFECT) || key.starts_with("x-") => {}
            None => return Err(refusal(service, key, find(&REFUSED).unwrap_or("tumult does not know this key"))),
        }
    }
    Ok(ignored)
}

fn is_default(key: &str, value: &Value) -> bool {
    match value {
        Value::Null | Value::Bool(false) => true,
        Value::Array(items) => items.is_empty(),
        Value::Object(keys) => keys.is_empty(),
        Value::String(text) => {
            text.is_empty() || [("network_mode", "bridge"), ("ipc", "private")].contains(&(key, text))
        }
        Value::Bool(true) | Value::Number(_) => false,
    }
}
