//! A service whose production code contains marks, and whose tests use the simulator, is built without the simulator.

#[path = "common/built.rs"]
mod built;

use std::fs;
use std::path::Path;

const MAIN: &str = r#"
use std::task::{Context, Waker};

fn main() {
    let mut evaluated = 0;
    tumult_marks::sometimes!("the name of a site", { evaluated += 1; true });
    tumult_marks::unreachable!("never", { evaluated += 1; true });
    tumult_marks::reachable!("always");
    let fired = (0..1000).any(|_| tumult_marks::buggify!("certain", 1.0));
    let mut point: std::pin::Pin<Box<dyn Future<Output = ()> + Send>> = Box::pin(tumult_marks::point("here"));
    let passed = point.as_mut().poll(&mut Context::from_waker(Waker::noop())).is_ready();
    print!("{evaluated} {fired} {passed}");
}
"#;

fn cargo(service: &Path, arguments: &[&str]) -> String {
    let output = built::command(env!("CARGO"), service).args(arguments).output().expect("cargo runs");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    String::from_utf8(output.stdout).expect("text")
}

#[test]
fn production_build_has_no_dependencies_and_its_marks_have_no_effect() {
    let service = tempfile::tempdir().unwrap();
    let (service, checkout) = (service.path(), built::checkout().display());
    let manifest = format!(
        "[package]\nname = 'service'\nedition = '2024'\n\
         [dependencies]\ntumult-marks = {{ path = '{checkout}/tumult-marks' }}\n\
         [dev-dependencies]\ntumult-sim = {{ path = '{checkout}/tumult-sim' }}\n"
    );
    fs::create_dir(service.join("src")).unwrap();
    fs::write(service.join("Cargo.toml"), manifest).unwrap();
    fs::write(service.join("src/main.rs"), MAIN).unwrap();
    fs::copy(built::checkout().join("Cargo.lock"), service.join("Cargo.lock")).unwrap();

    let packages = |edges: &str| cargo(service, &["tree", "--prefix", "none", "--edges", edges]);
    let production = packages("normal,build");
    assert_eq!(production.lines().count(), 2, "{production}");
    assert!(packages("all").contains("tumult-interpose"), "its tests have the simulator");

    assert_eq!(cargo(service, &["run", "--quiet", "--target-dir", "target"]), "2 false true");
}
