//! The files, the mounts and the users of valid images.

use std::io::Write as _;
use std::path::Path;

use tumult_kernel::disk::{RootSource as _, Source as _};

use super::{Place, Saved, layer, listing};
use crate::{Config, Mount, Mounted, Root, absolute_reference, signal_number};

#[test]
fn whiteouts_remove_only_the_files_of_lower_layers() {
    let lower: &[&str] = &["a/x=1", "a/sub/y=1", "a-b=1", "b/x=1", "c=1", "d/x=1"];
    let upper: &[&str] = &["a/sub/new=2", "a/.wh..wh..opq=", ".wh.b=", "c=2", ".wh.c=", "d=2", ".wh.absent="];
    assert_eq!(Place::new().files(&[lower, upper]), ["/a/", "/a/sub/", "/a/sub/new=2", "/a-b=1", "/c=2", "/d=2"]);
}

#[test]
fn entry_follows_the_links_of_its_directory_but_replaces_a_link_itself() {
    let lower: &[&str] = &["usr/lib/old=1", "lib->usr/lib", "data->/usr"];
    let upper: &[&str] = &["lib/new=2", "data/", "data/.wh..wh..opq="];
    let expected = ["/data/", "/lib->usr/lib", "/usr/", "/usr/lib/", "/usr/lib/new=2", "/usr/lib/old=1"];
    assert_eq!(Place::new().files(&[lower, upper]), expected);
}

#[test]
fn hard_link_keeps_its_file_when_another_name_is_replaced() {
    let place = Place::new();
    assert_eq!(place.files(&[&["a=1", "b=>a"], &["c=>./b", "a=2"]]), ["/a=2", "/b=1", "/c=1"]);
    let root = Root::new(&place.open("app.tar").unwrap(), &[], "/");
    let [a, b, c] = ["/a", "/b", "/c"].map(|path| root.entry(path).unwrap().hard_links);
    assert_eq!((a, b.map(|links| links.count)), (None, Some(2)));
    assert_eq!(b, c);
}

#[test]
fn no_path_or_link_leaves_the_cache() {
    let place = Place::new();
    let outside = place.path("outside");
    std::fs::create_dir(&outside).unwrap();
    std::fs::write(outside.join("kept"), "real").unwrap();
    let [link, file, whiteout] =
        ["out->{}", "{}/absolute=1", "{}/.wh.kept="].map(|it| it.replace("{}", outside.to_str().unwrap()));
    let files =
        place.files(&[&["../../../../outside/dots=1", &link, "out/linked=1", &file, &whiteout, "up->../..", "up/x=1"]]);
    assert!(files.contains(&"/outside/dots=1".into()) && files.contains(&"/x=1".into()), "{files:?}");
    assert!(
        files.contains(&format!("{}/linked=1", outside.display())) && !files.concat().contains("kept"),
        "{files:?}"
    );
    assert_eq!(outside.read_dir().unwrap().count(), 1);
    let hard = format!("hard=>{}/kept", outside.display());
    assert!(place.load(&Saved::new(&[layer(&[&hard])]).bytes()).unwrap_err().contains("which is no file"));

    let mut open = vec![place.path("cache")];
    while let Some(path) = open.pop() {
        assert!(!path.is_symlink(), "{path:?}");
        open.extend(path.read_dir().into_iter().flatten().map(|entry| entry.unwrap().path()));
    }
}

#[test]
fn layer_is_unpacked_once_and_again_if_the_cache_loses_it() {
    let (place, base) = (Place::new(), layer(&["base=1"]));
    let real = |archive: &Saved| place.load(&archive.bytes()).map(|image| image.real_path("/base").unwrap());
    let first = real(&Saved::new(std::slice::from_ref(&base))).unwrap();
    // The bytes of a known layer are not even read.
    let mut second = Saved::new(&[base, layer(&["more=2"])]);
    second.0[2].1.clear();
    assert_eq!(real(&second).unwrap(), first);
    std::fs::remove_dir_all(Path::new(&first).ancestors().nth(2).unwrap()).unwrap();
    assert!(place.open("app.tar").unwrap_err().starts_with("layer 1 of 2: its digest is"));
}

#[test]
fn layers_and_whole_archives_can_be_compressed() {
    let gzip = |bytes: &[u8]| {
        let mut encoder = flate2::write::GzEncoder::new(vec![], flate2::Compression::fast());
        encoder.write_all(bytes).and_then(|()| encoder.finish()).unwrap()
    };
    let zstd = |bytes: &[u8]| ruzstd::encoding::compress_to_vec(bytes, ruzstd::encoding::CompressionLevel::Fastest);
    let skipped = [0x50, 0x2a, 0x4d, 0x18, 1, 0, 0, 0, 7];
    // The last layer lacks its padding.
    let mut saved = Saved::new(&[layer(&["a=1"]), layer(&["b=2"]), layer(&["c=3"])[..513].to_vec()]);
    saved.0[2].1 = saved.0[2].1.chunks(700).flat_map(gzip).collect();
    saved.0[3].1 = saved.0[3].1.chunks(700).flat_map(|part| [zstd(part), skipped.into()].concat()).collect();
    for archive in [gzip(&saved.bytes()), zstd(&saved.bytes())] {
        let place = Place::new();
        assert_eq!(listing(&Root::new(&place.load(&archive).unwrap(), &[], "/"), ""), ["/a=1", "/b=2", "/c=3"]);
    }
}

