// The code that runs inside a program: a vDSO that reads the virtual clock, as an ELF shared object
// of 4,096 bytes. The words of vdso_layout.rs follow it. To the host, this is only data.
//
// The first 1,024 bytes also overwrite the kernel's vDSO. Its trampoline for the return from a signal
// handler comes after its own functions, which are longer than that, and so stays intact.
.pushsection .rodata.seedbed_supervisor_vdso, "a"
.balign 16
.globl seedbed_supervisor_vdso
seedbed_supervisor_vdso:
.Lelf:
    .byte 0x7f, 0x45, 0x4c, 0x46, 2, 1, 1, 0    // ELF, 64 bits, little-endian
    .quad 0
    .short 3, 183                               // ET_DYN, EM_AARCH64
    .long 1
    .quad 0, .Lsegments - .Lelf, 0              // entry, segments, sections
    .long 0
    .short 64, 56, 2, 64, 0, 0                  // sizes and numbers of headers
.Lsegments:
    .long 1, 5                                  // PT_LOAD, readable and executable
    .quad 0, 0, 0, 4096, 4096, 4096
    .long 2, 4                                  // PT_DYNAMIC, readable
    .quad .Ldynamic - .Lelf, .Ldynamic - .Lelf, .Ldynamic - .Lelf
    .quad .Lsymbols - .Ldynamic, .Lsymbols - .Ldynamic, 8
.Ldynamic:
    .quad 4, .Lhash - .Lelf                     // DT_HASH
    .quad 5, .Lstrings - .Lelf                  // DT_STRTAB
    .quad 6, .Lsymbols - .Lelf                  // DT_SYMTAB
    .quad 10, .Lgettimeofday - .Lstrings        // DT_STRSZ
    .quad 11, 24                                // DT_SYMENT
    .quad 14, .Lsoname - .Lstrings              // DT_SONAME
    .quad 0x6ffffff0, .Lsymbol_versions - .Lelf // DT_VERSYM
    .quad 0x6ffffffc, .Lversions - .Lelf        // DT_VERDEF, without which Go crashes
    .quad 0x6ffffffd, 1                         // DT_VERDEFNUM
    .quad 0, 0
.Lsymbols:
    .zero 24
    .long .Lname - .Lstrings
    .short 0x12, 1                              // a global function that is defined here
    .quad .Lclock_gettime - .Lelf, 0
    .long .Lname_of_clock_getres - .Lstrings
    .short 0x12, 1
    .quad .Lclock_getres - .Lelf, 0
    .long .Lname_of_gettimeofday - .Lstrings
    .short 0x12, 1
    .quad .Lgettimeofday - .Lelf, 0
.Lsymbol_versions:
    .short 0, 2, 2, 2
.balign 4
.Lversions:
    .short 1, 0, 2, 1                           // version 2, with one name
    .long 0x75fcb89, 20, 0                      // the name's hash and offset
    .long .Lversion - .Lstrings, 0
.Lstrings:
    .byte 0
.Lversion:
    .asciz "LINUX_2.6.39"
.Lsoname:
    .asciz "linux-vdso.so.1"
.Lname:
    .asciz "__kernel_clock_gettime"
.Lname_of_clock_getres:
    .asciz "__kernel_clock_getres"
.Lname_of_gettimeofday:
    .asciz "__kernel_gettimeofday"

// Each function begins with `hint #34`, which is `bti c`: the kernel's vDSO may allow calls only there.

// int gettimeofday(struct timeval *x0, struct timezone *x1)
.balign 4
.Lgettimeofday:
    hint #34
    cbz x1, 1f
    str xzr, [x1]
1:
    cbz x0, 2f
    stp x29, x30, [sp, #-16]!
    mov x1, x0
    mov x0, #0
    bl .Lclock_gettime
    ldr x2, [x1, #8]
    mov x3, #1000
    udiv x2, x2, x3
    str x2, [x1, #8]
    ldp x29, x30, [sp], #16
2:
    ret

// int clock_getres(clockid_t w0, struct timespec *x1)
.Lclock_getres:
    hint #34
    mov x8, #114
    svc #0
    ret

// int clock_gettime(clockid_t w0, struct timespec *x1)
.org .Lelf + {CLOCK_OFFSET}
.Lclock_gettime:
    hint #34
    adr x9, .Lwords
    cmp w0, #7
    b.hi .Lsystem_call
    ldr x3, [x9, #{WALL_ZERO}]
    mov w2, #0b00100001                         // REALTIME, REALTIME_COARSE
    lsr w2, w2, w0
    tbnz w2, #0, .Lread
    ldr x3, [x9, #{MONOTONIC_ZERO}]
    mov w2, #0b11010010                         // MONOTONIC, its RAW and COARSE, BOOTTIME
    lsr w2, w2, w0
    tbz w2, #0, .Lsystem_call
.Lread:
    ldr x4, [x9, #{READS_LEFT}]
    subs x4, x4, #1
    str x4, [x9, #{READS_LEFT}]
    b.mi .Lsystem_call
    mov x5, #{READS_MAX}                        // The nth reading since a call takes n ticks,
    sub x5, x5, x4
    mov x4, #{TICK}
    mul x5, x5, x4
    ldr x4, [x9, #{TICK_MAX}]                   // up to a maximum.
    cmp x5, x4
    csel x5, x4, x5, hi
    ldr x4, [x9, #{NOW}]
    add x4, x4, x5
    str x4, [x9, #{NOW}]
    add x3, x3, x4
    mov x4, #0xca00                             // a billion
    movk x4, #0x3b9a, lsl #16
    udiv x5, x3, x4
    msub x3, x5, x4, x3
    stp x5, x3, [x1]
    mov x0, #0
    ret
.Lsystem_call:
    mov x8, #113
    svc #0
    ret

// One bucket, which begins with symbol 3, unless clock.rs makes it begin with symbol 2.
.org .Lelf + {HASH_OFFSET}
.Lhash:
    .long 1, 4, 3                               // the numbers of buckets and symbols; the bucket
    .long 0, 0, 1, 2                            // for each symbol, the next one

// The loop of injection.rs. The tracer replaces each exit_group by the call that it wants.
.org .Lelf + {INJECTION_OFFSET}
1:
    mov x9, x0
    mov x0, x10
    mov x8, #94
    svc #0
    b 1b

.org .Lelf + 4096
.Lwords:
.popsection
