//! Gives a new program fixed addresses, if Linux has randomised them.
//!
//! The default seccomp filters of Docker and Podman refuse the `personality` that turns address
//! space layout randomisation off. But after `exec`, nothing refers to an address except the
//! registers, the table on the stack and a few fields in the kernel. So the tracer moves the
//! executable, the heap and the stack to where Linux puts them without randomisation.
//!
//! The address below which Linux places all further mappings can't be set. An inaccessible mapping
//! therefore covers every value that it may have, and the dynamic linker and the vDSO move below
//! that. Libraries and all other mappings are then exactly [`RESERVED`] bytes lower than without
//! randomisation, so the lowest 42 bits of each address are the usual ones.

use std::fs::File;
use std::ops::Range;

use elf::ElfStream;
use elf::abi::{ET_DYN, PT_LOAD};
use elf::endian::LittleEndian;
use nix::Result;
use nix::errno::Errno;
use nix::libc::{self, user_regs_struct};
use nix::sys::ptrace;

use super::abi::{PrctlMmMap, Rlimit};
use super::initial_stack::InitialStack;
use super::injection::inject;
use super::mappings::{Region, regions};
use super::tracee::{ProcFile, Tracee};
use super::tracer_error::{TracerError, TracerResult};

/// The size of the inaccessible mapping. Linux randomises by at most 16 TiB and 16 GiB.
const RESERVED: u64 = 20 << 40;
/// The size for a program with a sanitizer, which expects its libraries in the highest 1.5 TiB. It
/// suffices if `vm.mmap_rnd_bits` is 28, which such a program needs in a container anyway.
const RESERVED_WITH_SANITIZER: u64 = 9 << 37;

const PAGE: u64 = super::sys::PAGE as u64;
/// The end of the address space, and of the stack.
const TOP: u64 = (1 << 47) - PAGE;
/// The address from which Linux rounds down to that of a position-independent executable.
const EXECUTABLE_BASE: u64 = TOP / 3 * 2;
/// The size of a new stack, without the pages that have the arguments and the environment.
const STACK_SIZE: u64 = 128 << 10;
/// The address of a temporary page, at which the process makes calls while its code moves.
const WORK_PAGE: u64 = 0x3000_0000_0000;
/// A free address for a mapping whose destination overlaps it.
const DETOUR: u64 = WORK_PAGE + (1 << 30);

const REMEDY: &str = "The supervisor needs this only where `personality` is refused. Start \
                      the container with `--security-opt seccomp=unconfined`";

/// Addresses that move together, and the new address of the first.
struct Move {
    source: Range<u64>,
    to: u64,
}

impl Move {
    /// The move of `source` to the highest multiple of `alignment` at which it fits below `end`.
    fn below(end: u64, source: Range<u64>, alignment: u64) -> Move {
        Move { to: (end - (source.end - source.start)) / alignment * alignment, source }
    }

    fn apply(&self, address: u64) -> u64 {
        address.wrapping_sub(self.source.start).wrapping_add(self.to)
    }
}

/// Where the parts of a new process are to be.
struct Layout {
    executable: Move,
    /// The dynamic linker and the vDSO, as far as the process has them.
    libraries: Vec<Move>,
    /// The strings of the arguments and the environment, at the top of the stack.
    strings: Move,
    /// The rest of the stack's contents. A gap of random size separates it from `strings`.
    table: Move,
    heap: u64,
    /// The addresses of the inaccessible mapping.
    reserved: Range<u64>,
}

fn is_randomised(tracee: Tracee) -> bool {
    let text = ProcFile::read(tracee.0, "personality").into_text();
    i32::from_str_radix(text.trim(), 16).is_ok_and(|flags| flags & libc::ADDR_NO_RANDOMIZE == 0)
}

/// The addresses that the kernel keeps about the process of `tracee`.
fn memory_map(tracee: Tracee) -> PrctlMmMap {
    let text = ProcFile::read(tracee.0, "stat").into_text();
    let fields = Vec::from_iter(text.rsplit(") ").next().unwrap_or_default().split_whitespace());
    // The numbers are those of proc(5).
    let field = |number: usize| fields.get(number - 3).and_then(|it| it.parse().ok()).unwrap_or(0);
    PrctlMmMap {
        code_and_data: [26, 27, 45, 46].map(field),
        heap: [field(47); 2],
        start_stack: field(28),
        arguments_and_environment: [48, 49, 50, 51].map(field),
        auxv: 0,
        auxv_size: 0,
        exe_fd: -1,
    }
}

/// The address below which Linux places mappings without randomisation. It leaves room for the
/// largest stack and a guard.
fn usual_mmap_base(tracee: Tracee) -> Result<u64> {
    let result = WORK_PAGE + PAGE / 2;
    inject(tracee, libc::SYS_prlimit64, &[0, libc::RLIMIT_STACK as u64, 0, result])?;
    let gap = tracee.read_value::<Rlimit>(result)?.cur.saturating_add(1 << 20);
    Ok((TOP - gap.clamp(128 << 20, TOP / 6 * 5)).next_multiple_of(PAGE))
}

