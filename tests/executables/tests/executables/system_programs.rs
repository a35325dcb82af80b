//! The basic programs of the installed system print the same lines in the simulation.

use super::*;

/// The folder of the coreutils in Rust on Debian and Ubuntu. The roots of CI have them.
const UUTILS: &str = "/usr/lib/cargo/bin/coreutils";

const SCRIPT: &str = "set -e
    mkdir -p a/b; seq 1000 >a/b/numbers; cp -r a c; mv c/b/numbers c/moved; ln -s moved c/link; touch c/empty; sync
    ls -R a c; readlink c/link; chmod 640 c/moved; stat -c '%s %a %F' c/moved
    cat c/link | sort -rn | uniq | tee sorted | tail -n 2; head -n 2 sorted; cat sorted | wc -c; sha256sum sorted
    dd if=sorted bs=5 count=1 2>/dev/null | tr 0 1 | cut -c 1-3; truncate -s 4 sorted; base64 sorted
    env A=1 printenv A; timeout 600 sleep 0.01; date -u -d @0 +%F; yes | head -n 1
    install -D sorted d/e; rm $(mktemp -p .); rm -r a c d; ls; sed s/1/2/ sorted | grep 2; find . -type f";

#[test]
fn coreutils_of_gnu_and_in_rust_behave_as_on_the_real_system() {
    for programs in ["/usr/bin", UUTILS].into_iter().filter(|folder| Path::new(folder).is_dir()) {
        let path = format!("{programs}:/usr/bin:/bin");
        let mut real = std::process::Command::new("/bin/sh");
        real.args(["-c", SCRIPT]).env_clear().env("PATH", &path).current_dir(folder("coreutils"));
        let real = real.output().unwrap();
        assert!(real.status.success(), "{real:?}");
        let simulated = command("/bin/sh").args(["-c", SCRIPT]).env("PATH", &path).current_dir("/work");
        assert_eq!(
            printed(1, simulated),
            String::from_utf8(real.stdout).unwrap().lines().collect::<Vec<_>>(),
            "{path}"
        );
    }
}