#[test]
fn mounts_hide_the_image_except_in_a_volume() {
    let place = Place::new();
    let files = ["app/old=1", "app/modules/m=1", "etc/hosts=1", "dev/null=", "run/pid=1", "var/run->/run"];
    let image = place.load(&Saved::new(&[layer(&files)]).bytes()).unwrap();
    std::fs::create_dir(place.path("source")).unwrap();
    std::fs::write(place.path("source/new"), "2").unwrap();
    let mount = |target: &str, content, is_read_only| Mount { target: target.into(), content, is_read_only };
    let mounts = [
        mount("/app/modules", Mounted::Image, false),
        mount("/app", Mounted::Real(place.path("source")), true),
        mount("/var/run/", Mounted::TEMPORARY, false),
        mount("/made/file", Mounted::Real(place.path("source/new")), false),
    ];
    let root = Root::new(&image, &mounts, "work");
    let expected =
        "/app/ /app/modules/ /app/modules/m=1 /app/new=2 /made/ /made/file=2 /run/ /var/ /var/run->/run /work/";
    assert_eq!(listing(&root, "").join(" "), expected);
    assert_eq!(["/app/new", "/app/modules/m", "/apple"].map(|path| root.is_read_only(path)), [true, false, false]);
    assert_eq!(root.temporary_directories(), ["/dev/shm", "/run"]);
    let root = Root::new(&image, &[mounts[2].clone(), mount("/run/kept/volume", Mounted::Image, false)], "/");
    let paths = ["/run/new", "/run/kept", "/run/kept/new", "/run/kept/volume/new"];
    assert_eq!(paths.map(|path| root.is_temporary(path)), [true, false, true, false]);
}

#[test]
fn user_is_found_by_its_name_or_its_number() {
    let files =
        ["etc/passwd->/users", "users=app:x:7:8::/home/app:", "etc/group=app:x:8:\nstaff:x:9:other,app\nno:x:5:"];
    let place = Place::new();
    let image = place.load(&Saved::new(&[layer(&files)]).bytes()).unwrap();
    let of =
        |user| image.account(user).map(|(account, home)| format!("{:?} {:?} {home}", account.owner, account.groups));
    assert_eq!(of("app").unwrap(), "(7, 8) [8, 9] /home/app");
    assert_eq!(of("7:no").unwrap(), "(7, 5) [5] /home/app");
    assert_eq!((of("").unwrap(), of("50:60").unwrap()), ("(0, 0) [0] /".into(), "(50, 60) [60] /".into()));
    assert!(
        of("ghost").unwrap_err().contains("no user \"ghost\"") && of("app:ghosts").unwrap_err().contains("no group")
    );
}

#[test]
fn command_is_chosen_as_by_docker() {
    let words = |text: &str| text.split_terminator(',').map(str::to_owned).collect::<Vec<_>>();
    let config = Config { entrypoint: words("entry"), cmd: words("default"), ..Config::default() };
    for (entry_point, arguments, expected) in [
        (None, "", "entry,default"),
        (None, "own", "entry,own"),
        (Some("other"), "", "other"),
        (Some(""), "", "default"),
        (Some(","), "own", "own"),
    ] {
        assert_eq!(config.command(entry_point.map(words).as_deref(), &words(arguments)), words(expected));
    }
    assert_eq!(["SIGINT", "winch", "SIGRTMIN+3", "9"].map(signal_number), [Ok(2), Ok(28), Ok(37), Ok(9)]);
    assert!(["", "0", "65", "SIGNAL"].iter().all(|name| signal_number(name).is_err()));
}

#[test]
fn directory_with_the_name_of_an_image_is_no_path_unless_it_is_a_layout() {
    let place = Place::new();
    std::fs::create_dir(place.path("postgres")).unwrap();
    let is_path = |reference: &str| absolute_reference(reference, place.0.path()) != reference;
    assert!(!is_path("postgres") && !is_path("postgres:17") && !is_path("localhost:5000/team/app:1"));
    assert!(is_path("app.tar") && is_path("all.tar.gz:postgres:17") && is_path("./postgres"));
    std::fs::write(place.path("postgres/oci-layout"), "").unwrap();
    assert!(is_path("postgres") && is_path("postgres:17"));
}
