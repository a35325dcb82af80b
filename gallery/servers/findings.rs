//! Published bugs of real servers. The tests use the servers in `PATH`, where `scripts/gallery/bugs` puts each version.
#![cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]

mod etcd_cluster;
mod etcd_traffic;
mod postgres_traffic;

#[path = "etcd-crash/test.rs"]
mod etcd_crash;
#[path = "etcd-lock/test.rs"]
mod etcd_lock;
#[path = "etcd-revision/test.rs"]
mod etcd_revision;
#[path = "etcd-watch-delete/test.rs"]
mod etcd_watch_delete;
#[path = "etcd-watch-progress/test.rs"]
mod etcd_watch_progress;
#[path = "nats-sync/test.rs"]
mod nats_sync;
#[path = "postgres-fsync/test.rs"]
mod postgres_fsync;
#[path = "postgres-index/test.rs"]
mod postgres_index;
#[path = "postgres-serializable/test.rs"]
mod postgres_serializable;
#[path = "postgres-upsert/test.rs"]
mod postgres_upsert;
#[path = "redis-sentinel/test.rs"]
mod redis_sentinel;
