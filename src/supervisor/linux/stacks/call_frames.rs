//! The call frame information of a file, from `.eh_frame` or, as Go has it, from `.debug_frame`.

use gimli::{
    BaseAddresses, CieOrFde, DebugFrame, EhFrame, UnwindContext, UnwindSection, UnwindTableRow,
};

use super::sections::{Reader, Sections};
use crate::linux::arch::frames::VENDOR;

/// How the registers of a function's caller are found, at one instruction.
pub enum Rule {
    Row(Box<UnwindTableRow<usize>>),
    /// A signal handler returns here, and Linux has saved all registers on the stack.
    SignalFrame,
}

/// A section with call frame information, and its index.
struct Table<S> {
    section: S,
    bases: BaseAddresses,
    /// The first address of each function and the offset of its entry, in ascending order.
    entries: Vec<(u64, usize)>,
}

impl<'a, S: UnwindSection<Reader<'a>>> Table<S> {
    fn new(section: S, bases: BaseAddresses) -> Self {
        let (mut entries, mut unread) = (Vec::new(), section.entries(&bases));
        while let Ok(Some(entry)) = unread.next() {
            if let CieOrFde::Fde(partial) = entry
                && let Ok(function) = partial.parse(S::cie_from_offset)
            {
                entries.push((function.initial_address(), function.offset()));
            }
        }
        entries.sort_unstable();
        Self { section, bases, entries }
    }

    fn rule_at(&self, address: u64) -> Option<Rule> {
        let Self { section, bases, entries } = self;
        let &(_, offset) = entries[..entries.partition_point(|it| it.0 <= address)].last()?;
        let function = section.fde_from_offset(bases, offset.into(), S::cie_from_offset).ok()?;
        if function.contains(address) && function.is_signal_trampoline() {
            return Some(Rule::SignalFrame);
        }
        let mut context = UnwindContext::new();
        let row = function.unwind_info_for_address(section, bases, &mut context, address).ok()?;
        Some(Rule::Row(Box::new(row.clone())))
    }
}

/// The rules for unwinding the functions of one file.
pub struct CallFrames<'a> {
    eh_frame: Table<EhFrame<Reader<'a>>>,
    debug_frame: Table<DebugFrame<Reader<'a>>>,
}

impl<'a> CallFrames<'a> {
    pub fn new(sections: &'a Sections) -> Self {
        let bases = BaseAddresses::default().set_eh_frame(sections.address(".eh_frame"));
        let mut eh_frame = EhFrame::from(sections.reader(".eh_frame"));
        let mut debug_frame = DebugFrame::from(sections.reader(".debug_frame"));
        eh_frame.set_vendor(VENDOR);
        debug_frame.set_vendor(VENDOR);
        Self {
            eh_frame: Table::new(eh_frame, bases.clone()),
            debug_frame: Table::new(debug_frame, bases),
        }
    }

    /// The rule for the instruction to which the linker gave `address`.
    pub fn rule_at(&self, address: u64) -> Option<Rule> {
        self.eh_frame.rule_at(address).or_else(|| self.debug_frame.rule_at(address))
    }
}
