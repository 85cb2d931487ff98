//! The supervisor's partial decoder of x86-64 agrees with iced-x86, on every instruction of this
//! test program and of its shared libraries.

#[path = "../../../linux/arch/flow.rs"]
mod flow;
#[path = "../../../linux/arch/x86_64/instruction.rs"]
#[expect(dead_code, reason = "only the decoding is compared")]
mod instruction;

use std::collections::{BTreeMap, BTreeSet};
use std::fs;

use elf::ElfBytes;
use elf::endian::LittleEndian;
use iced_x86::{
    Code, Decoder, DecoderOptions, FlowControl, InstructionInfoFactory, Mnemonic, OpAccess, OpKind,
    Register,
};
use nix::libc::user_regs_struct;

use flow::Flow;
use instruction::Instruction;

/// What the decoder needs of the supervisor's type of this name.
struct Registers(user_regs_struct);

/// The value of `fs_base` in the registers of the comparison.
const THREAD_AREA: u64 = 0x7000_0000_0000;

/// The value of the general register with this number. No two are near each other.
fn value_of(number: usize) -> u64 {
    (number as u64 + 1) * 0x10_0010_0000
}

#[rustfmt::skip]
fn registers() -> Registers {
    let [rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15] =
        std::array::from_fn(value_of);
    Registers(user_regs_struct {
        rax, rcx, rdx, rbx, rsp, rbp, rsi, rdi, r8, r9, r10, r11, r12, r13, r14, r15,
        fs_base: THREAD_AREA,
        gs_base: 0, orig_rax: 0, rip: 0, eflags: 0, cs: 0, ss: 0, ds: 0, es: 0, fs: 0, gs: 0,
    })
}

/// The address and the bytes of the section `.text` of each executable file of this process.
fn text_sections() -> Vec<(u64, Vec<u8>)> {
    let maps = fs::read_to_string("/proc/self/maps").unwrap();
    let executable = maps.lines().filter(|line| line.contains(" r-xp "));
    let paths = BTreeSet::from_iter(executable.filter_map(|line| Some(&line[line.find('/')?..])));
    let text = |path: &str| {
        let bytes = fs::read(path).unwrap();
        let file = ElfBytes::<LittleEndian>::minimal_parse(&bytes).unwrap();
        let header = file.section_header_by_name(".text").unwrap().unwrap();
        (header.sh_addr, file.section_data(&header).unwrap().0.to_vec())
    };
    paths.into_iter().map(text).collect()
}

fn expected_flow(whole: &iced_x86::Instruction) -> Flow {
    let next = whole.next_ip();
    match whole.flow_control() {
        _ if whole.code() == Code::Syscall => Flow::SystemCall { next },
        _ if whole.is_string_instruction() || whole.code() == Code::Pushfq => {
            Flow::Unsteppable { next }
        }
        FlowControl::ConditionalBranch => Flow::Branch([next, whole.near_branch_target()]),
        FlowControl::Call => Flow::Call,
        FlowControl::IndirectCall => Flow::IndirectCall,
        FlowControl::IndirectBranch => Flow::IndirectJump,
        FlowControl::Return => Flow::Return,
        _ => Flow::Direct,
    }
}

/// The address of an instruction's memory operand, if it has one with 64-bit general registers.
fn expected_address(whole: &iced_x86::Instruction) -> Option<u64> {
    let operand = (0..whole.op_count()).find(|it| whole.op_kind(*it) == OpKind::Memory)?;
    whole.virtual_address(operand, 0, |register, _, _| match register {
        Register::FS => Some(THREAD_AREA),
        Register::CS | Register::DS | Register::ES | Register::SS => Some(0),
        _ => register.is_gpr64().then(|| value_of(register.number())),
    })
}

/// What the comparison checks of an instruction.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Aspect {
    Flow,
    Address,
    Store,
    Atomic,
}

/// The number of comparisons of each aspect, and the address of an instruction for each kind of
/// disagreement.
#[derive(Default)]
struct Comparison {
    counts: BTreeMap<Aspect, usize>,
    disagreements: BTreeMap<(Aspect, Mnemonic), u64>,
}

impl Comparison {
    /// Decodes `code` with both decoders. `tamper` may change the bytes that the supervisor's gets.
    fn add(&mut self, start: u64, code: &[u8], tamper: fn(&[u8]) -> &[u8]) {
        let (registers, mut factory) = (registers(), InstructionInfoFactory::new());
        let decoder = Decoder::with_ip(64, code, start, DecoderOptions::NONE);
        for whole in decoder.into_iter().filter(|whole| !whole.is_invalid()) {
            let bytes = &code[(whole.ip() - start) as usize..];
            let partial = Instruction::decode(whole.ip(), tamper(bytes));
            self.note(Aspect::Flow, &whole, partial.flow() == expected_flow(&whole));
            if let Some(expected) = expected_address(&whole)
                && !partial.has_hidden_operand()
            {
                let slack = if whole.is_ip_rel_memory_operand() { 4 } else { 0 };
                let is_near = |address: u64| expected.wrapping_sub(address) <= slack;
                let agrees = partial.operand_address(&registers).is_some_and(is_near);
                self.note(Aspect::Address, &whole, agrees);
            }
            let exchanges =
                whole.mnemonic() == Mnemonic::Xchg && whole.op0_kind() == OpKind::Memory;
            self.note(
                Aspect::Atomic,
                &whole,
                partial.is_atomic() == (whole.has_lock_prefix() || exchanges),
            );
            if partial.is_store() && !partial.is_on_stack(&registers) {
                let only_reads = |access| matches!(access, OpAccess::Read | OpAccess::CondRead);
                let used = factory.info(&whole).used_memory();
                self.note(Aspect::Store, &whole, used.iter().any(|it| !only_reads(it.access())));
            }
        }
    }

    fn note(&mut self, aspect: Aspect, whole: &iced_x86::Instruction, agrees: bool) {
        *self.counts.entry(aspect).or_default() += 1;
        if !agrees {
            self.disagreements.entry((aspect, whole.mnemonic())).or_insert(whole.ip());
        }
    }
}

fn compared(tamper: fn(&[u8]) -> &[u8]) -> Comparison {
    let mut comparison = Comparison::default();
    for (start, code) in text_sections() {
        comparison.add(start, &code, tamper);
    }
    comparison
}

#[test]
fn the_decoder_agrees_with_iced_x86() {
    let Comparison { counts, disagreements } = compared(|bytes| bytes);
    assert!(disagreements.is_empty(), "{disagreements:#x?}");
    for aspect in [Aspect::Flow, Aspect::Address, Aspect::Store, Aspect::Atomic] {
        assert!(counts[&aspect] > 10_000, "{counts:?}");
    }
}

#[test]
fn a_decoder_that_skips_the_first_byte_disagrees_in_every_aspect() {
    let disagreements = compared(|bytes| &bytes[1..]).disagreements;
    let aspects = BTreeSet::from_iter(disagreements.keys().map(|(aspect, _)| *aspect));
    assert_eq!(
        Vec::from_iter(aspects),
        [Aspect::Flow, Aspect::Address, Aspect::Store, Aspect::Atomic]
    );
}
