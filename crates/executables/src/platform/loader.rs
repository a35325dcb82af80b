//! Does the work of `execve` in an empty address space: maps the executable and its dynamic linker, and builds the stack.

use std::fs::File;
use std::io;
use std::os::fd::AsRawFd as _;

use libc::{MAP_ANONYMOUS, MAP_FIXED, MAP_PRIVATE, PROT_READ, PROT_WRITE};
use tumult_interpose::elf::Segment;
use tumult_linux::remote::{Pages, Proxy, Remote as _};

use crate::atomics::Breakpoints;
use crate::confinement::VDSO;
use crate::elf::Elf;
use crate::image::Launch;
use crate::instrumentation;
use crate::process::Process;
use crate::program::Program;
use crate::space::{PAGE, STACK_END};
use crate::tracee::Context;

/// The size of the main thread's stack, which is also its resource limit.
pub(crate) const STACK_LEN: usize = 8 << 20;

/// Loads a program, and makes `context` that of its main thread.
pub(crate) fn load(process: &Process, proxy: &Proxy, program: &Program, context: &Context) -> io::Result<()> {
    let (image, Launch { arguments, environment, .. }) = (process.image(), &program.launch);
    let tracee = &image.tracee;
    image.launch.replace(program.launch.clone());
    let base = map_file(process, &program.elf)?;
    let linker_base = program.linker.as_ref().map_or(Ok(0), |linker| map_file(process, linker))?;
    let entry = base.wrapping_add(program.elf.entry);
    if let Some(records) = program.elf.section(tumult_marks::traced::SECTION) {
        crate::marks::enable(tracee, base + records.start..base + records.end)?;
    }
    let hooks = program.elf.section(instrumentation::SECTION);
    image
        .hooks
        .set(hooks.map(|hooks| instrumentation::enable(process, base + hooks.start..base + hooks.end)).transpose()?);
    image.breakpoints.replace(Breakpoints::of_program_at(base));

    let pages = Pages { address: STACK_END - STACK_LEN, len: STACK_LEN };
    process.map(pages, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED, None)?;
    let mut top = STACK_END;
    let mut push = |bytes: &[u8]| {
        top -= bytes.len();
        tracee.write(top, bytes).map(|()| top)
    };
    let name = push(format!("{}\0", program.name).as_bytes())?;
    // Programs that change their title expect the environment right after the arguments.
    let environment = pointers(push(environment)?, environment);
    let address = push(arguments)?;
    image.launch.borrow_mut().address = address;
    let arguments = pointers(address, arguments);
    let is_privileged = proxy.take_ids(program.set_ids);
    let [user, effective_user, group, effective_group] = proxy.ids().map(|id| id as usize);
    let auxiliary = [
        (libc::AT_SYSINFO_EHDR, VDSO),
        (libc::AT_PHDR, base.wrapping_add(program.elf.headers.0)),
        (libc::AT_PHENT, size_of::<libc::Elf64_Phdr>()),
        (libc::AT_PHNUM, program.elf.headers.1),
        (libc::AT_PAGESZ, PAGE),
        (libc::AT_BASE, linker_base),
        (libc::AT_ENTRY, entry),
        (libc::AT_UID, user),
        (libc::AT_EUID, effective_user),
        (libc::AT_GID, group),
        (libc::AT_EGID, effective_group),
        (libc::AT_SECURE, usize::from(is_privileged && (user, group) != (effective_user, effective_group))),
        (libc::AT_CLKTCK, 100),
        (libc::AT_EXECFN, name),
        (libc::AT_PLATFORM, push(b"x86_64\0")?),
        (libc::AT_RANDOM, push(&proxy.random_bytes())?),
        (libc::AT_NULL, 0),
    ];
    let auxiliary = auxiliary.map(|(key, value)| [key, value as u64]);
    image.launch.borrow_mut().auxiliary = auxiliary.to_vec();
    let words =
        [&[arguments.len() as u64][..], &arguments, &[0], &environment, &[0], auxiliary.as_flattened()].concat();
    // The depth of the stack is a part of the name of an atomic operation. Frames that are aligned to cache lines must not make it
    // depend on the length of the variables.
    let stack = (top - size_of_val(&*words)) & !255;
    tracee.write_words(stack, &words)?;
    tracee.reset(context, program.linker.as_ref().map_or(entry, |linker| linker_base.wrapping_add(linker.entry)), stack)
}

/// Returns the address of each C string in `strings`, which begin at `start`.
fn pointers(start: usize, strings: &[u8]) -> Vec<u64> {
    let lens = strings.split_inclusive(|byte| *byte == 0).map(<[u8]>::len);
    lens.scan(start, |next, len| Some(std::mem::replace(next, *next + len) as u64)).collect()
}

/// Maps all segments of a file, and returns the number that was added to their addresses.
fn map_file(process: &Process, elf: &Elf) -> io::Result<usize> {
    let mut base = 0;
    if elf.is_position_independent {
        let alignment =
            elf.segments.iter().map(|it| it.alignment).filter(|it| it.is_power_of_two()).fold(PAGE, usize::max);
        let room = Pages { address: 0, len: elf.len_in_memory() + alignment - PAGE };
        base = process.map(room, libc::PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS, None)?.next_multiple_of(alignment);
    }
    for segment in &elf.segments {
        map_segment(process, elf.file(), segment, base + segment.address)?;
    }
    Ok(base)
}

fn map_segment(process: &Process, file: &File, segment: &Segment, address: usize) -> io::Result<()> {
    let (mut next, file_end, end) = (address - address % PAGE, address + segment.file_len, address + segment.len);
    if segment.file_len > 0 {
        let from = (file.as_raw_fd(), (segment.offset - address % PAGE) as u64);
        process.map(
            Pages { address: next, len: file_end - next },
            segment.protection,
            MAP_PRIVATE | MAP_FIXED,
            Some(from),
        )?;
        next = file_end.next_multiple_of(PAGE);
        if end > file_end && segment.protection & PROT_WRITE != 0 {
            process.image().tracee.write(file_end, &[0; PAGE][..next - file_end])?;
        }
    }
    if end > next {
        let flags = MAP_PRIVATE | MAP_ANONYMOUS | MAP_FIXED;
        process.map(Pages { address: next, len: end - next }, segment.protection, flags, None)?;
    }
    Ok(())
}
