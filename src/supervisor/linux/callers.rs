//! Names the callers of a preemption point, which tell its passes apart.
//!
//! Without inlining, all locks of a program share one atomic instruction. A thread may pass it
//! thousands of times, so this unwinder follows only the stack pointer and the frame pointer, and
//! keeps each rule that it has looked up. Code without an `.eh_frame_hdr` or without symbols has no
//! callers.

use std::collections::BTreeMap;
use std::fs::File;
use std::path::Path;
use std::sync::{Arc, Mutex, PoisonError};

use elf::ElfStream;
use gimli::{
    BaseAddresses, CfaRule, EhFrame, EhFrameHdr, LittleEndian, RegisterRule, UnwindContext,
    UnwindSection,
};
use seedbed_support::small::SmallMap;

use super::arch::Registers;
use super::arch::frames::{FRAME_POINTER, RETURN_ADDRESS, STACK_POINTER, VENDOR};
use super::file_cache::FileCache;
use super::mappings::{FilePosition, Mappings};
use super::symbols::Symbols;
use super::sys::PAGE;
use super::tracee::Tracee;
use crate::preemption::is_of_runtime;

/// The number of callers that tell passes apart. A lock often has two wrappers.
const CALLERS_MAX: usize = 3;
/// The most frames that are unwound to find these callers.
const FRAMES_MAX: usize = 24;

/// The names of some functions on a stack, the innermost first.
pub(super) type Callers = Vec<Arc<str>>;

/// The innermost callers of a thread that are outside a language's runtime.
#[derive(Default)]
pub(super) struct Context {
    pub names: Callers,
    /// The address to which each of these calls returns, which changes with each build.
    pub addresses: Vec<u64>,
}

/// How the frame of a function's caller is found.
#[derive(Clone, Copy)]
struct Rule {
    /// Whether the canonical frame address is relative to the frame pointer, and not to the stack
    /// pointer.
    is_from_frame_pointer: bool,
    offset: i64,
    /// Where the caller's frame pointer is saved, relative to the canonical frame address.
    saved_frame_pointer: Option<i64>,
    /// Where the return address is saved in the same way, unless it is still in a register.
    saved_return: Option<i64>,
}

/// The rule of a function that has no frame.
const LEAF: Rule =
    Rule { is_from_frame_pointer: false, offset: 0, saved_frame_pointer: None, saved_return: None };

/// What is known about the frame of a function at one of its instructions.
#[derive(Clone, Default)]
struct Frame {
    /// The function's name, unless it has none or belongs to a language's runtime.
    name: Option<Arc<str>>,
    rule: Option<Rule>,
}

/// The call frame information of a file.
#[derive(Default)]
struct CallFrames {
    bases: BaseAddresses,
    index: Vec<u8>,
    entries: Vec<u8>,
    /// The frames that have been looked up, by their offsets in the file.
    known: Mutex<BTreeMap<u64, Frame>>,
}

impl CallFrames {
    fn read(file: File) -> Option<Self> {
        let mut file = ElfStream::<elf::endian::LittleEndian, _>::open_stream(file).ok()?;
        let mut section = |name| {
            let header = *file.section_header_by_name(name).ok()??;
            Some((header.sh_addr, file.section_data(&header).ok()?.0.to_vec()))
        };
        let (index_address, index) = section(".eh_frame_hdr")?;
        let (address, entries) = section(".eh_frame")?;
        let bases = BaseAddresses::default().set_eh_frame_hdr(index_address).set_eh_frame(address);
        Some(Self { bases, index, entries, known: Mutex::default() })
    }

    fn rule_at(&self, address: u64) -> Option<Rule> {
        let index = EhFrameHdr::new(&self.index, LittleEndian).parse(&self.bases, 8).ok()?;
        let mut entries = EhFrame::new(&self.entries, LittleEndian);
        entries.set_vendor(VENDOR);
        let (table, context) = (index.table()?, &mut UnwindContext::new());
        let common = EhFrame::cie_from_offset;
        let row = table.unwind_info_for_address(&entries, &self.bases, context, address, common);
        // Outline atomics and the linker's stubs may have no entry.
        let Ok(row) = row else { return Some(LEAF) };
        let &CfaRule::RegisterAndOffset {
            register: base @ (FRAME_POINTER | STACK_POINTER),
            offset,
        } = row.cfa()
        else {
            return None;
        };
        let saved = |register| match row.register(register) {
            Some(RegisterRule::Offset(offset)) => Some(offset),
            _ => None,
        };
        Some(Rule {
            is_from_frame_pointer: base == FRAME_POINTER,
            offset,
            saved_frame_pointer: saved(FRAME_POINTER),
            saved_return: saved(RETURN_ADDRESS),
        })
    }

