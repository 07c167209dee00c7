//! Reads the symbols and the unwind tables of executables and libraries.

use std::fs::{self, File};
use std::ops::Range;

use gimli::{BaseAddresses, CieOrFde, EhFrame, EndianSlice, LittleEndian, UnwindSection};
use nix::unistd::Pid;
use object::read::elf::ElfFile64;
use object::{Endianness, Object, ObjectSection, ObjectSegment, ObjectSymbol, ReadCache, SectionKind, SymbolKind};

use super::status::Mapping;

pub(in crate::linux) type Frames<'a> = EhFrame<EndianSlice<'a, LittleEndian>>;

/// Opens a regular file. Opening anything else could block.
pub(in crate::linux) fn open(path: &str) -> Option<File> {
    fs::metadata(path).ok().filter(fs::Metadata::is_file).and_then(|_| File::open(path).ok())
}

/// Opens the file of a mapping.
pub(in crate::linux) fn open_mapped(tid: Pid, mapping: &Mapping) -> Option<File> {
    // This link also reaches a program that has no path.
    let program = format!("/proc/{tid}/exe");
    let is_program = fs::read_link(&program).is_ok_and(|path| path.as_os_str() == &*mapping.name);
    open(&if is_program { program } else { format!("/proc/{tid}/root{}", mapping.name) })
}

/// An ELF file. Addresses are those at link time.
pub(in crate::linux) struct Elf<'a>(ElfFile64<'a, Endianness, &'a ReadCache<File>>);

impl<'a> Elf<'a> {
    pub(in crate::linux) fn parse(file: &'a ReadCache<File>) -> Option<Elf<'a>> {
        ElfFile64::parse(file).ok().map(Elf)
    }

    /// Converts a file offset to an address.
    pub(in crate::linux) fn address(&self, offset: u64) -> Option<u64> {
        self.0.segments().find_map(|segment| {
            let (start, len) = segment.file_range();
            segment.address().checked_add(offset.checked_sub(start).filter(|&within| within < len)?)
        })
    }

    /// Returns the file offsets of the executable sections.
    pub(in crate::linux) fn code(&self) -> Vec<Range<u64>> {
        let sections = self.0.sections().filter(|section| section.kind() == SectionKind::Text);
        sections.filter_map(|section| section.file_range()).map(|(start, len)| span(start, len)).collect()
    }

    fn function_symbols(&self) -> impl Iterator<Item = impl ObjectSymbol<'a>> {
        self.0.symbols().chain(self.0.dynamic_symbols()).filter(|symbol| symbol.kind() == SymbolKind::Text)
    }

    /// Returns the demangled name of the function at an address.
    pub(in crate::linux) fn function_name(&self, address: u64) -> Option<String> {
        let aliases = self.function_symbols().filter(|one| span(one.address(), one.size()).contains(&address));
        // The shortest is usually the public name, and the one that breakpoints use.
        aliases.filter_map(|one| one.name().ok()).min_by_key(|name| name.len()).map(demangle)
    }

    /// Returns the addresses and the mangled name of each function that has a symbol.
    pub(in crate::linux) fn named_functions(&self) -> Vec<(Range<u64>, &'a str)> {
        self.function_symbols().filter_map(|one| Some((span(one.address(), one.size()), one.name().ok()?))).collect()
    }

    /// Returns the address and the content of a section.
    pub(in crate::linux) fn section(&self, name: &str) -> Option<(u64, &'a [u8])> {
        let section = self.0.section_by_name(name)?;
        Some((section.address(), section.data().ok()?))
    }

    pub(in crate::linux) fn frames(&self) -> Option<(Frames<'a>, BaseAddresses)> {
        let (address, content) = self.section(".eh_frame")?;
        Some((EhFrame::new(content, LittleEndian), BaseAddresses::default().set_eh_frame(address)))
    }

    /// Returns the addresses of the functions that have a symbol or an unwind entry.
    pub(in crate::linux) fn functions(&self) -> Vec<Range<u64>> {
        let mut functions: Vec<_> = self.function_symbols().map(|one| span(one.address(), one.size())).collect();
        if let Some((frames, bases)) = self.frames() {
            let mut entries = frames.entries(&bases);
            while let Ok(Some(entry)) = entries.next() {
                // The entry of a signal trampoline begins before its first instruction.
                if let CieOrFde::Fde(partial) = entry
                    && let Ok(entry) = partial.parse(Frames::cie_from_offset)
                    && !entry.is_signal_trampoline()
                {
                    functions.push(span(entry.initial_address(), entry.len()));
                }
            }
        }
        functions
    }
}

fn span(start: u64, len: u64) -> Range<u64> {
    start..start.saturating_add(len)
}

pub(in crate::linux) fn demangle(name: &str) -> String {
    // The alternate format omits the hashes.
    rustc_demangle::try_demangle(name).map_or_else(|_| demangle_cpp(name), |parsed| format!("{parsed:#}"))
}

fn demangle_cpp(name: &str) -> String {
    let options = cpp_demangle::DemangleOptions::new().no_params().no_return_type();
    let parsed = name.starts_with("_Z").then(|| cpp_demangle::Symbol::new(name).ok()).flatten();
    parsed.and_then(|parsed| parsed.demangle_with_options(&options).ok()).unwrap_or_else(|| name.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_of_rust_and_cpp_are_demangled() {
        for (symbol, name) in [
            ("_RNvNtCsjrHSEGnQ3l9_3std9panicking13panic_handler", "std::panicking::panic_handler"),
            ("_ZN4pool14Queue$LT$T$GT$3pop17h0123456789abcdefE", "pool::Queue<T>::pop"),
            ("_ZN7leveldb6DBImpl3GetEv", "leveldb::DBImpl::Get"),
            ("main", "main"),
        ] {
            assert_eq!(demangle(symbol), name);
        }
    }
}
