//! The unit tests of a package that knows nothing of tumult. Those of `sound` always pass.

#[cfg(test)]
mod sound {
    use std::time::{Duration, Instant};
    use std::{env, fs, thread};

    #[test]
    fn uses_the_files_and_variables_of_its_package() {
        assert_eq!(env::var("CARGO_PKG_NAME").unwrap(), "shop");
        assert_eq!(env::var("FROM_CONFIG").unwrap(), "yes");
        assert!(env::var("FROM_SHELL").is_err());
        assert!(fs::read_to_string("Cargo.toml").unwrap().contains("shop"));
        fs::write("written", "by a test").unwrap();
    }

    #[test]
    fn sleeps() {
        let begun = Instant::now();
        thread::sleep(Duration::from_secs(200));
        assert!(begun.elapsed().as_secs() >= 200);
    }

    #[test]
    #[should_panic = "planted"]
    fn panics_as_expected() {
        panic!("planted");
    }

    #[test]
    #[ignore = "needs a variable"]
    fn is_ignored() {
        assert_eq!(env::var("FROM_SHELL").unwrap(), "1");
    }
}

#[cfg(test)]
mod planted {
    use std::sync::mpsc;
    use std::thread;
    use std::time::Duration;

    #[test]
    fn orders_arrive_in_order() {
        let (sender, receiver) = mpsc::channel();
        for order in 0..2 {
            let sender = sender.clone();
            thread::spawn(move || sender.send(order));
        }
        assert_eq!(receiver.recv(), Ok(0));
    }

    #[test]
    fn hopes_for_a_fast_thread() {
        let worker = thread::spawn(|| (0..20).for_each(|_| thread::sleep(Duration::from_micros(10))));
        thread::sleep(Duration::from_millis(20));
        assert!(worker.is_finished(), "the worker is late");
    }

    #[test]
    fn is_broken() {
        assert_eq!(1 + 1, 3, "broken everywhere");
    }

    #[test]
    fn needs_the_shell() {
        std::env::var("FROM_SHELL").unwrap();
    }

    #[test]
    fn needs_a_missing_call() {
        unsafe extern "C" {
            fn remap_file_pages(at: usize, len: usize, mode: i32, page: usize, flags: i32) -> i32;
        }
        // SAFETY: the range is empty, so no memory changes.
        assert_eq!(unsafe { remap_file_pages(0, 0, 0, 0, 0) }, -1);
    }

    #[test]
    fn needs_a_refused_flag() {
        use std::os::fd::AsRawFd as _;
        unsafe extern "C" {
            fn send(socket: i32, bytes: *const u8, len: usize, flags: i32) -> isize;
        }
        const MSG_OOB: i32 = 1;
        let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
        let stream = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        // SAFETY: the text has one byte.
        assert_eq!(unsafe { send(stream.as_raw_fd(), "!".as_ptr(), 1, MSG_OOB) }, 1);
    }

    #[test]
    #[cfg(feature = "more")]
    fn waits_forever_at_times() {
        if std::collections::HashSet::from([0, 1, 2]).into_iter().next() == Some(0) {
            loop {
                thread::sleep(Duration::from_secs(1));
            }
        }
    }
}
