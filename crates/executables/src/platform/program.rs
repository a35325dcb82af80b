//! Finds what `execve` must load: an executable with its dynamic linker, or the interpreter of a script.

use std::ffi::c_int;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::{Path, PathBuf};

use tumult_linux::remote::{Proxy, SetIds};

use crate::elf::Elf;
use crate::image::Launch;
use crate::loader::STACK_LEN;

/// Maximum length of the arguments and the environment together, in bytes: a quarter of the stack, as on Linux.
pub(crate) const INPUTS_LEN_MAX: usize = STACK_LEN / 4;
/// Maximum number of scripts that name each other as interpreters, and of bytes in the first line of one.
const SCRIPTS_MAX: usize = 4;
const FIRST_LINE_MAX: usize = 256;

/// A program that can be loaded.
#[derive(Debug)]
pub(crate) struct Program {
    /// The path that was passed to `execve`.
    pub(crate) name: String,
    pub(crate) launch: Launch,
    pub(crate) elf: Elf,
    /// The dynamic linker, unless the executable is static.
    pub(crate) linker: Option<Elf>,
    pub(crate) set_ids: SetIds,
}

impl Program {
    /// Opens the program at `name`, relative to the directory `dir`. An error without a number stands for ENOEXEC.
    pub(crate) fn open(
        proxy: &Proxy,
        (dir, name): (c_int, &str),
        mut arguments: Vec<Vec<u8>>,
        environment: Vec<u8>,
    ) -> io::Result<Self> {
        let open = |dir, path: &str| proxy.open_program(dir, path).map_err(io::Error::from_raw_os_error);
        let (mut found, mut script) = (open(dir, name)?, name.as_bytes().to_vec());
        for _ in 0..SCRIPTS_MAX {
            let Some(interpreter) = interpreter_of(&found.file)? else { break };
            found = open(libc::AT_FDCWD, &String::from_utf8_lossy(&interpreter[0]))?;
            let script = std::mem::replace(&mut script, interpreter[0].clone());
            arguments.splice(..arguments.len().min(1), interpreter.into_iter().chain([script]));
        }
        let elf = Elf::read(found.file)?;
        if found.is_real {
            proxy.mount(&installation(Path::new(&found.path)));
            proxy.mount(&[PathBuf::from(&found.path)]);
        }
        proxy.mount(elf.linker.clone().filter(|path| path.is_absolute() && path.exists()).as_slice());
        let open_linker = |path: &PathBuf| Elf::read(open(libc::AT_FDCWD, &path.to_string_lossy())?.file);
        let linker = elf.linker.as_ref().map(open_linker).transpose()?;
        let launch = Launch { path: found.path, arguments: block(&arguments), environment, ..Launch::default() };
        Ok(Self { name: name.to_owned(), launch, elf, linker, set_ids: found.set_ids })
    }

    /// Opens a program of the machine. A `name` without a slash is looked up in the `PATH` of the `environment`.
    pub(crate) fn search(proxy: &Proxy, name: &str, arguments: &[Vec<u8>], environment: &[u8]) -> io::Result<Self> {
        let variables = String::from_utf8_lossy(environment);
        let directories = variables.split('\0').find_map(|variable| variable.strip_prefix("PATH=")).unwrap_or_default();
        let mut candidates = directories.split(':').map(|directory| format!("{directory}/{name}"));
        let path = if name.contains('/') {
            name.to_owned()
        } else {
            let found = candidates.find(|path| proxy.open_program(libc::AT_FDCWD, path).is_ok());
            found.ok_or_else(|| io::Error::other(format!("it is not in PATH ({directories})")))?
        };
        proxy.open_program(libc::AT_FDCWD, &path).map_err(io::Error::from_raw_os_error)?;
        Self::open(proxy, (libc::AT_FDCWD, &path), arguments.to_vec(), environment.to_vec()).map_err(
            |error| match error.kind() {
                io::ErrorKind::NotFound => io::Error::other("its interpreter or its dynamic linker is missing"),
                _ => error,
            },
        )
    }
}

/// Joins texts, each followed by a zero.
pub(crate) fn block(texts: &[Vec<u8>]) -> Vec<u8> {
    texts.iter().flat_map(|text| text.iter().chain(&[0])).copied().collect()
}

/// Returns the interpreter of a script and its optional argument, or `None` for any other file.
pub(crate) fn interpreter_of(file: &File) -> io::Result<Option<Vec<Vec<u8>>>> {
    let mut start = [0; FIRST_LINE_MAX];
    let len = file.read_at(&mut start, 0)?;
    let Some(rest) = start[..len].strip_prefix(b"#!") else { return Ok(None) };
    let line = rest.split(|byte| [b'\n', 0].contains(byte)).next().unwrap_or_default();
    let words = trim(line).splitn(2, |byte| b" \t".contains(byte)).map(trim);
    let words: Vec<_> = words.filter(|word| !word.is_empty()).map(<[u8]>::to_vec).collect();
    if words.is_empty() {
        Err(io::Error::other("its first line names no interpreter; add one"))
    } else {
        Ok(Some(words))
    }
}

/// Removes spaces and tabs at both ends. Linux keeps a carriage return.
fn trim(mut text: &[u8]) -> &[u8] {
    while let [b' ' | b'\t', rest @ ..] | [rest @ .., b' ' | b'\t'] = text {
        text = rest;
    }
    text
}

/// Returns the folders that were installed together with an executable, if it lies in a `bin` or `sbin`.
pub(crate) fn installation(path: &Path) -> Vec<PathBuf> {
    tumult_interpose::outside(|| path.parent().map_or_default(crate::installed_with))
}
