//! The functions, source files and lines of a file's instructions.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use addr2line::Context;
use gimli::Dwarf;

use super::sections::{Reader, Sections};
use crate::linux::symbols::Symbols;
use crate::stack::Frame;

/// The symbols and the DWARF of an executable or a library, either of which may be missing.
pub struct DebugInfo<'a> {
    name: Option<String>,
    pub symbols: Arc<Symbols>,
    dwarf: Option<Context<Reader<'a>>>,
}

impl<'a> DebugInfo<'a> {
    pub fn new(path: &Path, sections: &'a Sections) -> Self {
        let dwarf = Dwarf::load(|section| Ok(sections.reader(section.name())));
        Self {
            name: path.file_name().map(|name| name.to_string_lossy().into_owned()),
            symbols: Symbols::of(path),
            dwarf: dwarf.and_then(Context::from_dwarf).ok(),
        }
    }

    /// The frames of the instruction to which the linker gave `address`: the inlined calls from
    /// the innermost on, and then the function that contains them.
    pub fn frames_at(&self, address: u64) -> Vec<Frame> {
        let unknown = Frame { object: self.name.clone(), offset: address, ..Frame::default() };
        let mut frames = Vec::new();
        if let Some(dwarf) = &self.dwarf
            && let Ok(mut found) = dwarf.find_frames(address).skip_all_loads()
        {
            while let Ok(Some(addr2line::Frame { function, location, .. })) = found.next() {
                let name = function.map(|function| function.name.to_string_lossy());
                frames.push(Frame {
                    function: name.map(|name| crate::function_names::demangle(&name)),
                    file: location.as_ref().and_then(|it| it.file).map(PathBuf::from),
                    line: location.and_then(|it| it.line),
                    ..unknown.clone()
                });
            }
        }
        // Line tables have a function's name without its module.
        let outermost = frames.pop().unwrap_or(unknown);
        let function = self.symbols.function(address).or(outermost.function);
        frames.push(Frame { function, ..outermost });
        frames
    }
}
