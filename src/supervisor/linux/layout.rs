//! Gives a new program fixed addresses, if Linux has randomised them.
//!
//! The default seccomp filters of Docker and Podman refuse the `personality` that turns address
//! space layout randomisation off. But after `exec`, nothing refers to an address except the
//! registers, the table on the stack and a few fields in the kernel. So the tracer moves the
//! executable, the heap and the stack to where Linux puts them without randomisation.
//!
//! The address below which Linux places all further mappings can't be set. An inaccessible mapping
//! therefore covers every value that it may have, and the dynamic linker and the vDSO move below
//! that. Libraries and all other mappings are then lower by exactly its size than without
//! randomisation, so in a usual address space the lowest 42 bits of each address stay the same.

use std::fs::File;
use std::ops::Range;

use elf::ElfStream;
use elf::abi::{ET_DYN, PT_LOAD};
use elf::endian::LittleEndian;
use nix::Result;
use nix::errno::Errno;
use nix::libc;

use super::abi::{PrctlMmMap, Rlimit};
use super::arch::{Registers, UNUSED_TOP};
use super::initial_stack::InitialStack;
use super::injection::inject;
use super::mappings::{Region, regions};
use super::sys::page_size;
use super::tracee::{ProcFile, Tracee};
use super::tracer_error::{TracerError, TracerResult};

/// The size of a new stack, without the pages that have the arguments and the environment.
const STACK_SIZE: u64 = 128 << 10;

const REMEDY: &str = "The supervisor needs this only where `personality` is refused. Start \
                      the container with `--security-opt seccomp=unconfined`";

/// The address space of a process, whose size depends on the processor and on the kernel.
#[derive(Clone, Copy)]
struct AddressSpace {
    size: u64,
}

impl AddressSpace {
    /// The end of the address space, and of the stack.
    fn top(self) -> u64 {
        self.size - UNUSED_TOP
    }

    /// The address from which Linux rounds down to that of a position-independent executable.
    fn executable_base(self) -> u64 {
        self.top() / 3 * 2
    }

    /// The size of the inaccessible mapping: 20 of 128 TiB. Linux randomises by at most 16 TiB and
    /// 16 GiB of these. A program with a sanitizer expects its libraries in the highest 1.5 TiB.
    /// Less suffices if `vm.mmap_rnd_bits` is 28, which such a program needs in a container anyway.
    fn reserved(self, has_sanitizer: bool) -> u64 {
        if has_sanitizer { self.size / 1024 * 9 } else { self.size / 32 * 5 }
    }

    /// The address of a temporary page, at which the process makes calls while its code moves.
    fn work_page(self) -> u64 {
        self.size / 8 * 3
    }

    /// The address in the work page for the arguments of these calls.
    fn argument(self) -> u64 {
        self.work_page() + page_size() / 2
    }

