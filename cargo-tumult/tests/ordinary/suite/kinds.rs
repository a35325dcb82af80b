//! One planted test for each source of variation, and its repaired twin. A comment marks each line that a report must name.

use std::collections::{BTreeSet, HashSet};
use std::io::Read as _;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::SeqCst};
use std::sync::{Mutex, mpsc};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};
use std::{fs, thread};

fn arrivals() -> Vec<u32> {
    let (sender, receiver) = mpsc::channel();
    for order in 0..2 {
        let sender = sender.clone();
        thread::spawn(move || sender.send(order)); // order
    }
    receiver.iter().take(2).collect()
}

fn seconds() -> u64 {
    SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_secs() // clock
}

fn listing(name: &str) -> Vec<String> {
    let folder = std::env::temp_dir().join(name);
    fs::create_dir_all(&folder).unwrap();
    ["a", "b", "c"].iter().for_each(|name| fs::write(folder.join(name), "").unwrap());
    fs::read_dir(&folder).unwrap().map(|it| it.unwrap().file_name().into_string().unwrap()).collect() // directory
}

fn byte() -> u8 {
    let mut byte = [0];
    fs::File::open("/dev/urandom").unwrap().read_exact(&mut byte).unwrap(); // random
    byte[0]
}

fn count_in_two_threads(increment: fn(&AtomicU64)) {
    let counter = AtomicU64::new(0);
    thread::scope(|scope| [(); 2].map(|()| drop(scope.spawn(|| (0..3).for_each(|_| increment(&counter))))));
    assert_eq!(counter.into_inner(), 6);
}

fn use_mode(mode: &AtomicU64, own: u64) {
    mode.store(own, SeqCst); // together
    thread::sleep(Duration::from_millis(1));
    assert_eq!(mode.load(SeqCst), own);
}

mod flawed {
    use super::*;

    static MODE: AtomicU64 = AtomicU64::new(0);

    #[test]
    fn order() {
        assert_eq!(arrivals(), [0, 1]);
    }

    #[test]
    fn clock() {
        let day = seconds() / 86_400;
        thread::sleep(Duration::from_millis(100));
        assert_eq!(seconds() / 86_400, day);
    }

    #[test]
    fn directory() {
        assert_eq!(listing("flawed"), ["a", "b", "c"]);
    }

    #[test]
    fn hash() {
        let set = HashSet::from([1, 2]); // hash
        assert_eq!(set.iter().next(), Some(&1));
    }

    #[test]
    fn random() {
        assert!(byte() < 128);
    }

    #[test]
    fn race() {
        count_in_two_threads(|counter| counter.store(counter.load(SeqCst) + 1, SeqCst)); // race
    }

    #[test]
    fn stall() {
        let worker = thread::spawn(|| ());
        thread::sleep(Duration::from_millis(20)); // stall
        assert!(worker.is_finished());
    }

    #[test]
    fn mode_one() {
        use_mode(&MODE, 1);
    }

    #[test]
    fn mode_two() {
        use_mode(&MODE, 2);
    }
}

mod repaired {
    use super::*;

    static MODE: Mutex<AtomicU64> = Mutex::new(AtomicU64::new(0));

    #[test]
    fn order() {
        assert_eq!(BTreeSet::from_iter(arrivals()), [0, 1].into());
    }

    #[test]
    fn clock() {
        let day = seconds() / 86_400;
        thread::sleep(Duration::from_millis(100));
        assert!(seconds() / 86_400 - day <= 1);
    }

    #[test]
    fn directory() {
        assert!(BTreeSet::from_iter(listing("repaired")).iter().eq(["a", "b", "c"]));
    }

    #[test]
    fn hash() {
        assert_eq!(HashSet::from([1, 2]).iter().min(), Some(&1));
    }

    #[test]
    fn random() {
        assert!(byte() / 2 < 128);
    }

    #[test]
    fn race() {
        count_in_two_threads(|counter| _ = counter.fetch_add(1, SeqCst));
    }

    #[test]
    fn stall() {
        assert!(thread::spawn(|| ()).join().is_ok());
    }

    #[test]
    fn mode_one() {
        use_mode(&MODE.lock().unwrap(), 1);
    }

    #[test]
    fn mode_two() {
        use_mode(&MODE.lock().unwrap(), 2);
    }
}

