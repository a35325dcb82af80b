//! The tables with which a Go program walks its own stacks, as Go 1.18 and later write them. Stripped programs have them too.
//!
//! `runtime/symtab.go` in the sources of Go defines the format.

use tumult_runtime::runtime::{Origin, StackFrame};

use super::module::Module;

/// The first words of the formats of Go 1.18 and of Go 1.20.
const MAGIC_1_18: u32 = 0xffff_fff0;
const MAGIC_1_20: u32 = 0xffff_fff1;

// Offsets in the record of a function.
const NAME: usize = 4;
const FRAME_SIZES: usize = 16;
const FILES: usize = 20;
const LINES: usize = 24;
const TABLE_COUNT: usize = 28;
const UNIT: usize = 32;
/// The flags of a function that is the first of its stack, or that changes to another stack.
const ENDS_STACK: u8 = 0b11;
/// The index of the table that gives each instruction its inlined call, and that of the data with these calls.
const INLINED_TABLE: usize = 2;
const INLINED_DATA: usize = 3;
/// Maximum depth of inlined calls.
const INLINED_MAX: usize = 32;

/// The offset of the saved stack pointer in a goroutine. The instruction pointer follows it.
const SAVED_SP: u64 = 56;
/// Maximum number of goroutines that are read.
const GOROUTINES_MAX: u64 = 10_000;

pub(super) struct Table {
    /// The length of the fixed part of a function's record.
    record_len: usize,
    /// The address from which those of functions count.
    text: u64,
    count: usize,
    names: &'static [u8],
    units: &'static [u8],
    files: &'static [u8],
    values: &'static [u8],
    functions: &'static [u8],
    /// The folder of the standard library; empty with `-trimpath`.
    root: &'static str,
    /// The data of functions, and the address of the list of goroutines. Only symbols lead to them.
    data: Option<&'static [u8]>,
    goroutines: Option<u64>,
}

/// The size of a function's frame, without its return address.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Size {
    Bytes(i64),
    /// The function has no caller on this stack.
    Outermost,
}

impl Table {
    pub(super) fn of(module: &Module) -> Option<Self> {
        let (_, bytes) = module.section(".gopclntab").or_else(|| module.section(".data.rel.ro.gopclntab"))?;
        let record_len = match u32_at(bytes, 0)? {
            MAGIC_1_18 => 40,
            MAGIC_1_20 => 44,
            _ => return None,
        };
        let word = |index: usize| Some(u64::from_le_bytes(*bytes.get(8 * index..)?.first_chunk()?));
        let part = |index| bytes.get(word(index)? as usize..);
        let text = word(3).filter(|text| *text != 0).or_else(|| module.symbol("runtime.text"));
        let mut paths = part(6)?.split(|byte| *byte == 0).take(word(2)? as usize);
        Some(Self {
            record_len,
            text: text.or_else(|| Some(module.section(".text")?.0))?,
            count: word(1)? as usize,
            names: part(4)?,
            units: part(5)?,
            files: part(6)?,
            values: part(7)?,
            functions: part(8)?,
            root: std::str::from_utf8(paths.find_map(|path| path.strip_suffix(b"runtime/proc.go"))?).ok()?,
            data: module.symbol("go:func.*").and_then(|address| module.bytes_at(address)),
            goroutines: module.symbol("runtime.allgs"),
        })
    }

    /// Returns the size of the frame at an address; `None` if the code is not Go.
    pub(super) fn frame_size(&self, address: u64) -> Option<Size> {
        let (record, offset) = self.function(address)?;
        if record.get(self.record_len - 3)? & ENDS_STACK != 0 {
            return Some(Size::Outermost);
        }
        self.value(u32_at(record, FRAME_SIZES)?, offset).map(Size::Bytes)
    }

    /// Returns the functions at an address, innermost first; `None` if the code is not Go.
    pub(super) fn frames(&self, address: u64) -> Option<Vec<StackFrame>> {
        let (record, mut offset) = self.function(address)?;
        if self.data.is_none() && self.inlined_index(record, offset).is_some() {
            // The line belongs to an inlined function, and its call is unknown.
            return Some(vec![StackFrame {
                file: String::new(),
                line: 0,
                ..self.frame(u32_at(record, NAME)?, record, 0)?
            }]);
        }
        let mut frames = vec![];
        while let Some(call) = self.inlined_call(record, offset).filter(|_| frames.len() < INLINED_MAX) {
            frames.push(self.frame(u32_at(call, 4)?, record, offset)?);
            offset = u32_at(call, 8)?;
        }
        frames.push(self.frame(u32_at(record, NAME)?, record, offset)?);
        Some(frames)
    }

