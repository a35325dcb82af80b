//! A program that allocates in several threads, for tests with other global allocators.

use std::collections::HashMap;
use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{TcpListener, TcpStream};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::thread::{sleep, spawn};
use std::time::Duration;

use tumult_sim::process::program;
use tumult_sim::{Fault, Sim};

/// Answers each line with its number of words, which a new thread counts for each connection.
fn serve() -> std::io::Result<()> {
    for stream in TcpListener::bind("0.0.0.0:7000")?.incoming() {
        let mut stream = stream?;
        spawn(move || {
            for line in BufReader::new(stream.try_clone()?).lines() {
                let line = line?;
                let mut counts: HashMap<&str, Vec<u8>> = HashMap::new();
                line.split(' ').for_each(|word| counts.entry(word).or_default().extend(word.bytes()));
                writeln!(stream, "{}", counts.len())?;
            }
            std::io::Result::Ok(())
        });
    }
    Ok(())
}

fn ask(words: usize) -> std::io::Result<String> {
    let mut stream = TcpStream::connect("server:7000")?;
    stream.set_read_timeout(Some(Duration::from_secs(1)))?;
    let line: Vec<String> = (0..words).map(|n| format!("{n:0>n$}")).collect();
    writeln!(stream, "{}", line.join(" "))?;
    let mut answer = String::new();
    BufReader::new(stream).read_line(&mut answer)?;
    Ok(answer.trim().to_owned())
}

/// Clients ask a server, which is restarted meanwhile, from four threads.
pub fn threads_allocate_and_free(sim: &mut Sim) {
    let server = sim.process("server", program(serve).shares_statics());
    sim.fault(Fault::restart(server).at(Duration::from_secs(3)));
    let main = || {
        let ask_until_answered = |words| {
            (0..10).for_each(|_| {
                while ask(words).ok() != Some(words.to_string()) {
                    sleep(Duration::from_millis(100));
                }
                sleep(Duration::from_millis(500));
            });
        };
        let threads: Vec<_> = (1..5).map(|n| spawn(move || ask_until_answered(n * 50))).collect();
        threads.into_iter().all(|thread| thread.join().is_ok())
    };
    let client = sim.client("client", program(main).shares_statics());
    assert_eq!(sim.run().output::<bool>(client), Some(&true));
}

/// Runs a program that needs its own statics, and returns the reason for the refusal.
pub fn refusal_of_own_statics() -> String {
    let run = || {
        let mut sim = Sim::new(1);
        sim.client("client", program(|| ()));
        sim.run();
    };
    let panic = catch_unwind(AssertUnwindSafe(run)).expect_err("the allocator is shared");
    panic.downcast_ref::<String>().expect("a message").clone()
}

/// Two threads allocate 24 MiB, for which the allocator asks the kernel for memory.
pub fn heaps_grow(sim: &mut Sim) {
    let allocate = || std::hint::black_box([(); 3].map(|()| vec![0_u8; 4 << 20])).len();
    let main = move || [spawn(allocate), spawn(allocate)].map(|thread| thread.join().unwrap());
    let client = sim.client("client", program(main).shares_statics());
    assert_eq!(sim.run().output::<[usize; 2]>(client), Some(&[3, 3]));
}
