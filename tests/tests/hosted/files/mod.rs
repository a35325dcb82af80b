//! Files of unmodified programs: the functions of std, `tempfile` and C.

mod arms;
mod c_names;
mod content;
mod crash;
mod faults;
mod fifos;
mod links;
mod locks;
mod maps;
mod names;
mod rare;
mod real;
mod system;
mod watches;

pub(crate) use arms::both;