#[test]
fn endless() {
    let step = |n: u64| n.wrapping_add(2);
    _ = std::iter::successors(Some(u64::from(byte())), |n| Some(step(*n))).find(|n| n % 2 == 0); // endless
}

mod sharing {
    use super::*;

    fn use_file(text: &str) {
        let path = std::env::temp_dir().join("shared-by-two-tests");
        fs::File::create_new(path).expect(text); // file
    }

    #[test]
    fn writer_one() {
        use_file("one");
    }

    #[test]
    fn writer_two() {
        use_file("two");
    }
}

mod relying {
    use super::*;

    static IS_PREPARED: AtomicBool = AtomicBool::new(false);

    #[test]
    fn first_prepares() {
        IS_PREPARED.store(true, SeqCst);
    }

    #[test]
    fn second_is_unrelated() {}

    #[test]
    fn third_needs_the_first() {
        assert!(IS_PREPARED.load(SeqCst));
    }

    #[test]
    fn very_broken() {
        panic!("whatever has run");
    }
}

mod computing {
    use super::*;

    #[test]
    fn loop_counts_while_it_waits() {
        static IS_OVER: AtomicBool = AtomicBool::new(false);
        let counter = thread::spawn(|| (0_u64..).take_while(|_| !IS_OVER.load(SeqCst)).count());
        thread::sleep(Duration::from_millis(5));
        IS_OVER.store(true, SeqCst);
        assert!(counter.join().is_ok());
    }

    #[test]
    fn loop_allocates_while_it_waits() {
        let sleeper = thread::spawn(|| thread::sleep(Duration::from_millis(5)));
        while !sleeper.is_finished() {
            std::hint::black_box(vec![0_u8; 40 << 20]).iter().take(50_000).for_each(|byte| assert_eq!(*byte, 0));
        }
    }

    #[test]
    fn spinning_threads_take_many_turns() {
        static IS_ODD: AtomicBool = AtomicBool::new(false);
        let play = |own: bool| {
            for _ in 0..2_000 {
                while IS_ODD.compare_exchange(own, !own, SeqCst, SeqCst).is_err() {}
                assert!(std::process::id() > 0);
            }
        };
        thread::spawn(move || play(true));
        play(false);
    }

    #[test]
    fn takes_time() {
        let begun = Instant::now();
        (0..2_000_000_u64).for_each(|n| _ = std::hint::black_box(n));
        assert!(begun.elapsed() > Duration::from_millis(1));
    }
}

mod machine {
    use super::*;
    use std::io::Write as _;
    use std::net::{TcpListener, TcpStream, UdpSocket};
    use std::process::Command;

    #[test]
    fn has_the_toolchain() {
        assert!(Command::new("rustc").arg("--version").status().unwrap().success());
        assert!(Command::new(env!("CARGO")).args(["metadata", "--no-deps"]).output().unwrap().status.success());
    }

    #[test]
    fn has_no_credentials_and_no_writable_root() {
        let home = std::env::var("CARGO_HOME").unwrap();
        assert!(["credentials.toml", "config.toml"].iter().all(|name| fs::read(format!("{home}/{name}")).is_err()));
        assert_eq!(fs::create_dir("/new").unwrap_err().kind(), std::io::ErrorKind::PermissionDenied);
    }

    #[test]
    fn has_a_prompt_loopback() {
        let socket = UdpSocket::bind("127.0.0.1:0").unwrap();
        socket.set_nonblocking(true).unwrap();
        socket.send_to(b"a", socket.local_addr().unwrap()).unwrap();
        assert_eq!(socket.recv(&mut [0]).unwrap(), 1);
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut stream = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        drop(listener.accept());
        assert!((0..8).any(|_| stream.write_all(&[0; 64 << 10]).is_err()));
    }

    #[test]
    fn has_files_of_whole_blocks() {
        let blocks = || std::os::unix::fs::MetadataExt::blocks(&fs::metadata("Cargo.toml").unwrap());
        assert_eq!((blocks(), fs::read("Cargo.toml").is_ok(), blocks()), (8, true, 8));
    }

    #[test]
    fn lacks_a_real_folder() {
        fs::read_dir("/var/lib").unwrap();
    }
}