/// What the layout needs to know about the executable of a process.
struct Executable {
    addresses: Range<u64>,
    /// The alignment of a position-independent executable; `None` for any other.
    alignment: Option<u64>,
    /// Whether the program was built with ThreadSanitizer or MemorySanitizer.
    has_sanitizer: bool,
}

impl Executable {
    /// The executable of `tracee`, whose entry point is at the address `entry`.
    fn of(tracee: Tracee, entry: u64) -> Result<Executable> {
        let file = File::open(tracee.proc_path("exe")).of_tracer("reading the executable")?;
        let mut file =
            ElfStream::<LittleEndian, _>::open_stream(file).map_err(|_| Errno::ENOEXEC)?;
        let symbols = file.dynamic_symbol_table().ok().flatten();
        let has_sanitizer = symbols.is_some_and(|(table, names)| {
            let mut names = table.iter().flat_map(|symbol| names.get_raw(symbol.st_name as usize));
            names.any(|name| matches!(name, b"__tsan_init" | b"__msan_init"))
        });
        let segments = file.segments().iter().filter(|segment| segment.p_type == PT_LOAD);
        let start = segments.clone().map(|it| it.p_vaddr).min().ok_or(Errno::ENOEXEC)?;
        let end = segments.clone().map(|it| it.p_vaddr + it.p_memsz).fold(start, u64::max);
        let alignment = segments.map(|segment| segment.p_align).fold(PAGE, u64::max);
        let bias = entry.wrapping_sub(file.ehdr.e_entry);
        let [start, end] = [start, end].map(|address| address.wrapping_add(bias));
        Ok(Executable {
            addresses: start / PAGE * PAGE..end.next_multiple_of(PAGE),
            alignment: (file.ehdr.e_type == ET_DYN).then_some(alignment),
            has_sanitizer,
        })
    }
}

/// The smallest range of addresses that has all `regions` which `selects` accepts.
fn span(regions: &[Region], selects: &dyn Fn(&Region) -> bool) -> Option<Range<u64>> {
    let selected = regions.iter().filter(|it| selects(it)).map(|it| it.addresses.clone());
    selected.reduce(|first, last| first.start..last.end)
}

impl Layout {
    /// The layout for a process that has these `regions`, the table `stack`, and the strings of its
    /// arguments and its environment at `strings`.
    fn of(
        tracee: Tracee,
        regions: &[Region],
        stack: &InitialStack,
        strings: Range<u64>,
    ) -> Result<Layout> {
        let Executable { addresses: source, alignment, has_sanitizer } =
            Executable::of(tracee, stack.get(libc::AT_ENTRY))?;
        let base = usual_mmap_base(tracee)?;
        let reserved = base - if has_sanitizer { RESERVED_WITH_SANITIZER } else { RESERVED }..base;
        let linker =
            span(regions, &|it| !it.name.starts_with('[') && !source.contains(&it.addresses.start));
        let vdso = span(regions, &|it| it.name == "[vdso]" || it.name.starts_with("[vvar"));
        if linker.as_ref().is_some_and(|linker| linker.start < reserved.start) {
            return Err(Errno::ENOMEM);
        }
        let (mut lowest, mut heap) = (reserved.start, None);
        let executable = match alignment {
            None => Move { to: source.start, source },
            Some(alignment) if linker.is_some() => {
                Move { source, to: EXECUTABLE_BASE / alignment * alignment }
            }
            // Linux maps a static position-independent executable like a dynamic linker.
            Some(alignment) => {
                let executable = Move::below(lowest, source, alignment);
                (lowest, heap) = (executable.to, Some(EXECUTABLE_BASE.next_multiple_of(PAGE)));
                executable
            }
        };
        let mut libraries = Vec::new();
        for source in linker.into_iter().chain(vdso) {
            let library = Move::below(lowest, source, PAGE);
            lowest = library.to;
            libraries.push(library);
        }
        let strings = Move::below(TOP, strings, 1);
        // The name of the platform is the last thing below the gap.
        let platform = stack.get(libc::AT_PLATFORM);
        let end_of_table = platform + tracee.read_path(platform)?.len() as u64 + 1;
        let table = Move::below(strings.to, stack.address..end_of_table, 16);
        let heap = heap.unwrap_or(executable.apply(executable.source.end));
        Ok(Layout { executable, libraries, strings, table, heap, reserved })
    }

    fn moved(&self, address: u64) -> u64 {
        let mut all = self.libraries.iter().chain([&self.executable, &self.strings, &self.table]);
        all.find(|part| part.source.contains(&address)).map_or(address, |part| part.apply(address))
    }

