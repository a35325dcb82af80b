//! Tests of the translation, from the output of `docker compose config`. `tests/containers` runs Compose itself.

use serde_json::{Value, json};
use tumult_images::{Mounted, Tmpfs};

use super::project::{Condition, Project};
use super::{Port, Service, add_project, tool};
use crate::experiment_file::definition::{Definition, Machine};
use crate::experiment_file::parse;
use crate::experiment_file::restart::Restart;

/// Returns the definition with these `keys`, after it has got the services of a project.
fn translated(keys: &str, project: &Value) -> Result<Definition, String> {
    let project = Project::parse(&project.to_string())?;
    parse("test.toml", format!("title = 'test'\n{keys}").as_bytes(), |definition| add_project(definition, project))
}

fn machines(keys: &str, services: &Value) -> Vec<Machine> {
    translated(keys, &json!({"name": "shop", "services": services})).unwrap().machines
}

fn service(machine: &Machine) -> &Service {
    machine.service.as_ref().unwrap()
}

fn refusal(services: &Value) -> String {
    translated("", &json!({"services": services})).unwrap_err()
}

#[test]
fn service_becomes_a_machine() {
    let web = json!({
        "build": {"context": "."}, "command": ["echo", "$$HOME"], "entrypoint": null, "user": "app", "working_dir": "/app",
        "environment": {"SET": "1", "UNSET": null}, "restart": "on-failure:2", "stop_signal": "SIGQUIT",
        "ports": [{"target": 80, "published": "8000-8001", "protocol": "tcp"}, {"target": 81}],
        "networks": {"default": {"aliases": ["www"]}}, "container_name": "front", "deploy": {"replicas": 2},
        "stop_grace_period": "1m30s",
        "healthcheck": {"test": ["CMD", "true"], "interval": "1m0.5s"}, "tmpfs": ["/run:rw"],
        "volumes": [{"type": "bind", "source": "/real", "target": "/app", "read_only": true}],
        "depends_on": {"init": {"condition": "service_completed_successfully"}},
    });
    let init = json!({"image": "init:1", "restart": "on-failure", "networks": {"default": null}});
    let [web, init] = &machines("", &json!({"Web": web, "init": init}))[..] else { panic!() };
    assert_eq!((init.one_off, init.restart, init.image.as_deref()), (true, None, Some("init:1")));
    assert_eq!(service(init).ignored[0].0, "restart");
    assert_eq!((&web.name.0, web.image.as_deref()), (&vec!["web-1".into(), "web-2".into()], Some("shop-Web")));
    assert_eq!(
        (&web.command.0[1], web.user.as_deref(), web.directory.as_deref()),
        (&"$HOME".into(), Some("app"), Some("/app"))
    );
    assert_eq!(web.env.keys().collect::<Vec<_>>(), ["SET"]);
    assert_eq!((web.restart, web.restart_limit.unwrap().starts.get()), (Some(Restart::OnFailure), 3));
    let Service { after, aliases, ports, mounts, health, ignored, .. } = service(web);
    assert_eq!((after["init"], &*aliases.join(" ")), (Condition::Completed, "Web front www"));
    assert_eq!(*ports, [Port { target: 80, published: Some(8000) }, Port { target: 81, published: None }]);
    assert_eq!((health.interval, ignored.len()), (60_500_000_000, 0));
    assert_eq!((web.stop_signal.as_ref().unwrap().0.0, web.stop_grace_period.unwrap().0.as_secs()), (3, 90));
    let mounts: Vec<_> =
        mounts.iter().map(|mount| (&*mount.target, mount.content.clone(), mount.is_read_only)).collect();
    assert_eq!(mounts, [("/app", Mounted::Real("/real".into()), true), ("/run", Mounted::TEMPORARY, false)]);
}

#[test]
fn tmpfs_gets_its_options_without_a_warning() {
    let web = json!({
        "volumes": [{"type": "tmpfs", "target": "/long", "tmpfs": {"mode": 0o750}}],
        "tmpfs": ["/short:ro,exec,mode=0700,uid=5,gid=6,rw"],
    });
    let all = machines("", &json!({"web": web}));
    let Service { mounts, ignored, .. } = service(&all[0]);
    let expected =
        [Tmpfs { mode: 0o750, ..Tmpfs::DEFAULT }, Tmpfs { allows_programs: true, mode: 0o700, owner: (5, 6) }];
    assert_eq!(mounts.iter().map(|mount| mount.content.clone()).collect::<Vec<_>>(), expected.map(Mounted::Temporary));
    assert!(!mounts[1].is_read_only && ignored.is_empty());
}

#[test]
fn only_a_required_dependency_needs_the_health_of_a_service() {
    for (condition, required, waiting) in
        [("service_healthy", true, Some("web")), ("service_healthy", false, None), ("service_started", true, None)]
    {
        let web = json!({"depends_on": {"db": {"condition": condition, "required": required}}});
        assert_eq!(service(&machines("", &json!({"db": {}, "web": web}))[0]).health_awaited_by.as_deref(), waiting);
    }
}

