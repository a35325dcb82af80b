//! A new release with another image gets a new container.

use std::time::Duration;

use tumult_sim::process::image;
use tumult_sim::{Fault, Sim};

use crate::built;
use crate::deployments::Project;

const SECOND: Duration = Duration::from_secs(1);

#[test]
fn new_container_keeps_only_volumes_and_copied_files() {
    let script = "echo $(cat /release) /only-* $(cat /data/first /copied /scratch) >>/data/log; \
                  echo scratch >/scratch; echo changed >/copied; rm /only-*; sleep 1d";
    // The first release leaves the file of its volume unread.
    let release = |number: u32, script: &str| {
        image(built(&format!("layout:release-{number}")))
            .args(["sh", "-c", script])
            .file_with("/copied", "copied")
            .init()
    };
    let mut sim = Sim::new(1);
    let process = sim.process("box", release(1, &script.replace("/data/first", "")));
    sim.new_release(process, release(2, script));
    sim.fault(Fault::upgrade(process).at(SECOND));
    sim.fault(Fault::kill(process).at(3 * SECOND).lasting(SECOND));
    sim.fault(Fault::rollback(process).at(5 * SECOND));
    sim.run_for(8 * SECOND);
    let log = String::from_utf8_lossy(sim.snapshot_disk(process).read("/data/log").unwrap()).into_owned();
    assert_eq!(log, "1 /only-1 copied\n2 /only-2 1 changed\n2 /only-* 1 changed scratch\n1 /only-1 changed\n");
}

#[test]
fn deploy_loses_the_data_outside_of_volumes() {
    let file = "title = 'notes'\n[[machines]]\nname = 'web'\nimage = 'IMAGES:release-1'\nupgrade_image = 'IMAGES:release-2'\n\
                command = 'httpd -f -p 80 -h /www'\ninit = true\nready.port = 80\nfiles.'/www/cgi-bin/notes' = 'notes'\n\
                [[workload]]\nname = 'user'\nevery = '1s'\n\
                request = [{ http = 'http://web/cgi-bin/notes/{n}', method = 'POST' }, { http = 'http://web/cgi-bin/notes/{n}' }]\n";
    let notes = "#!/busybox sh\n[ $REQUEST_METHOD = GET ] || echo note >FOLDER$PATH_INFO\n\
                 printf 'Content-Type: text/plain\\r\\n\\r\\n'; cat FOLDER$PATH_INFO\n";
    let project = Project::new("releases", &[("notes.toml", file), ("template", notes)]);
    let deploy = |folder: &str| {
        format!(
            "sed s,FOLDER,{folder}, template >notes; chmod +x notes; tumult run notes.toml --search auto --focus deploy"
        )
    };
    project.run(&deploy(""), 1, &["LOST_EFFECT", "the new release is deployed"]);
    project.run(&deploy("/data"), 0, &[]);
}
