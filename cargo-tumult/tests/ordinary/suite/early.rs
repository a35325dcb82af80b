//! A test that fails by one bit of the source that `SOURCE` names. A constructor reads it before the harness starts.

use std::hash::{BuildHasher as _, RandomState};
use std::io::Read as _;
use std::sync::OnceLock;
use std::time::UNIX_EPOCH;
use std::{env, fs};

static IS_ODD: OnceLock<bool> = OnceLock::new();

#[used]
#[unsafe(link_section = ".init_array")]
static CONSTRUCTOR: extern "C" fn() = read_source;

unsafe extern "C" {
    fn getrandom(to: *mut u64, len: usize, flags: u32) -> isize;
}

extern "C" fn read_source() {
    let number = match env::var("SOURCE").as_deref() {
        Ok("map") => RandomState::new().hash_one(0),
        // These are the arguments with which `malloc` draws its key.
        Ok("call") => {
            let mut drawn = 0;
            // SAFETY: the number has eight bytes.
            assert_eq!(unsafe { getrandom(&raw mut drawn, 8, 1) }, 8);
            drawn
        }
        Ok("device") => fs::File::open("/dev/urandom").unwrap().bytes().next().unwrap().unwrap().into(),
        Ok("clock") => UNIX_EPOCH.elapsed().unwrap().as_secs() / 86_400,
        Ok("directory") => (!fs::read_dir("/").unwrap().map(|entry| entry.unwrap().path()).is_sorted()).into(),
        _ => 0,
    };
    IS_ODD.set(number % 2 == 1).unwrap();
}

#[test]
fn is_even() {
    assert_eq!(IS_ODD.get(), Some(&false));
}
