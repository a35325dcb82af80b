//! Writes the memory and the threads of a process as an ELF core file. No debugger can attach to the process itself: it is
//! traced already, and its threads are only saved registers.

use std::ffi::c_int;
use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::path::Path;

use object::elf::{self, FileHeader64, Ident, NoteType, ProgramFlags, ProgramHeader64, ProgramType};
use object::{LittleEndian as LE, U16, U32, U64, pod};

use crate::image::Image;
use crate::space::{self, Mapping, PAGE};
use crate::tracee::Registers;

/// The size of `elf_prstatus`, and the offsets of the thread's ID and of its registers.
const STATUS_LEN: usize = 336;
const STATUS_ID: usize = 32;
const STATUS_REGISTERS: usize = 112;

/// Writes the file, and returns the real path of the executable. `threads` are IDs and registers.
pub(crate) fn write(image: &Image, threads: &[(c_int, Vec<u8>)], to: &Path) -> io::Result<String> {
    let mut mappings = space::real_mappings(&image.tracee)?;
    mappings.retain(|mapping| mapping.attributes.starts_with('r') && !mapping.is_of_kernel());
    let launch = image.launch.borrow();
    let notes = notes(threads, &launch.auxiliary);
    let count = u16::try_from(mappings.len() + 1).map_err(io::Error::other)?;
    let notes_at = size_of::<FileHeader64<LE>>() + usize::from(count) * size_of::<ProgramHeader64<LE>>();

    let file = File::create(to)?;
    let mut headers = vec![segment(elf::PT_NOTE, ProgramFlags(0), notes_at, 0, notes.len())];
    let mut end = (notes_at + notes.len()).next_multiple_of(PAGE);
    for mapping in &mappings {
        let len = copy(image, mapping, &file, end)?;
        let flag = |letter, flag| if mapping.attributes[..3].contains(letter) { flag } else { ProgramFlags(0) };
        let flags = elf::PF_R | flag('w', elf::PF_W) | flag('x', elf::PF_X);
        headers.push(segment(elf::PT_LOAD, flags, end, mapping.addresses.start, len));
        end += len;
    }
    file.set_len(end as u64)?;
    file.write_all_at(&[pod::bytes_of(&file_header(count)), pod::bytes_of_slice(&headers), &notes].concat(), 0)?;

    let entry = launch.auxiliary.iter().find(|[key, _]| *key == libc::AT_ENTRY).map_or(0, |[_, value]| *value);
    let executable = mappings.iter().find(|mapping| mapping.addresses.contains(&(entry as usize)));
    Ok(executable.map_or(&launch.path, |mapping| &mapping.name).clone())
}

/// Returns registers as a core file has them.
pub(crate) fn bytes_of(registers: Registers) -> Vec<u8> {
    // SAFETY: the structure consists of 64-bit numbers, so it has no padding.
    unsafe { std::mem::transmute::<Registers, [u8; size_of::<Registers>()]>(registers) }.to_vec()
}

/// Copies a mapping to the file, and returns the number of bytes. Those of a mapped file end where that file does. Pages of
/// zeros stay holes.
fn copy(image: &Image, mapping: &Mapping, file: &File, offset: usize) -> io::Result<usize> {
    let (mut page, mut len) = (vec![0; PAGE], 0);
    while len < mapping.addresses.len() && image.tracee.read(mapping.addresses.start + len, &mut page).is_ok() {
        if page != [0; PAGE] {
            file.write_all_at(&page, (offset + len) as u64)?;
        }
        len += PAGE;
    }
    Ok(len)
}

/// Returns the notes: the status of each thread, and the auxiliary vector, by which a debugger finds the libraries.
fn notes(threads: &[(c_int, Vec<u8>)], auxiliary: &[[u64; 2]]) -> Vec<u8> {
    let note = |kind: NoteType, contents: &[u8]| {
        let header = ["CORE\0".len() as u32, contents.len() as u32, kind.0];
        [pod::bytes_of_slice(&header), b"CORE\0\0\0\0", contents].concat()
    };
    let mut all = vec![];
    for (id, registers) in threads {
        let mut status = [0; STATUS_LEN];
        status[STATUS_ID..][..size_of::<c_int>()].copy_from_slice(&id.to_le_bytes());
        status[STATUS_REGISTERS..][..registers.len()].copy_from_slice(registers);
        all.extend(note(elf::NT_PRSTATUS, &status));
    }
    all.extend(note(elf::NT_AUXV, pod::bytes_of_slice(auxiliary.as_flattened())));
    all
}

fn segment(kind: ProgramType, flags: ProgramFlags, offset: usize, address: usize, len: usize) -> ProgramHeader64<LE> {
    let word = |value: usize| U64::new(LE, value as u64);
    ProgramHeader64 {
        p_type: U32::new(LE, kind),
        p_flags: U32::new(LE, flags),
        p_offset: word(offset),
        p_vaddr: word(address),
        p_paddr: word(0),
        p_filesz: word(len),
        p_memsz: word(len),
        p_align: word(if kind == elf::PT_LOAD { PAGE } else { 4 }),
    }
}

fn file_header(segments: u16) -> FileHeader64<LE> {
    let half = |value: usize| U16::new(LE, value as u16);
    FileHeader64 {
        e_ident: Ident {
            magic: elf::ELFMAG,
            class: elf::ELFCLASS64,
            data: elf::ELFDATA2LSB,
            version: elf::EV_CURRENT,
            os_abi: elf::ELFOSABI_NONE,
            abi_version: 0,
            padding: [0; 7],
        },
        e_type: U16::new(LE, elf::ET_CORE),
        e_machine: U16::new(LE, elf::EM_X86_64),
        e_version: U32::new(LE, elf::EV_CURRENT.0.into()),
        e_entry: U64::new(LE, 0),
        e_phoff: U64::new(LE, size_of::<FileHeader64<LE>>() as u64),
        e_shoff: U64::new(LE, 0),
        e_flags: U32::default(),
        e_ehsize: half(size_of::<FileHeader64<LE>>()),
        e_phentsize: half(size_of::<ProgramHeader64<LE>>()),
        e_phnum: U16::new(LE, segments),
        e_shentsize: half(0),
        e_shnum: half(0),
        e_shstrndx: U16::new(LE, elf::SHN_UNDEF),
    }
}
