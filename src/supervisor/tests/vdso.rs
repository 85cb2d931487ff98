//! A program that finds the kernel's vDSO by itself still gets the virtual clock.

use std::fs;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use elf::ElfBytes;
use elf::abi::DT_SYMTAB;
use elf::endian::LittleEndian;
use elf::file::Class;
use elf::symbol::SymbolTable;
use nix::libc;

use crate::common::{check, guest};
use crate::containers::inside;
use crate::profile::Engine;

/// Reads the wall clock through the first function of the vDSO at `address`.
#[allow(unsafe_code)]
fn wall_clock_of(address: usize) -> SystemTime {
    type ClockGettime = extern "C" fn(i32, &mut libc::timespec) -> i32;
    // SAFETY: a vDSO has at least one readable page, and is never unmapped.
    let page = unsafe { std::slice::from_raw_parts(address as *const u8, 4096) };
    assert!(!String::from_utf8_lossy(&page[..1024]).contains("getrandom"));
    let dynamic = ElfBytes::<LittleEndian>::minimal_parse(page).unwrap().dynamic().unwrap();
    let table = dynamic.unwrap().iter().find(|it| it.d_tag == DT_SYMTAB).unwrap().d_ptr();
    let symbols = SymbolTable::new(LittleEndian, Class::ELF64, &page[table as usize..]);
    let function = address + symbols.get(1).unwrap().st_value as usize;
    // SAFETY: the first symbol of the supervisor's vDSO is `clock_gettime`.
    let clock_gettime = unsafe { std::mem::transmute::<usize, ClockGettime>(function) };
    let mut time = libc::timespec { tv_sec: 0, tv_nsec: 0 };
    assert_eq!(clock_gettime(libc::CLOCK_REALTIME, &mut time), 0);
    UNIX_EPOCH + Duration::new(time.tv_sec as u64, time.tv_nsec as u32)
}

#[test]
fn the_vdso_that_proc_names_reads_the_virtual_clock() {
    let launch = guest(|| {
        let vector = fs::read("/proc/self/auxv").unwrap();
        let words = Vec::from_iter(vector.as_chunks().0.iter().copied().map(usize::from_le_bytes));
        let pair = words.chunks(2).find(|pair| pair[0] == libc::AT_SYSINFO_EHDR as usize).unwrap();
        let maps = fs::read_to_string("/proc/self/maps").unwrap();
        let mapping = maps.lines().find(|line| line.ends_with("[vdso]")).unwrap();
        assert!(mapping.starts_with(&format!("{:x}-", pair[1])), "{mapping}");
        std::thread::sleep(Duration::from_secs(10));
        assert!([SystemTime::now(), wall_clock_of(pair[1]), SystemTime::now()].is_sorted());
        // rustix finds the vDSO by `PR_GET_AUXV`, and insists on this function.
        assert_eq!(rustix::thread::sched_getcpu(), 0);
    });
    check(&launch);
    inside(Engine::Docker, || check(&launch));
}

#[test]
#[allow(unsafe_code)]
fn a_program_cannot_restore_the_real_timestamp_counter() {
    check(&guest(|| {
        // SAFETY: this option takes no pointer.
        assert_eq!(unsafe { libc::prctl(libc::PR_SET_TSC, libc::PR_TSC_ENABLE) }, 0);
        // SAFETY: each processor of x86-64 has this instruction.
        let [first, second] = [(); 2].map(|()| unsafe { std::arch::x86_64::_rdtsc() });
        assert_eq!(second - first, 1_000);
    }));
}
