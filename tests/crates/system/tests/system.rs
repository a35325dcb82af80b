//! Crates that read `/proc` and `/sys` find the simulated machine and process.

use std::ffi::OsStr;
use std::fs::File;
use std::thread::{self, sleep};
use std::time::{Duration, SystemTime};

use procfs::process::{LimitValue, Process};
use procfs::{Current as _, CurrentSI as _};
use prometheus::core::Collector as _;
use prometheus::process_collector::ProcessCollector;
use sysinfo::{Disks, Networks, ProcessesToUpdate, System};
use tumult_sim::process::program;
use tumult_sim::{Bytes, Sim};

const CORES: usize = 3;
const MEMORY: u64 = 2 << 30;
/// The memory that each simulated process reports.
const RESIDENT: u64 = 64 << 20;

/// Runs `main` as the process `node`, with a second thread, ten seconds after its start.
fn on_machine(sim: &mut Sim, main: fn()) {
    let node = sim.client(
        "node",
        program(move || {
            thread::spawn(|| sleep(Duration::from_secs(1000)));
            sleep(Duration::from_secs(10));
            main();
        }),
    );
    sim.machine([node]).cores(CORES as u32).memory(Bytes(MEMORY));
    assert_eq!(sim.run().output::<()>(node), Some(&()));
}

/// Returns the seconds since a time of the wall clock.
fn age(seconds: u64) -> u64 {
    SystemTime::UNIX_EPOCH.elapsed().expect("it is later than 1970").as_secs() - seconds
}

#[tumult_sim::test(seeds = 10, checked)]
fn num_cpus_counts_the_declared_cores(sim: &mut Sim) {
    on_machine(sim, || assert_eq!([num_cpus::get(), num_cpus::get_physical()], [CORES; 2]));
}

#[tumult_sim::test(seeds = 10, checked)]
fn sysinfo_describes_the_machine_and_the_process(sim: &mut Sim) {
    fn describe() -> Result<(), sysinfo::Error> {
        let mut system = System::new_all()?;
        assert_eq!((system.total_memory(), system.available_memory(), system.total_swap()), (MEMORY, MEMORY, 0));
        assert_eq!((system.cpus().len(), System::physical_core_count()?), (CORES, CORES));
        assert_eq!(System::host_name()?, "node");
        assert!(age(System::boot_time()?).abs_diff(System::uptime()?) <= 1);
        sleep(Duration::from_secs(5));
        system.refresh_cpu_usage();
        assert!(system.global_cpu_usage() < 1.0);
        let pid = sysinfo::get_current_pid().expect("Linux has process IDs");
        system.refresh_processes(ProcessesToUpdate::Some(&[pid]), true);
        let process = system.process(pid).expect("the process finds itself");
        assert_eq!((process.name().to_str(), process.memory(), process.run_time()), (Some("node"), RESIDENT, 15));
        assert_eq!(process.cwd(), Some("/".as_ref()));
        let disks = Disks::new_with_refreshed_list()?;
        assert!(
            matches!(disks.iter().collect::<Vec<_>>()[..], [disk] if disk.mount_point() == "/" && disk.available_space() > 0)
        );
        let networks = Networks::new_with_refreshed_list()?;
        assert!(networks.len() == 2 && networks[OsStr::new("eth0")].ip_networks().len() == 1);
        Ok(())
    }
    on_machine(sim, || describe().expect("each file exists"));
}

#[tumult_sim::test(seeds = 10, checked)]
fn procfs_parses_the_files(sim: &mut Sim) {
    fn parse() -> procfs::ProcResult<()> {
        assert_eq!(procfs::Meminfo::current()?.mem_total, MEMORY);
        assert_eq!(procfs::CpuInfo::current()?.num_cores(), CORES);
        assert_eq!(procfs::KernelStats::current()?.cpu_time.len(), CORES);
        assert_eq!((procfs::LoadAverage::current()?.max, procfs::KernelVersion::current()?.major), (2, 6));
        assert!(procfs::Uptime::current()?.uptime > 10.0);
        assert_eq!(procfs::mounts()?[0].fs_file, "/");
        let process = Process::myself()?;
        assert_eq!((process.pid as u32, process.uid()?), (std::process::id(), 1000));
        assert_eq!((process.stat()?.num_threads, process.status()?.threads, process.tasks()?.count()), (2, 2, 2));
        assert_eq!(process.statm()?.resident * procfs::page_size(), RESIDENT);
        assert!(matches!(process.limits()?.max_stack_size.soft_limit, LimitValue::Value(0x80_0000)));
        assert_eq!(process.environ()?[OsStr::new("TZ")], "UTC");
        assert!(process.fd()?.collect::<Result<Vec<_>, _>>()?.len() >= 3);
        assert_eq!(procfs::process::all_processes()?.count(), 1);
        Ok(())
    }
    on_machine(sim, || parse().expect("each file exists and has the format of Linux"));
}

#[tumult_sim::test(seeds = 10, checked)]
fn prometheus_collects_the_metrics_of_the_process(sim: &mut Sim) {
    on_machine(sim, || {
        let collector = ProcessCollector::for_self();
        let gauge = |name: &str| {
            let family = collector.collect().into_iter().find(|family| family.name() == format!("process_{name}"));
            family.expect("the collector has this metric").get_metric()[0].get_gauge().get_value() as u64
        };
        assert_eq!([gauge("threads"), gauge("resident_memory_bytes")], [2, RESIDENT]);
        assert!((10..=11).contains(&age(gauge("start_time_seconds"))));
        let (before, _file) = (gauge("open_fds"), File::create("/file"));
        assert!(gauge("open_fds") == before + 1 && gauge("max_fds") >= 1024);
    });
}