    fn frame_at(&self, FilePosition { path, offset }: &FilePosition) -> Frame {
        let look_up = || {
            let symbols = Symbols::of(path);
            let (address, file) = (symbols.address(*offset), path.to_string_lossy());
            let name = symbols.function(address).filter(|name| !is_of_runtime(&file, Some(name)));
            Frame { name: name.map(Arc::from), rule: self.rule_at(address) }
        };
        let mut known = self.known.lock().unwrap_or_else(PoisonError::into_inner);
        known.entry(*offset).or_insert_with(look_up).clone()
    }
}

/// A copy of a part of a thread's stack.
#[derive(Default)]
struct Window {
    start: u64,
    bytes: Vec<u8>,
}

impl Window {
    fn word(&mut self, tracee: Tracee, address: u64) -> Option<u64> {
        if address.wrapping_sub(self.start) >= self.bytes.len() as u64 {
            self.start = address & !(PAGE as u64 - 1);
            self.bytes = tracee.read(self.start, PAGE).ok()?;
        }
        Some(u64::from_le_bytes(*self.bytes[(address - self.start) as usize..].first_chunk()?))
    }
}

/// The unwinder of one process.
#[derive(Default)]
pub(super) struct Unwinder {
    pub mappings: Mappings,
    files: SmallMap<Arc<Path>, Arc<CallFrames>>,
    /// The frames that have been looked up, by their addresses in the process.
    frames: BTreeMap<u64, Frame>,
}

impl Unwinder {
    fn frame_at(&mut self, tracee: Tracee, address: u64) -> &Frame {
        static KNOWN: FileCache<CallFrames> = FileCache::new();
        self.frames.entry(address).or_insert_with(|| {
            let Some(position) = self.mappings.locate(tracee, address) else {
                return Frame::default();
            };
            let file = self.files.entry(position.path.clone());
            file.or_insert_with(|| KNOWN.get(&position.path, CallFrames::read)).frame_at(&position)
        })
    }

    /// Gives `take` the return address and the name of each frame below the innermost one, until it
    /// returns false or the stack can't be followed.
    pub fn unwind(
        &mut self,
        tracee: Tracee,
        registers: &Registers,
        take: &mut dyn FnMut(u64, &Option<Arc<str>>) -> bool,
    ) -> Option<()> {
        let (mut top, mut frame_pointer) = (registers.sp(), registers.frame_pointer());
        let (mut stack, mut link) = (Window::default(), registers.link());
        let mut rule = self.frame_at(tracee, registers.pc()).rule?;
        loop {
            let base = if rule.is_from_frame_pointer { frame_pointer } else { top };
            // Only the innermost function can have its return address in a register.
            let link = link.take().filter(|_| rule.saved_return.is_none());
            let is_outer = |address: &u64| *address > top || *address == top && link.is_some();
            top = base.checked_add_signed(rule.offset).filter(is_outer)?;
            if let Some(offset) = rule.saved_frame_pointer {
                frame_pointer = stack.word(tracee, top.wrapping_add_signed(offset))?;
            }
            let return_address =
                link.or_else(|| stack.word(tracee, top.wrapping_add_signed(rule.saved_return?)))?;
            // A call may be the last instruction of its function.
            let frame = self.frame_at(tracee, return_address.checked_sub(1)?);
            if !take(return_address, &frame.name) {
                return Some(());
            }
            rule = frame.rule?;
        }
    }

    /// The callers of a thread with these `registers`.
    pub fn callers(&mut self, tracee: Tracee, registers: &Registers) -> Context {
        let (mut context, mut frames) = (Context::default(), 0);
        self.unwind(tracee, registers, &mut |address, name| {
            context.names.extend(name.clone());
            context.addresses.extend(name.is_some().then_some(address));
            frames += 1;
            context.names.len() < CALLERS_MAX && frames < FRAMES_MAX
        });
        context
    }
}
