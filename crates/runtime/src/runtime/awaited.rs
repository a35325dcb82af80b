//! Names what a stack waits for: the type or the module of a library that the program has called.

use super::{StackFrame, within_packages};

/// Modules that say nothing about the reason of a wait.
const PLUMBING: [&str; 5] = ["core::", "alloc::", "tumult_interpose::", "tumult_linux::", "tumult_runtime::runtime::"];

/// Returns what the program waits for, from the frames between the wait and the program, innermost first. `None` if the
/// program itself has implemented the wait.
pub(super) fn awaited(frames: &[StackFrame]) -> Option<String> {
    let named = frames.iter().filter_map(|frame| type_in(&frame.function).or_else(|| module_of(&frame.file)));
    let called: Vec<String> = named.filter(|name| !PLUMBING.iter().any(|own| name.starts_with(own))).collect();
    // The type of a socket says more than the functions that read and write it.
    let name = called.iter().rfind(|name| name.contains("::net::")).or(called.last())?;
    // Users know the types of this crate by their public paths.
    Some(name.replacen("tumult_runtime::", "tumult_sim::", 1))
}

/// Returns the type, or the function if there is none, in a name such as `<tokio::sync::notify::Notified as Future>::poll`
/// or `tokio::sync::mutex::Mutex::lock`. `None` if the name has no path.
fn type_in(name: &str) -> Option<String> {
    let name = name.strip_prefix('<').map_or(name, |implementation| implementation.split(" as ").next().unwrap_or(""));
    let name = name.trim_start_matches("&mut ").trim_start_matches('&');
    let is_type = |part: &str| part.starts_with(|c: char| c.is_ascii_uppercase());
    let mut parts: Vec<&str> = name.split("::").take_while(|part| !part.starts_with('{')).collect();
    parts.truncate(parts.iter().position(|part| is_type(part)).map_or(parts.len(), |at| at + 1));
    (parts.len() > 1).then(|| parts.join("::"))
}

/// Returns the module of a source file of a downloaded package or of std.
fn module_of(path: &str) -> Option<String> {
    let within = within_packages(path).or_else(|| Some(path.split_once("/library/")?.1))?;
    let (package, file) = within.split_once("/src/")?;
    let package = package.rsplit_once('-').map_or(package, |(name, _version)| name).replace('-', "_");
    let module = file.split_once(".rs")?.0.replace('/', "::");
    Some(format!("{package}::{}", module.strip_suffix("::mod").unwrap_or(&module)))
}

#[cfg(test)]
mod tests {
    use super::super::normal_form;
    use super::*;

    #[test]
    fn reason_of_a_wait_is_the_type_that_the_program_has_called() {
        let waker = ("<core::task::wake::Waker as core::clone::Clone>::clone", "");
        let of = |frames: &[(&str, &str)]| {
            let all = [&[("tumult_linux::awaits::note", ""), waker], frames].concat();
            awaited(
                &all.iter()
                    .map(|(function, file)| StackFrame::new(&normal_form(function), file, 1))
                    .collect::<Vec<_>>(),
            )
        };
        let notified = ("<tokio::sync::notify::Notified as core::future::future::Future>::poll", "");
        assert_eq!(of(&[notified]).as_deref(), Some("tokio::sync::notify::Notified"));
        let boxed = ("<core::pin::Pin<P> as core::future::future::Future>::poll", "/rustc/1/library/core/src/a.rs");
        let lock = ("tokio::sync::mutex::Mutex<T>::lock::{{closure}}", "");
        assert_eq!(
            of(&[("tokio::sync::batch_semaphore::Acquire::poll", ""), lock, boxed]).as_deref(),
            Some("tokio::sync::mutex::Mutex")
        );
        let read = ("<tokio::net::tcp::stream::TcpStream as tokio::io::async_read::AsyncRead>::poll_read", "");
        let exact = ("<tokio::io::util::read_exact::ReadExact<A> as core::future::future::Future>::poll", "");
        assert_eq!(of(&[read, exact]).as_deref(), Some("tokio::net::tcp::stream::TcpStream"));
        assert_eq!(of(&[]), None);
    }

    #[test]
    fn location_names_the_module_of_a_frame_without_a_path() {
        let of = |function, file| awaited(&[StackFrame::new(&normal_form(function), file, 1)]);
        let lock = of("{async_fn#0}<u64>", "/c/registry/src/index-1/tokio-1.54.1/src/sync/mutex.rs");
        assert_eq!(lock.as_deref(), Some("tokio::sync::mutex"));
        let read = of("poll_next<a::B>", "/c/registry/src/index-1/futures-util-0.3.31/src/stream/mod.rs");
        assert_eq!(read.as_deref(), Some("futures_util::stream"));
        let park = of("park", "/rustc/1/library/std/src/thread/functions.rs");
        assert_eq!(park.as_deref(), Some("std::thread::functions"));
        assert_eq!(of("main", "/w/src/main.rs"), None);
    }
}