#[test]
fn each_warning_of_compose_counts_once() {
    let unset = r#"time="2026-01-01T00:00:00Z" level=warning msg="The \"A\" variable is not set.""#;
    let obsolete = r#"level=warning msg="compose.yaml: the attribute `version` is obsolete, it will be ignored""#;
    let log = [">>>> Executing external compose provider", unset, obsolete, unset].join("\n");
    assert_eq!(tool::warnings(&log), [r#"The "A" variable is not set."#]);
}

#[test]
fn file_overrides_and_leaves_out_services() {
    let declared =
        json!({"image": "app", "command": ["serve"], "environment": {"A": "1", "B": "1"}, "restart": "always"});
    let mut privileged = declared.clone();
    privileged["privileged"] = json!(true);
    let services = json!({"admin": privileged, "db": privileged, "local": privileged, "web": declared});
    let keys = "compose = { file = 'compose.yaml', without = 'admin' }
        servers = [{ name = 'db', kind = 'redis' }]
        machines = [
            { name = 'other', command = 'true' },
            { name = 'web', env.B = '2', restart = 'no' },
            { name = 'local', command = 'target/debug/app' },
        ]";
    let [local, web, other] = &machines(keys, &services)[..] else { panic!() };
    assert_eq!((&local.image, &*local.env["A"], local.restart), (&None, "1", Some(Restart::Always)));
    assert_eq!(
        (&*web.command.0[0], &*web.env["A"], &*web.env["B"], web.restart),
        ("serve", "1", "2", Some(Restart::No))
    );
    assert!(other.service.is_none());
    let error =
        translated("compose = { file = 'c.yaml', without = 'admn' }", &json!({"services": services})).unwrap_err();
    assert!(error.contains("no active service `admn`: expected one of admin, db"), "{error}");
}

#[test]
fn key_without_an_effect_is_named_unless_no_container_notices_it() {
    let web = json!({
        "ulimits": {"nofile": 5}, "hostname": "front", "ports": [{"target": 53, "protocol": "udp"}], "networks": {"b": null},
        "tmpfs": ["/run:size=1m"], "labels": {"a": "b"}, "x-own": 1, "tty": false, "network_mode": "bridge",
        "deploy": {"restart_policy": {"delay": "5s"}},
    });
    let all = machines(
        "",
        &json!({"db": {"networks": {"a": null}, "deploy": {"restart_policy": {"max_attempts": 2}}}, "web": web}),
    );
    let keys = |machine| service(machine).ignored.iter().map(|(key, _)| key.clone()).collect::<Vec<_>>().join(" ");
    assert_eq!([keys(&all[0]), keys(&all[1])], ["", "hostname networks ports ulimits tmpfs"]);
}

#[test]
fn key_that_makes_another_service_is_refused_with_its_service() {
    let bind = |source| json!({"volumes": [{"type": "bind", "source": source, "target": "/x"}]});
    for (keys, part) in [
        (json!({"privileged": true}), "`compose.web.privileged`: a machine has no access to devices"),
        (json!({"network_mode": "host"}), "`compose.web.network_mode`"),
        (json!({"invented": 1}), "`compose.web.invented`: tumult does not know this key"),
        (json!({"networks": {"a": {"ipv4_address": "10.0.0.1"}}}), "`compose.web.networks`"),
        (json!({"secrets": [{"source": "key"}]}), "`compose.web.secrets`: `key` does not come from a `file`"),
        (json!({"stop_signal": "SIGNAL"}), "`compose.web.stop_signal`: unknown stop signal"),
        (bind("/var/run/docker.sock"), "`compose.web.volumes`: `/var/run/docker.sock` is a socket"),
        (json!({"tmpfs": ["/run:mode=rwx"]}), "`compose.web.tmpfs`: the option `mode=rwx` is invalid"),
        (bind("/dev/null"), "is a socket or a device"),
        (bind("/proc"), "host's kernel"),
    ] {
        let error = refusal(&json!({"web": keys}));
        assert!(error.contains(part), "{error}");
    }
    assert!(refusal(&json!({})).contains("no active service"));
    let publisher = json!({"ports": [{"target": 80, "published": "8000"}]});
    assert!(
        refusal(&json!({"a": publisher, "b": publisher})).contains("`compose.b.ports`: `a` publishes port 8000 too")
    );
    let misspelt = translated("machines = [{ name = 'wbe', env.A = '1' }]", &json!({"services": {"web": {}}}));
    assert!(misspelt.unwrap_err().contains("there is no service `wbe`: expected one of web"));
}

#[test]
fn volume_is_shared_only_if_nobody_writes_to_it() {
    let user = |kind, read_only| json!({"volumes": [{"type": kind, "source": "/data", "target": "/x", "read_only": read_only}]});
    let error = refusal(&json!({"reader": user("volume", true), "writer": user("volume", false)}));
    assert!(error.contains("`compose.writer.volumes`: it shares the volume `/data` with `reader`"), "{error}");
    let mut replicated = user("volume", false);
    assert_eq!(machines("", &json!({"web": replicated})).len(), 1);
    replicated["scale"] = json!(2);
    assert!(refusal(&json!({"web": replicated})).contains("with its replicas"));
    for (kind, read_only, is_named) in [("volume", true, false), ("bind", true, false), ("bind", false, true)] {
        let all = machines("", &json!({"a": user(kind, read_only), "b": user(kind, read_only)}));
        assert_eq!(service(&all[0]).ignored.iter().any(|(key, _)| key == "volumes"), is_named);
    }
}
