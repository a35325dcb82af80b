//! Drawn sequences of calls on files and loopback sockets have the same results on the real kernel and in the simulation.

use tumult_sim::Realism;

use super::*;

/// Returns the lines that differ, of the real kernel and of the simulation.
fn differences(realism: Realism, count: &str) -> Vec<[String; 2]> {
    let (program, arguments) = (compile("sequences", "sequences", &[]), ["0", count]);
    let real = std::process::Command::new(&program).args(arguments).current_dir(folder("sequences")).output().unwrap();
    let mut sim = recorded(1);
    sim.realism(realism);
    sim.client("client", command(program).args(arguments).current_dir("/sequences"));
    sim.run();
    let (real, simulated) = (String::from_utf8(real.stdout).unwrap(), output_of(&mut sim));
    assert_eq!([real.lines().count(), simulated.len()], [count.parse::<usize>().unwrap(); 2]);
    real.lines().zip(simulated).filter(|(a, b)| a != b).map(|(a, b)| [a.to_owned(), b]).collect()
}

#[test]
fn only_typical_realism_matches_the_real_kernel() {
    let found = differences(Realism::Typical, &std::env::var("TUMULT_TEST_CASES").unwrap_or_else(|_| "400".into()));
    assert!(found.is_empty(), "{} sequences differ, first {:#?}", found.len(), found[0]);
    assert!(!differences(Realism::Adversarial, "4").is_empty());
}
