//! The functions of an executable or a library, from its symbol tables, or from Go's own table.

use std::collections::BTreeMap;
use std::fs::File;
use std::ops::Range;
use std::path::Path;
use std::sync::{Arc, OnceLock};

use elf::ElfStream;
use elf::abi::{PT_LOAD, STT_FUNC};
use elf::endian::LittleEndian;
use elf::segment::ProgramHeader;

use super::file_cache::FileCache;
use super::go_functions;
use crate::packages::own_go_package;

/// A function's symbol.
struct Function {
    /// The addresses that the linker gave to the function's code.
    addresses: Range<u64>,
    mangled_name: String,
    name: OnceLock<String>,
}

impl Function {
    fn name(&self) -> String {
        self.name.get_or_init(|| crate::function_names::demangle(&self.mangled_name)).clone()
    }
}

/// The segments and the functions of an ELF file. The default is empty, and stands for a file that
/// can't be read.
#[derive(Default)]
pub(super) struct Symbols {
    segments: Vec<ProgramHeader>,
    /// The file's functions, in the order of their addresses. A function may have several names.
    functions: Vec<Function>,
    pub is_go: bool,
    /// The addresses of the functions with each demangled name, once these have been needed.
    by_name: OnceLock<BTreeMap<String, Vec<Range<u64>>>>,
}

impl Symbols {
    pub fn of(path: &Path) -> Arc<Self> {
        static KNOWN: FileCache<Symbols> = FileCache::new();
        KNOWN.get(path, Self::read)
    }

    fn read(file: File) -> Option<Self> {
        let mut file = ElfStream::<LittleEndian, _>::open_stream(file).ok()?;
        let mut symbols = Self { segments: file.segments().clone(), ..Self::default() };
        symbols.is_go = go_functions::is_go(&mut file);
        let is_stripped = file.symbol_table().ok()?.is_none();
        if is_stripped {
            for (addresses, mangled_name) in go_functions::read(&mut file).unwrap_or_default() {
                symbols.functions.push(Function { addresses, mangled_name, name: OnceLock::new() });
            }
        }
        let tables = if is_stripped { file.dynamic_symbol_table() } else { file.symbol_table() };
        let Ok(Some((table, names))) = tables else { return Some(symbols) };
        for symbol in table.iter().filter(|symbol| symbol.st_symtype() == STT_FUNC) {
            if let Ok(name) = names.get(symbol.st_name as usize) {
                let addresses = symbol.st_value..symbol.st_value.saturating_add(symbol.st_size);
                let (mangled_name, name) = (name.to_owned(), OnceLock::new());
                symbols.functions.push(Function { addresses, mangled_name, name });
            }
        }
        symbols.functions.sort_by_key(|function| function.addresses.start);
        Some(symbols)
    }

    /// The address that the linker gave to the byte at `offset` in the file.
    pub fn address(&self, offset: u64) -> u64 {
        let address_in = |segment: &ProgramHeader| {
            let within = offset.checked_sub(segment.p_offset)?;
            (segment.p_type == PT_LOAD && within < segment.p_filesz)
                .then_some(segment.p_vaddr.wrapping_add(within))
        };
        self.segments.iter().find_map(address_in).unwrap_or(offset)
    }

    /// The offset in the file of the byte to which the linker gave `address`.
    pub fn offset(&self, address: u64) -> Option<u64> {
        self.segments.iter().filter(|segment| segment.p_type == PT_LOAD).find_map(|segment| {
            let within = address.checked_sub(segment.p_vaddr)?;
            (within < segment.p_filesz).then_some(segment.p_offset.wrapping_add(within))
        })
    }

    fn function_at(&self, address: u64) -> Option<&Function> {
        let earlier = self.functions.partition_point(|it| it.addresses.start <= address);
        self.functions[..earlier].last().filter(|nearest| nearest.addresses.contains(&address))
    }

    pub fn function(&self, address: u64) -> Option<String> {
        self.function_at(address).map(Function::name)
    }

    /// The addresses of the function that has `address`.
    pub fn extent(&self, address: u64) -> Option<Range<u64>> {
        self.function_at(address).map(|function| function.addresses.clone())
    }

    /// The first addresses of a Go program's functions, without those of the standard library.
    pub fn own_go_functions(&self) -> impl Iterator<Item = u64> {
        let is_own = |it: &&Function| own_go_package(&it.mangled_name).is_some();
        self.functions.iter().filter(is_own).map(|it| it.addresses.start)
    }

    /// Whether `address` is in an atomic load or store of Rust that is not inlined.
    pub fn is_in_atomic_access(&self, address: u64) -> bool {
        let name = self.function_at(address).map_or("", |function| &function.mangled_name);
        name.contains("4sync6atomic11atomic_load") || name.contains("4sync6atomic12atomic_store")
    }

    /// The addresses of the functions with this demangled `name`, such as the instances of a
    /// generic one.
    pub fn functions_named(&self, name: &str) -> &[Range<u64>] {
        let by_name = self.by_name.get_or_init(|| {
            let mut all = BTreeMap::<_, Vec<_>>::new();
            for function in &self.functions {
                all.entry(function.name()).or_default().push(function.addresses.clone());
            }
            all
        });
        by_name.get(name).map_or(&[], Vec::as_slice)
    }
}
