//! The code and the functions of an ELF file. Addresses are those at link time.

use std::collections::BTreeMap;
use std::fs::File;
use std::ops::Range;
use std::os::unix::fs::{FileExt, MetadataExt};
use std::sync::{Arc, Mutex, OnceLock, PoisonError};

use object::ReadCache;

use super::coverage::Reached;
use super::go;
use crate::linux::tracing::elf::{Elf, demangle};
use crate::linux::x86_64::sites;

/// The most bytes of code in one file, and in the cache.
const MAX_CODE: usize = 512 << 20;

const MAX_CACHED_FILES: usize = 4096;

/// Longer functions are not decoded.
const MAX_FUNCTION: usize = 1 << 20;

/// Names are cut at this many characters.
pub(super) const MAX_NAME: usize = 1024;

/// Prefixes of symbols that must stay intact: Go's markers, and the code that V8 copies.
const UNTOUCHED: [&str; 4] = ["go:", "go.buildid", "Builtins_", "v8_Default_embedded_blob"];

pub(super) struct Function {
    pub(super) range: Range<u64>,
    /// The mangled name. It is empty in a stripped file.
    pub(super) symbol: String,
    sites: OnceLock<Vec<u64>>,
}

impl Function {
    pub(super) fn name(&self) -> String {
        match &self.symbol {
            symbol if symbol.is_empty() => format!("{:#x}", self.range.start),
            symbol => demangle(symbol),
        }
    }
}

#[derive(Default)]
pub(super) struct Binary {
    /// The address and the file offset of `code`.
    pub(super) address: u64,
    pub(super) offset: u64,
    pub(super) code: Vec<u8>,
    /// Sorted and disjoint.
    pub(super) functions: Arc<[Function]>,
    pub(super) reached: OnceLock<Arc<Reached>>,
}

impl Binary {
    /// Reads a file, or finds it in the cache. A file that cannot be parsed has no functions.
    pub(super) fn load(file: &File) -> Option<Arc<Binary>> {
        static CACHE: Mutex<BTreeMap<[i64; 5], Arc<Binary>>> = Mutex::new(BTreeMap::new());
        let (status, mut cache) = (file.metadata().ok()?, CACHE.lock().unwrap_or_else(PoisonError::into_inner));
        // The device of an image differs between machines.
        let key = [status.ino() as i64, status.len() as i64, status.mtime(), status.ctime(), status.ctime_nsec()];
        if !cache.contains_key(&key)
            && (cache.len() >= MAX_CACHED_FILES || cache.values().map(|one| one.code.len()).sum::<usize>() > MAX_CODE)
        {
            cache.clear();
        }
        Some(Arc::clone(cache.entry(key).or_insert_with(|| Arc::new(Binary::parse(file).unwrap_or_default()))))
    }

    fn parse(file: &File) -> Option<Binary> {
        let reader = ReadCache::new(file.try_clone().ok()?);
        let elf = Elf::parse(&reader)?;
        let mut sections = elf.code();
        let shift = |section: &Range<u64>| Some(elf.address(section.start)?.wrapping_sub(section.start));
        let main = shift(sections.iter().max_by_key(|section| section.end - section.start)?)?;
        sections.retain(|section| shift(section) == Some(main));
        let offset = sections.iter().map(|section| section.start).min()?;
        let len =
            sections.iter().map(|section| (section.end - offset) as usize).max().filter(|&len| len <= MAX_CODE)?;
        let mut binary = Binary { address: elf.address(offset)?, offset, code: vec![0; len], ..Binary::default() };
        file.read_exact_at(&mut binary.code, offset).ok()?;

        let mut found = go::functions(&elf, &binary).unwrap_or_default();
        found.extend(elf.named_functions());
        found.extend(elf.functions().into_iter().map(|range| (range, "")));
        // Of several aliases, the shortest is usually the public name.
        found.sort_by_key(|(range, name)| (range.start, name.is_empty(), name.len()));
        let (mut functions, mut end) = (Vec::new(), 0);
        for (range, name) in found {
            let Some(code @ [_, ..]) = binary.bytes(range.clone()).filter(|_| range.start >= end) else { continue };
            end = range.end;
            if sites::can_break(code) && !UNTOUCHED.iter().any(|prefix| name.starts_with(prefix)) {
                functions.push(Function { range, symbol: format!("{name:.MAX_NAME$}"), sites: OnceLock::new() });
            }
        }
        Some(Binary { functions: functions.into(), ..binary })
    }

    pub(super) fn bytes(&self, range: Range<u64>) -> Option<&[u8]> {
        self.code.get(range.start.checked_sub(self.address)? as usize..range.end.checked_sub(self.address)? as usize)
    }

    pub(super) fn byte(&self, address: u64) -> Option<u8> {
        self.code.get(address.checked_sub(self.address)? as usize).copied()
    }

    /// Returns the index of the function that contains an address.
    pub(super) fn function_at(&self, address: u64) -> Option<usize> {
        let index = self.functions.partition_point(|function| function.range.end <= address);
        self.functions.get(index)?.range.contains(&address).then_some(index)
    }

    /// Returns the instructions of a function before which a switch of threads can matter.
    pub(super) fn sites(&self, index: usize) -> &[u64] {
        let Function { range, sites, .. } = &self.functions[index];
        sites.get_or_init(|| {
            let code = self.bytes(range.clone()).filter(|code| code.len() <= MAX_FUNCTION);
            sites::shared_accesses(code.unwrap_or_default()).into_iter().map(|offset| range.start + offset).collect()
        })
    }
}
