//! Tests of a disk that imports files.

use super::super::tests::CREATE;
use super::super::{Attribute, DiskConfig};
use super::*;
use tumult_base::{Key, Seed};

const NOW: Time = Time::ZERO;

/// A source with the file `/d/f`.
struct OneFile;

impl Source for OneFile {
    fn entry(&self, path: &str) -> Option<Imported> {
        match path {
            "/d" => Some(Imported::DIRECTORY),
            "/d/f" => Some(Imported::new(ImportedKind::File { len: 1 }, 0o644)),
            _ => None,
        }
    }

    fn names(&self, path: &str) -> Vec<String> {
        vec![if path == "/" { "d" } else { "f" }.into()]
    }

    fn real_path(&self, path: &str) -> String {
        path.into()
    }
}

fn is_restorable_after<R>(change: impl FnOnce(&mut Disk) -> R) -> bool {
    let mut disk = Disk::new(&Key::root(Seed(1)), DiskConfig::default());
    disk.attach("/");
    disk.import_path("/d/f", &OneFile);
    change(&mut disk);
    disk.is_restorable_over(&OneFile)
}

#[test]
fn discarded_names_are_imported_again_and_kept_ones_stay() {
    let mut disk = Disk::new(&Key::root(Seed(1)), DiskConfig::default());
    disk.attach("/");
    disk.import_path("/d/f", &OneFile);
    disk.remove_file("/d/f", NOW).unwrap();
    for path in ["/d/kept/inner", "/d/kept-not/inner", "/other"] {
        disk.create_dir_all(path, NOW).unwrap();
    }
    disk.discard_all_but(&["/d/kept".into()]);
    disk.power_loss();
    disk.import_path("/d/f", &OneFile);
    let exist = ["/d/f", "/d/kept/inner", "/d/kept-not", "/other"].map(|path| disk.metadata(path).is_ok());
    assert_eq!(exist, [true, true, false, false]);
}

#[test]
fn new_and_rewritten_files_are_restorable() {
    assert!(is_restorable_after(|_| ()));
    assert!(is_restorable_after(|disk| disk.open("/d/new", CREATE, NOW).unwrap()));
    assert!(is_restorable_after(|disk| disk.import_bytes(Of::Path("/d/f"), b"x")));
    assert!(is_restorable_after(|disk| disk.set_initial(Of::Path("/d"), Attribute::Owner(Some((1, 1))))));
    assert!(is_restorable_after(|disk| {
        disk.remove_file("/d/f", NOW).unwrap();
        disk.open("/d/f", CREATE, NOW).unwrap()
    }));
}

#[test]
fn changes_that_give_an_imported_file_no_bytes_are_not_restorable() {
    assert!(!is_restorable_after(|disk| disk.remove_file("/d/f", NOW).unwrap()));
    assert!(!is_restorable_after(|disk| disk.rename("/d/f", "/d/g", NOW).unwrap()));
    assert!(!is_restorable_after(|disk| disk.rename("/d", "/e", NOW).unwrap()));
    assert!(!is_restorable_after(|disk| disk.hard_link("/d/f", "/d/g", NOW).unwrap()));
    assert!(!is_restorable_after(|disk| disk.set_initial(Of::Path("/d/f"), Attribute::Owner(Some((1, 1))))));
    assert!(!is_restorable_after(|disk| {
        disk.remove_file("/d/f", NOW).unwrap();
        disk.remove_dir("/d", NOW).unwrap();
        disk.create_dir_all("/d", NOW).unwrap();
    }));
}