    /// Moves the mapping at `addresses`. Mappings only move down, so the lowest must go first.
    fn move_mapping(&self, tracee: Tracee, addresses: &Range<u64>) -> Result<()> {
        let (from, size) = (addresses.start, addresses.end - addresses.start);
        let flags = (libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED) as u64;
        let remap = |from, to| {
            inject(tracee, libc::SYS_mremap, &[from, size, size, flags, to]).of_tracer("mremap")
        };
        match self.moved(from) {
            to if to == from => Ok(()),
            to if to.abs_diff(from) < size => remap(remap(from, DETOUR)?, to).map(drop),
            to => remap(from, to).map(drop),
        }
    }

    /// Replaces the stack `old` by one at the top of the address space, with the same contents.
    fn move_stack(&self, tracee: Tracee, old: &Region) -> Result<()> {
        let read = |Move { source, .. }: &Move| {
            tracee.read(source.start, (source.end - source.start) as usize)
        };
        let (strings, table) = (read(&self.strings)?, read(&self.table)?);
        let Range { start, end } = old.addresses;
        inject(tracee, libc::SYS_munmap, &[start, end - start])?;
        let start = self.table.to.min(self.strings.to - STACK_SIZE) / PAGE * PAGE;
        let execution = if old.access.contains('x') { libc::PROT_EXEC } else { 0 };
        let access = libc::PROT_READ | libc::PROT_WRITE | execution;
        map(tracee, start..TOP, access, libc::MAP_GROWSDOWN).of_tracer("mmap")?;
        tracee.write(self.strings.to, &strings)?;
        tracee.write(self.table.to, &table)
    }
}

fn map(tracee: Tracee, Range { start, end }: Range<u64>, access: i32, flags: i32) -> Result<u64> {
    let flags = flags | libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
    inject(tracee, libc::SYS_mmap, &[start, end - start, access as u64, flags as u64, u64::MAX, 0])
}

fn relocate(tracee: Tracee) -> Result<u64> {
    let (regions, registers) = (regions(tracee), ptrace::getregs(tracee.0)?);
    let any_access = libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC;
    map(tracee, WORK_PAGE..WORK_PAGE + PAGE, any_access, 0).of_tracer("mmap")?;
    ptrace::setregs(tracee.0, user_regs_struct { rip: WORK_PAGE, ..registers })?;

    let (old, mut table) = (memory_map(tracee), InitialStack::read(tracee, registers.rsp)?);
    let is_stack = |region: &&Region| region.addresses.contains(&registers.rsp);
    let stack = regions.iter().find(is_stack).ok_or(Errno::EFAULT)?;
    let strings = old.arguments_and_environment[0]..stack.addresses.end;
    let layout = Layout::of(tracee, &regions, &table, strings)?;
    for region in regions.iter().filter(|region| !is_stack(region)) {
        layout.move_mapping(tracee, &region.addresses)?;
    }
    layout.move_stack(tracee, stack)?;
    table.relocate(|address| layout.moved(address));
    table.write(tracee)?;
    map(tracee, layout.reserved.clone(), libc::PROT_NONE, libc::MAP_NORESERVE)
        .of_tracer("an mmap of 20 TiB of address space, which `ulimit -v` must allow,")?;

    let new = PrctlMmMap {
        code_and_data: old.code_and_data.map(|address| layout.executable.apply(address)),
        heap: [layout.heap; 2],
        start_stack: table.address,
        arguments_and_environment: old.arguments_and_environment.map(|it| layout.strings.apply(it)),
        auxv: table.address_of_vector(),
        auxv_size: size_of_val(&table.vector[..]) as u32,
        ..old
    };
    let (argument, size) = (WORK_PAGE + PAGE / 2, size_of::<PrctlMmMap>() as u64);
    tracee.write_value(argument, &new)?;
    let arguments = [libc::PR_SET_MM as u64, libc::PR_SET_MM_MAP as u64, argument, size, 0];
    inject(tracee, libc::SYS_prctl, &arguments).of_tracer("prctl(PR_SET_MM_MAP)")?;

    let (rip, rsp) = (layout.moved(registers.rip), table.address);
    ptrace::setregs(tracee.0, user_regs_struct { rip, rsp, ..registers })?;
    inject(tracee, libc::SYS_munmap, &[WORK_PAGE, PAGE])?;
    Ok(layout.reserved.end - layout.reserved.start)
}

/// Gives fixed addresses to a process that has not yet run its first instruction. Returns the
/// bytes of address space that this has reserved.
pub(super) fn derandomise(tracee: Tracee) -> Result<u64> {
    if !is_randomised(tracee) {
        return Ok(0);
    }
    let result = relocate(tracee).of_tracer("moving the program to fixed addresses");
    result.inspect_err(|_| TracerError::advise(REMEDY))
}
