//! Creates the arguments of a call from their descriptions.
//!
//! | description | value |
//! |---|---|
//! | a number, `low:high` | this number; two 32-bit numbers in a word |
//! | `/d/file`, `./file` | a pointer to this path |
//! | `[a,b]`, `out` | a pointer to these 64-bit words and zeros; to zeros only |
//! | `address` | a pointer to the address of a socket |
//! | `file`, `tcp` and others | a descriptor of this kind; one that can be read has data |
//! | `pid`, `map` | the ID of the process; the address of a mapped page of the file |
//! | `pending`, `later` | 0; a blocked SIGUSR1 is pending, or one with a handler arrives in a second |
//!
//! A `?` follows a pointer for which null is valid, or is another error than EFAULT.

use std::ffi::{CString, c_int};
use std::fs::{self, File};
use std::io::Write as _;
use std::net::{TcpListener, TcpStream, UdpSocket};
use std::os::fd::IntoRawFd;
use std::thread;
use std::time::Duration;

use crate::os;

/// Number of words in a buffer.
const WORDS: usize = 128;
const LOCAL: (&str, u16) = ("127.0.0.1", 7000);

/// The memory behind the arguments of one call: each buffer, with a copy of its content before the call.
pub(super) struct Arguments(Vec<(*const [i64; WORDS], [i64; WORDS])>);

pub(super) fn is_required_pointer(description: &str) -> bool {
    (description.starts_with(['/', '.', '[']) || ["out", "address"].contains(&description))
        && !description.ends_with('?')
}

impl Arguments {
    /// Creates the directory `/d` with a file, a link to it and an empty directory.
    pub(super) fn new() -> Self {
        fs::create_dir_all("/d/empty").unwrap();
        fs::write("/d/file", [7; 5000]).unwrap();
        std::os::unix::fs::symlink("file", "/d/link").unwrap();
        Self(vec![])
    }

    pub(super) fn value(&mut self, description: &str) -> i64 {
        let description = description.trim_end_matches('?');
        if let Some(fields) = description.strip_prefix('[').and_then(|rest| rest.strip_suffix(']')) {
            let mut depth = 0;
            let fields = fields.split(|c| {
                depth += i32::from(c == '[') - i32::from(c == ']');
                depth == 0 && c == ','
            });
            let words: Vec<i64> = fields.map(|field| self.value(field)).collect();
            return self.buffer(&words);
        }
        if let Some((low, high)) = description.split_once(':') {
            return self.value(low) | self.value(high) << 32;
        }
        match description {
            "out" => self.buffer(&[]),
            "address" => {
                let [family, port] = [(libc::AF_INET as u16).to_ne_bytes(), (LOCAL.1 + 1).to_be_bytes()];
                self.buffer(&[i64::from_ne_bytes([family[0], family[1], port[0], port[1], 127, 0, 0, 1])])
            }
            // SAFETY: the kernel chooses the address.
            "map" => unsafe { libc::mmap(std::ptr::null_mut(), 4096, 3, libc::MAP_SHARED, create("file"), 0) as i64 },
            path if path.starts_with(['/', '.']) => CString::new(path).unwrap().into_raw() as i64,
            _ => description.parse().unwrap_or_else(|_| create(description).into()),
        }
    }

    fn buffer(&mut self, words: &[i64]) -> i64 {
        let mut content = [0; WORDS];
        content[..words.len()].copy_from_slice(words);
        let buffer = Box::into_raw(Box::new(content));
        self.0.push((buffer, content));
        buffer as i64
    }

    /// Returns each word that has changed, after the number of its buffer and its position.
    pub(super) fn written(&self) -> Vec<(usize, usize, i64)> {
        let changes = self.0.iter().enumerate().flat_map(|(n, (buffer, before))| {
            // SAFETY: buffers are never freed, and the call has returned.
            let after = unsafe { **buffer };
            (0..WORDS).filter(move |at| after[*at] != before[*at]).map(move |at| (n, at, after[at]))
        });
        changes.collect()
    }
}

/// Creates the descriptor or the state that a word describes.
fn create(word: &str) -> c_int {
    let arrive = || thread::sleep(Duration::from_millis(10));
    match word {
        "file" => File::options().read(true).write(true).open("/d/file").unwrap().into_raw_fd(),
        "new_file" => File::create("/d/copy").unwrap().into_raw_fd(),
        "dir" => File::open("/d").unwrap().into_raw_fd(),
        "writer" => os::pipe(0)[1],
        "reader" => {
            let [reader, writer] = os::pipe(0);
            os::write(writer, b"piped").unwrap();
            reader
        }
        "epoll" => {
            let epoll = os::Epoll::new();
            epoll.add(create("reader"), libc::EPOLLIN, 42);
            epoll.0
        }
        "listener" | "tcp" => {
            let listener = TcpListener::bind(LOCAL).unwrap();
            let mut client = TcpStream::connect(LOCAL).unwrap();
            client.write_all(b"streamed").unwrap();
            std::mem::forget(client);
            arrive();
            if word == "tcp" { listener.accept().unwrap().0.into_raw_fd() } else { listener.into_raw_fd() }
        }
        "udp" => {
            let socket = UdpSocket::bind(LOCAL).unwrap();
            socket.connect(LOCAL).unwrap();
            socket.send(b"datagram").unwrap();
            arrive();
            socket.into_raw_fd()
        }
        _ => create_by_libc(word),
    }
}

fn create_by_libc(word: &str) -> c_int {
    extern "C" fn handler(_: c_int) {}
    // SAFETY: the path is a C string, the mask is a local variable, and the handler does nothing.
    unsafe {
        match word {
            "pid" => libc::getpid(),
            "socket" => libc::socket(libc::AF_INET, libc::SOCK_STREAM, 0),
            "timer" => {
                let timer = libc::timerfd_create(libc::CLOCK_MONOTONIC, 0);
                libc::timerfd_settime(timer, 0, [2_i64, 0, 3, 0].as_ptr().cast(), std::ptr::null_mut());
                timer
            }
            "inotify" => {
                let inotify = libc::inotify_init1(0);
                libc::inotify_add_watch(inotify, c"/d".as_ptr(), libc::IN_CREATE);
                inotify
            }
            "pending" => {
                let mut set = std::mem::zeroed();
                libc::sigaddset(&raw mut set, libc::SIGUSR1);
                libc::sigprocmask(libc::SIG_BLOCK, &raw const set, std::ptr::null_mut());
                libc::raise(libc::SIGUSR1)
            }
            "later" => {
                libc::signal(libc::SIGUSR1, handler as *const () as usize);
                let main = libc::pthread_self();
                thread::spawn(move || {
                    thread::sleep(Duration::from_secs(1));
                    libc::pthread_kill(main, libc::SIGUSR1)
                });
                0
            }
            _ => panic!("unknown description `{word}`"),
        }
    }
}
