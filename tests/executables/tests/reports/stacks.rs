//! Crashes, hangs and lost writes in reports.

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::TcpStream;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::{Path, PathBuf};

use tumult_sim::process::{command, program};
use tumult_sim::search::Search;
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Sim};

use super::{SECOND, assert_in_order, line_with, marked, report_of};

const C: &str = "c/crashes.c";
const RUST: &str = "src/bin/marked.rs";

/// Compiles the C program. Each test has its own `name` for the result.
fn compiled(name: &str, options: &[&str]) -> PathBuf {
    let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("crashes-{name}"));
    let mut compiler = std::process::Command::new("cc");
    compiler.args(options).arg(Path::new(env!("CARGO_MANIFEST_DIR")).join(C)).args(["-pthread", "-o"]).arg(&path);
    assert!(compiler.status().unwrap().success());
    path
}

fn report_of_client(path: &Path, what: &str) -> String {
    report_of(|sim| _ = sim.client("shop", command(path).arg(what)))
}

/// Declares a client that fails for a reason of its own after a second.
fn failing_client(sim: &mut Sim) {
    sim.client("customer", || async {
        sleep(SECOND).await;
        Err::<(), _>("no answer")
    });
}

#[test]
fn crash_of_a_c_program_shows_its_lines_and_its_last_output() {
    let fault = format!("store_order   {}\n", line_with(C, "the fault"));
    let caller = format!("serve   {}\n", line_with(C, "its caller"));
    for options in [&["-g"][..], &["-g", "-static", "-fomit-frame-pointer"]] {
        let path = compiled("lines", options);
        let parts = [" CRASH   shop ended by SIGSEGV", &fault, &caller, "main   ", "last output:", "serving"];
        assert_in_order(&report_of_client(&path, "fault"), &parts);
        let parts = ["ended by SIGABRT", "abort", &line_with(C, "the handler"), &fault, &caller];
        assert_in_order(&report_of_client(&path, "handled"), &parts);
    }
}

#[test]
fn end_of_a_long_output_has_its_source_line() {
    let report = report_of_client(&compiled("talkative", &["-g"]), "talkative");
    assert_in_order(&report, &[" HOW ", "prints \"line 2499\"", &line_with(C, "the output")]);
}

#[test]
fn crash_without_debug_information_shows_symbols_or_offsets() {
    for options in [&[][..], &["-static"]] {
        let report = report_of_client(&compiled("symbols", options), "fault");
        assert_in_order(&report, &[" CRASH ", " store_order\n", " serve\n", " main\n"]);
    }
    let report = report_of_client(&compiled("stripped", &["-s"]), "fault");
    assert_in_order(&report, &[" CRASH ", " crashes-stripped+0x", " crashes-stripped+0x", " crashes-stripped+0x"]);
}

#[test]
fn caller_of_code_without_tables_is_marked_as_a_guess() {
    let report = report_of_client(&compiled("guess", &["-g"]), "generated");
    let caller = format!("run_generated_code (probably)   {}", line_with(C, "the call of generated code"));
    assert_in_order(&report, &["ended by SIGILL", " 0x", &caller, "main   "]);
}

#[test]
fn hang_shows_each_thread_and_the_last_output() {
    let report = report_of_client(&compiled("hang", &["-g"]), "deadlock");
    let (main, thread) = (line_with(C, "the wait of main"), line_with(C, "the wait of the thread"));
    let parts = ["deadlock", "main thread", "pthread_mutex_lock", &main, "thread 1", &thread, " OUTPUT ", "locking"];
    assert_in_order(&report, &parts);
    assert!(!report.contains(" CRASH "), "{report}");
}

#[test]
fn crash_of_a_server_or_its_child_is_shown_only_if_the_run_fails() {
    let path = compiled("server", &["-g"]);
    let mut sim = Sim::new(1);
    sim.process("db", command(&path).arg("fault"));
    sim.client("customer", || sleep(SECOND));
    sim.run();
    drop(sim);

    let report = |what: &str| {
        report_of(|sim| {
            sim.process("db", command(&path).arg(what));
            failing_client(sim);
        })
    };
    let fault = line_with(C, "the fault");
    assert_in_order(&report("fault"), &["no answer", " CRASH   db ended by SIGSEGV", &fault]);
    assert_in_order(&report("child"), &[" CRASH   `crashes-server` on db ended by SIGSEGV", &fault]);
    let report = report("failing child");
    assert!(!report.contains(" CRASH "), "{report}");
}

#[test]
fn panic_shows_its_stack_and_its_message_also_outside_a_search() {
    let mut sim = Sim::new(1);
    sim.client("shop", marked("panic"));
    let text = catch_unwind(AssertUnwindSafe(|| sim.run())).unwrap_err().downcast::<String>().unwrap();
    let (panic, caller) = (line_with(RUST, "the panic"), line_with(RUST, "the caller of the panic"));
    let frame = format!("marked::check_order   {panic}");
    assert_in_order(&text, &["\nshop panicked at ", " and ended by exit(101)", &frame, &caller, "right: 2"]);
}

#[test]
fn panic_that_a_server_survives_is_shown_by_a_run_in_its_own_process() {
    let found = Search::new("panic").seeds(1).run(|sim| {
        sim.process("shop", marked("thread panics"));
        failing_client(sim);
        sim.run();
    });
    let frame = format!("marked::check_order   {}", line_with(RUST, "the panic"));
    assert_in_order(found.report().unwrap(), &[" CRASH   shop panicked at ", "thread 1", &frame, "wrong order"]);
}

#[test]
fn lost_write_is_shown_with_its_file_and_its_line() {
    let request = |line: &str| {
        std::thread::sleep(SECOND);
        let (mut stream, mut answer) = (TcpStream::connect("store:7000").unwrap(), String::new());
        stream.write_all(line.as_bytes()).unwrap();
        BufReader::new(stream).read_line(&mut answer).unwrap();
        answer
    };
    let found = Search::new("lost write").seeds(20).jobs(1).run(|sim| {
        let store = sim.process("store", command(env!("CARGO_BIN_EXE_store")).arg("--no-sync").current_dir("/data"));
        let check = move || assert!(request("order\n") == "ok\n" && request("list\n").contains("order"));
        sim.client("customer", program(check).shares_statics());
        sim.fault(Fault::power_loss(store).at(SECOND * 3 / 2).lasting(SECOND / 10));
        sim.run();
    });
    let (request, write) = ("6 bytes \"order\\n\"", "write /data/orders.log");
    let line = "tests/executables/src/bin/store.rs:";
    let parts = [" HOW ", request, write, "not synced", line, "loses power", "/data/orders.log "];
    assert_in_order(found.report().unwrap(), &parts);
}
