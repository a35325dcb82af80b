//! Does the work of `execve` in an empty address space: maps the executable and its dynamic linker, and builds the stack.

use std::ffi::c_int;
use std::io;
use std::os::fd::AsRawFd as _;

use libc::{MAP_ANONYMOUS, MAP_FIXED, MAP_PRIVATE, PROT_EXEC, PROT_READ, PROT_WRITE};
use tumult_interpose::elf::Segment;
use tumult_linux::remote::{Pages, Proxy, Remote as _};

use crate::atomics::Breakpoints;
use crate::confinement::VDSO;
use crate::elf::Elf;
use crate::image::Launch;
use crate::instrumentation;
use crate::process::Process;
use crate::program::Program;
use crate::space::{PAGE, Part, STACK_END};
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
    let (image, mut parts, mut base) = (process.image(), vec![], 0);
    if elf.is_position_independent {
        let alignment =
            elf.segments.iter().map(|it| it.alignment).filter(|it| it.is_power_of_two()).fold(PAGE, usize::max);
        let len = elf.len_in_memory() + alignment - PAGE;
        let address = image.space.borrow().place(Pages { address: 0, len }, 0)?;
        parts.push(anonymous(Pages { address, len }, libc::PROT_NONE));
        base = address.next_multiple_of(alignment);
    }
    // A segment that shares a page with an earlier one replaces that page, and so must wait until the earlier one is complete.
    let are_apart = |one: &Segment, next: &Segment| one.end().next_multiple_of(PAGE) <= next.address;
    for segments in elf.segments.chunk_by(are_apart) {
        parts.extend(segments.iter().flat_map(|segment| parts_of(segment, base)));
        image.space.borrow_mut().map_parts(&image.tracee, elf.file().as_raw_fd(), &std::mem::take(&mut parts))?;
        segments.iter().try_for_each(|segment| complete_segment(process, elf, segment, base))?;
    }
    Ok(base)
}

const fn anonymous(pages: Pages, protection: c_int) -> Part {
    Part { pages, protection, flags: MAP_PRIVATE | MAP_ANONYMOUS, offset: 0 }
}

/// Returns the mapping of the bytes that a segment has in the file, if there are any.
fn part_in_file(segment: &Segment, base: usize) -> Option<Part> {
    let (address, lead) = (base + segment.address, segment.address % PAGE);
    let (pages, offset) =
        (Pages { address: address - lead, len: lead + segment.file_len }, (segment.offset - lead) as u64);
    (segment.file_len > 0).then_some(Part { pages, protection: segment.protection, flags: MAP_PRIVATE, offset })
}

/// Returns the mappings of a segment: its bytes in the file, and the pages of zeros after them.
fn parts_of(segment: &Segment, base: usize) -> impl Iterator<Item = Part> {
    let (address, in_file) = (base + segment.address, part_in_file(segment, base));
    let next =
        if in_file.is_some() { (address + segment.file_len).next_multiple_of(PAGE) } else { address - address % PAGE };
    let zeros = Pages { address: next, len: (address + segment.len).saturating_sub(next) };
    in_file.into_iter().chain((zeros.len > 0).then(|| anonymous(zeros, segment.protection)))
}

/// Prepares the code of a mapped segment, and clears the rest of its last page from the file.
fn complete_segment(process: &Process, elf: &Elf, segment: &Segment, base: usize) -> io::Result<()> {
    let Some(Part { pages, protection, offset, .. }) = part_in_file(segment, base) else { return Ok(()) };
    if protection & PROT_EXEC != 0 {
        process.prepare_code(pages, elf.file().as_raw_fd(), offset as usize, Some(elf))?;
    }
    if segment.len > segment.file_len && protection & PROT_WRITE != 0 {
        let end = pages.address + pages.len;
        process.image().tracee.write(end, &[0; PAGE][..end.next_multiple_of(PAGE) - end])?;
    }
    Ok(())
}
