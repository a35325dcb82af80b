//! The frames of stacks, and the owners of their code.
//!
//! `stack_frames` finds those of this program, and `tumult-executables` those of executables.

/// A part of the paths of packages that cargo has downloaded from a registry.
pub(super) const PACKAGES: &str = "/registry/src/";

/// Parts of the paths of std and of libc.
const SYSTEM: [&str; 8] =
    ["/rustc/", "/src/rustc-", "/rust/deps/", "/rustlib/", "/usr/include/", "/sysdeps/", "/nptl/", "/csu/"];

/// A function on a stack. The debug information of the code decides how complete the frame is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StackFrame {
    /// The name, or the binary file and the address.
    pub function: String,
    /// The source file, which may be relative to the working directory. Empty if it is unknown.
    pub file: String,
    /// The number of the line; 0 if it is unknown, or if several lines share the code.
    pub line: u32,
    /// The owner of the code.
    pub origin: Origin,
}

/// The owner of some code, in the order of its relevance to a reader.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Origin {
    /// Code with a source file that belongs to no library.
    Program,
    /// Code without debug information that is not known to belong to the system.
    Unknown,
    /// A package from a registry.
    Package,
    /// The C library, or the standard library of a language.
    System,
}

impl StackFrame {
    /// Creates a frame whose origin follows from its `file`.
    pub fn new(function: &str, file: &str, line: u32) -> Self {
        // The first folder of a relative path needs a slash before it too.
        let path = format!("/{file}");
        let origin = match file {
            "" => Origin::Unknown,
            _ if SYSTEM.iter().any(|part| path.contains(part)) => Origin::System,
            _ if path.contains(PACKAGES) => Origin::Package,
            _ => Origin::Program,
        };
        Self { function: function.to_owned(), file: file.to_owned(), line, origin }
    }

    /// Returns whether the source file is known.
    pub const fn has_file(&self) -> bool {
        !self.file.is_empty()
    }

    /// Returns whether this is a frame of the method `Type::name` of std.
    pub fn is_of_std(&self, method: &str) -> bool {
        self.function.starts_with("std::") && self.function.ends_with(method)
    }
}