    /// A free address for a mapping whose destination overlaps it.
    fn detour(self) -> u64 {
        self.work_page() + (1 << 30)
    }
}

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
    space: AddressSpace,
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
fn usual_mmap_base(tracee: Tracee, space: AddressSpace) -> Result<u64> {
    let (result, top) = (space.argument(), space.top());
    inject(tracee, libc::SYS_prlimit64, &[0, libc::RLIMIT_STACK as u64, 0, result])?;
    let gap = tracee.read_value::<Rlimit>(result)?.cur.saturating_add(256 * page_size());
    Ok((top - gap.clamp(128 << 20, top / 6 * 5)).next_multiple_of(page_size()))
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
        let alignment = segments.map(|segment| segment.p_align).fold(page_size(), u64::max);
        let bias = entry.wrapping_sub(file.ehdr.e_entry);
        let [start, end] = [start, end].map(|address| address.wrapping_add(bias));
        Ok(Executable {
            addresses: start / page_size() * page_size()..end.next_multiple_of(page_size()),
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
        space: AddressSpace,
        regions: &[Region],
        stack: &InitialStack,
        strings: Range<u64>,
    ) -> Result<Layout> {
        let Executable { addresses: source, alignment, has_sanitizer } =
            Executable::of(tracee, stack.get(libc::AT_ENTRY))?;
        let base = usual_mmap_base(tracee, space)?;
        let reserved = base - space.reserved(has_sanitizer)..base;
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
                Move { source, to: space.executable_base() / alignment * alignment }
            }
            // Linux maps a static position-independent executable like a dynamic linker.
            Some(alignment) => {
                let executable = Move::below(lowest, source, alignment);
                (lowest, heap) =
                    (executable.to, Some(space.executable_base().next_multiple_of(page_size())));
                executable
            }
        };
        let mut libraries = Vec::new();
        for source in linker.into_iter().chain(vdso) {
            let library = Move::below(lowest, source, page_size());
            lowest = library.to;
            libraries.push(library);
        }
        let strings = Move::below(space.top(), strings, 1);
        // The name of the platform is the last thing below the gap.
        let platform = stack.get(libc::AT_PLATFORM);
        let end_of_table = platform + tracee.read_path(platform)?.len() as u64 + 1;
        let table = Move::below(strings.to, stack.address..end_of_table, 16);
        let heap = heap.unwrap_or(executable.apply(executable.source.end));
        Ok(Layout { space, executable, libraries, strings, table, heap, reserved })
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
            to if to.abs_diff(from) < size => {
                remap(remap(from, self.space.detour())?, to).map(drop)
            }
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
        let start = self.table.to.min(self.strings.to - STACK_SIZE) / page_size() * page_size();
        let execution = if old.access.contains('x') { libc::PROT_EXEC } else { 0 };
        let access = libc::PROT_READ | libc::PROT_WRITE | execution;
        map(tracee, start..self.space.top(), access, libc::MAP_GROWSDOWN).of_tracer("mmap")?;
        tracee.write(self.strings.to, &strings)?;
        tracee.write(self.table.to, &table)
    }
}

fn map(tracee: Tracee, Range { start, end }: Range<u64>, access: i32, flags: i32) -> Result<u64> {
    let flags = flags | libc::MAP_PRIVATE | libc::MAP_ANONYMOUS | libc::MAP_FIXED_NOREPLACE;
    inject(tracee, libc::SYS_mmap, &[start, end - start, access as u64, flags as u64, u64::MAX, 0])
}

fn relocate(tracee: Tracee) -> Result<u64> {
    let (regions, registers) = (regions(tracee), Registers::of(tracee)?);
    let space = AddressSpace { size: registers.sp().next_power_of_two() };
    let work_page = space.work_page();
    let any_access = libc::PROT_READ | libc::PROT_WRITE | libc::PROT_EXEC;
    map(tracee, work_page..work_page + page_size(), any_access, 0).of_tracer("mmap")?;
    registers.with_pc(work_page).store(tracee)?;

    let (old, mut table) = (memory_map(tracee), InitialStack::read(tracee, registers.sp())?);
    let is_stack = |region: &&Region| region.addresses.contains(&registers.sp());
    let stack = regions.iter().find(is_stack).ok_or(Errno::EFAULT)?;
    let strings = old.arguments_and_environment[0]..stack.addresses.end;
    let layout = Layout::of(tracee, space, &regions, &table, strings)?;
    for region in regions.iter().filter(|region| !is_stack(region)) {
        layout.move_mapping(tracee, &region.addresses)?;
    }
    layout.move_stack(tracee, stack)?;
    table.relocate(|address| layout.moved(address));
    table.write(tracee)?;
    map(tracee, layout.reserved.clone(), libc::PROT_NONE, libc::MAP_NORESERVE)
        .of_tracer("an mmap of many TiB of address space, which `ulimit -v` must allow,")?;

    let new = PrctlMmMap {
        code_and_data: old.code_and_data.map(|address| layout.executable.apply(address)),
        heap: [layout.heap; 2],
        start_stack: table.address,
        arguments_and_environment: old.arguments_and_environment.map(|it| layout.strings.apply(it)),
        auxv: table.address_of_vector(),
        auxv_size: size_of_val(&table.vector[..]) as u32,
        ..old
    };
    let (argument, size) = (space.argument(), size_of::<PrctlMmMap>() as u64);
    tracee.write_value(argument, &new)?;
    let arguments = [libc::PR_SET_MM as u64, libc::PR_SET_MM_MAP as u64, argument, size, 0];
    inject(tracee, libc::SYS_prctl, &arguments).of_tracer("prctl(PR_SET_MM_MAP)")?;

    registers.with_pc(layout.moved(registers.pc())).with_sp(table.address).store(tracee)?;
    inject(tracee, libc::SYS_munmap, &[work_page, page_size()])?;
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
