//! Tests that cover every entry of the table of faults, including new ones.

use std::time::Duration;

use crate::fault::compile::{Known, compile};
use crate::fault::{FaultKind, Plan, Profile};
use tumult_base::{Key, ProcessId, Seed};

const NAMES: [&str; 3] = ["a", "b", "c"];

fn draw(profile: &Profile, processes: &[&str]) -> Plan {
    profile.draw(&Key::root(Seed(1)), processes, Duration::from_secs(300)).unwrap()
}

#[test]
fn every_kind_is_drawn_printed_parsed_and_compiled() {
    let upgradable = (0..3).map(ProcessId).collect();
    let known = Known { processes: NAMES.to_vec(), upgradable, rules: vec!["lose acks"], names: vec!["db"] };
    for kind in FaultKind::ALL {
        let plan = draw(&Profile::none().weight(kind, 1).rule("lose acks").name("db"), &NAMES);
        assert!(!plan.is_empty(), "{kind}");
        assert_eq!(plan.to_string().parse::<Plan>().unwrap(), plan);
        assert_eq!(postcard::from_bytes::<Plan>(&postcard::to_vec(&plan).unwrap()).unwrap(), plan);
        let json = serde_json::to_string(&plan).unwrap();
        assert_eq!(serde_json::from_str::<Plan>(&json).unwrap(), plan);
        assert!(!json.contains("\"nanos\""), "a duration of `{kind}` lacks `#[serde(with = \"serde_ns\")]`");
        for fault in &plan {
            assert_eq!(fault.what.kind(), kind);
            let compiled = compile((0, fault), &known, &mut 0).unwrap();
            assert!(!compiled.inject.is_empty() || compiled.action.is_some(), "{fault}");
        }
    }
}

#[test]
fn no_kind_is_drawn_without_its_prerequisites() {
    // A draw panics if its entry needs more than it declares.
    for kind in FaultKind::ALL {
        let profile = Profile::none().weight(kind, 1);
        for count in 0..=NAMES.len() {
            let processes = &NAMES[..count];
            draw(&profile, processes);
            draw(&profile.clone().rule("lose acks").name("db"), processes);
            draw(&processes.iter().fold(profile.clone(), |profile, p| profile.spare(*p)), processes);
        }
    }
}