    /// Returns the instruction pointer and the stack pointer of each parked goroutine. The process has the program at its
    /// addresses plus `bias`, and `word` reads its memory.
    pub(super) fn parked(&self, bias: u64, word: &dyn Fn(u64) -> Option<u64>) -> Option<Vec<(u64, u64)>> {
        let list = self.goroutines?.wrapping_add(bias);
        let (first, count) = (word(list)?, word(list + 8)?);
        let registers = |index: u64| {
            let saved = word(first.wrapping_add(8 * index))?.wrapping_add(SAVED_SP);
            let (sp, pc) = (word(saved).filter(|sp| *sp != 0)?, word(saved + 8)?);
            let (record, _) = self.function(pc.wrapping_sub(bias))?;
            (text_at(self.names, u32_at(record, NAME)?)? == "runtime.gopark").then_some((pc, sp))
        };
        Some((0..count.min(GOROUTINES_MAX)).filter_map(registers).collect())
    }

    /// Returns the record of the function at an address, and the offset of the address in the function.
    fn function(&self, address: u64) -> Option<(&'static [u8], u32)> {
        let address = u32::try_from(address.checked_sub(self.text)?).ok()?;
        // Each entry has the start of a function and the offset of its record. A further one has the end of the last.
        let entries = self.functions.as_chunks::<8>().0.get(..=self.count)?;
        let index = entries.partition_point(|entry| u32_at(entry, 0) <= Some(address)).checked_sub(1)?;
        let entry = entries[..self.count].get(index)?;
        Some((self.functions.get(u32_at(entry, 4)? as usize..)?, address - u32_at(entry, 0)?))
    }

    /// Returns the entry of the inlined call that contains an instruction: it has the name and the place of the call.
    fn inlined_call(&self, record: &[u8], offset: u32) -> Option<&'static [u8]> {
        let (index, tables) = (self.inlined_index(record, offset)?, u32_at(record, TABLE_COUNT)? as usize);
        self.data?.get(u32_at(record, self.record_len + 4 * (tables + INLINED_DATA))? as usize + 16 * index..)
    }

    /// Returns the index of that entry.
    fn inlined_index(&self, record: &[u8], offset: u32) -> Option<usize> {
        // The offsets of the tables and then those of the data follow the record, which ends with the number of the latter.
        let (tables, data) = (u32_at(record, TABLE_COUNT)? as usize, usize::from(*record.get(self.record_len - 1)?));
        let table = u32_at(record, self.record_len + 4 * INLINED_TABLE);
        usize::try_from(self.value(table.filter(|_| tables > INLINED_TABLE && data > INLINED_DATA)?, offset)?).ok()
    }

    fn frame(&self, name: u32, record: &[u8], offset: u32) -> Option<StackFrame> {
        let function = text_at(self.names, name)?;
        let file = usize::try_from(self.value(u32_at(record, FILES)?, offset)?).ok()?;
        let file = text_at(self.files, u32_at(self.units, 4 * (u32_at(record, UNIT)? as usize + file))?)?;
        let line = self.value(u32_at(record, LINES)?, offset)? as u32;
        // With `-trimpath`, the paths of other modules begin with a domain, or they are those of the package `main`.
        let is_standard = file.strip_prefix(self.root).and_then(|path| path.split_once('/'));
        let origin = if function.starts_with("main.") {
            Origin::Program
        } else if is_standard.is_some_and(|(first, _)| !first.contains('.')) || file == "<autogenerated>" {
            Origin::System
        } else if file.contains("@v") || file.contains("/vendor/") {
            Origin::Package
        } else {
            Origin::Program
        };
        Some(StackFrame { function: function.to_owned(), file: file.to_owned(), line, origin })
    }

    /// Looks up the instruction at `offset` in a table: pairs of a change of the value, and a number of bytes that have it.
    fn value(&self, table: u32, offset: u32) -> Option<i64> {
        let mut bytes = self.values.get(table as usize..).filter(|_| table != 0)?.iter();
        let mut number = || {
            let mut number = 0;
            for shift in (0..35).step_by(7) {
                let byte = bytes.next()?;
                number |= i64::from(byte & 0x7f) << shift;
                if byte & 0x80 == 0 {
                    break;
                }
            }
            Some(number)
        };
        let (mut value, mut end) = (-1, 0);
        while end <= i64::from(offset) {
            let change = number().filter(|change| *change != 0 || end == 0)?;
            value += -(change & 1) ^ (change >> 1);
            end += number()?;
        }
        Some(value)
    }
}

fn u32_at(bytes: &[u8], offset: usize) -> Option<u32> {
    Some(u32::from_le_bytes(*bytes.get(offset..)?.first_chunk()?))
}

fn text_at(bytes: &'static [u8], offset: u32) -> Option<&'static str> {
    std::ffi::CStr::from_bytes_until_nul(bytes.get(offset as usize..)?).ok()?.to_str().ok()
}
