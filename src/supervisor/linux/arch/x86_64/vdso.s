# The code that runs inside a program: a vDSO that reads the virtual clock, as an ELF shared object
# of one page, and the shim of shim.rs. The words of vdso_layout.rs follow it. To the host, this
# is only data.
.pushsection .rodata.seedbed_supervisor_vdso, "a"
.balign 16
.globl seedbed_supervisor_vdso
seedbed_supervisor_vdso:
.Lelf:
    .byte 0x7f, 0x45, 0x4c, 0x46, 2, 1, 1, 0    # ELF, 64 bits, little-endian
    .quad 0
    .short 3, 62                                # ET_DYN, EM_X86_64
    .long 1
    .quad 0, .Lsegments - .Lelf, 0              # entry, segments, sections
    .long 0
    .short 64, 56, 2, 64, 0, 0                  # sizes and numbers of headers
.Lsegments:
    .long 1, 5                                  # PT_LOAD, readable and executable
    .quad 0, 0, 0, 4096, 4096, 4096
    .long 2, 4                                  # PT_DYNAMIC, readable
    .quad .Ldynamic - .Lelf, .Ldynamic - .Lelf, .Ldynamic - .Lelf
    .quad .Lsymbols - .Ldynamic, .Lsymbols - .Ldynamic, 8
.Ldynamic:
    .quad 4, .Lhash - .Lelf                     # DT_HASH
    .quad 5, .Lstrings - .Lelf                  # DT_STRTAB
    .quad 6, .Lsymbols - .Lelf                  # DT_SYMTAB
    .quad 10, .Lgettimeofday - .Lstrings        # DT_STRSZ
    .quad 11, 24                                # DT_SYMENT
    .quad 14, .Lsoname - .Lstrings              # DT_SONAME
    .quad 0x6ffffff0, .Lsymbol_versions - .Lelf # DT_VERSYM
    .quad 0x6ffffffc, .Lversions - .Lelf        # DT_VERDEF, without which Go crashes
    .quad 0x6ffffffd, 1                         # DT_VERDEFNUM
    .quad 0, 0
.Lsymbols:
    .zero 24
    .long .Lname - .Lstrings
    .short 0x12, 1                              # a global function that is defined here
    .quad .Lclock_gettime - .Lelf, 0
    .long .Lname_of_getcpu - .Lstrings
    .short 0x12, 1
    .quad .Lgetcpu - .Lelf, 0
    .long .Lname_of_gettimeofday - .Lstrings
    .short 0x12, 1
    .quad .Lgettimeofday - .Lelf, 0
    .long .Lname_of_time - .Lstrings
    .short 0x12, 1
    .quad .Ltime - .Lelf, 0
.Lsymbol_versions:
    .short 0, 2, 2, 2, 2
.balign 4
.Lversions:
    .short 1, 0, 2, 1                           # version 2, with one name
    .long 0x3ae75f6, 20, 0                      # the name's hash and offset
    .long .Lversion - .Lstrings, 0
.Lstrings:
    .byte 0
.Lversion:
    .asciz "LINUX_2.6"
.Lsoname:
    .asciz "linux-vdso.so.1"
.Lname:
    .asciz "__vdso_clock_gettime"
.Lname_of_gettimeofday:
    .asciz "__vdso_gettimeofday"
.Lname_of_time:
    .asciz "__vdso_time"
.Lname_of_getcpu:
    .asciz "__vdso_getcpu"

# int gettimeofday(struct timeval *rdi, struct timezone *rsi)
.Lgettimeofday:
    test rsi, rsi
    jz 1f
    mov qword ptr [rsi], 0
1:
    xor eax, eax
    test rdi, rdi
    jz 2f
    mov rsi, rdi
    xor edi, edi
    call .Lclock_gettime
    imul rax, [rsi + 8], 274877907              # Divides the nanoseconds by 1,000.
    shr rax, 38
    mov [rsi + 8], rax
    xor eax, eax
2:
    ret

# time_t time(time_t *rdi)
.Ltime:
    push rdi
    sub rsp, 16
    mov rsi, rsp
    xor edi, edi
    call .Lclock_gettime
    pop rax
    pop rdi
    pop rdi
    test rdi, rdi
    jz 1f
    mov [rdi], rax
1:
    ret

# int getcpu(unsigned *rdi, unsigned *rsi), without which rustix panics
.Lgetcpu:
    mov eax, 309
    syscall
    ret

# int clock_gettime(clockid_t edi, struct timespec *rsi)
.org .Lelf + {CLOCK_OFFSET}
.Lclock_gettime:
    lea r8, [rip + .Lwords]
    cmp edi, 7
    ja .Lsystem_call
    mov rax, [r8 + {WALL_ZERO}]
    mov ecx, 0b00100001                         # REALTIME, REALTIME_COARSE
    bt ecx, edi
    jc .Lread
    mov rax, [r8 + {MONOTONIC_ZERO}]
    mov ecx, 0b11010010                         # MONOTONIC, its RAW and COARSE, BOOTTIME
    bt ecx, edi
    jnc .Lsystem_call
.Lread:
    dec qword ptr [r8 + {READS_LEFT}]
    js .Lsystem_call
    mov ecx, {READS_MAX}                        # The nth reading since a call takes n ticks,
    sub rcx, [r8 + {READS_LEFT}]
    imul rcx, rcx, {TICK}
    cmp rcx, [r8 + {TICK_MAX}]                  # up to a maximum.
    cmova rcx, [r8 + {TICK_MAX}]
    add [r8 + {NOW}], rcx
    add rax, [r8 + {NOW}]
    xor edx, edx
    mov ecx, 1000000000
    div rcx
    mov [rsi], rax
    mov [rsi + 8], rdx
    xor eax, eax
    ret
.Lsystem_call:
    mov eax, 228
    syscall
    ret

# One bucket, which begins with symbol 4, unless clock.rs makes it begin with symbol 2.
.org .Lelf + {HASH_OFFSET}
.Lhash:
    .long 1, 5, 4                               # the numbers of buckets and symbols; the bucket
    .long 0, 0, 1, 2, 3                         # for each symbol, the next one

# The shim. The registers are those of a system call, and r11 is the address of its instruction.
# Like that instruction, it changes only rax, rcx and r11, besides the status flags.
.org .Lelf + {SHIM_OFFSET}
    cmp qword ptr [rip + .Lwords + {CALLS_LEFT}], 0
    jle .Ldecline
    cmp rax, 1
    je .Lwrite
    cmp rax, 202
    je .Lfutex
    cmp rax, 35
    je .Lnanosleep
.Ldecline:
    jmp r11

# write(edi, rsi, rdx) logs the descriptor, the length and the bytes.
.Lwrite:
    cmp edi, 2
    ja .Ldecline
    mov ecx, [rip + .Lwords + {STREAMS}]
    bt ecx, edi
    jnc .Ldecline
    mov ecx, {LOG_SIZE} - 16
    sub rcx, [rip + .Lwords + {LOG_END}]
    jb .Ldecline
    cmp rdx, rcx
    ja .Ldecline
    mov [rip + .Lwords + {SAVED}], rdi
    mov [rip + .Lwords + {SAVED} + 8], rsi
    lea rax, [rip + .Lwords + {LOG}]
    add rax, [rip + .Lwords + {LOG_END}]
    mov edi, edi
    mov [rax], rdi
    mov [rax + 8], rdx
    lea rdi, [rax + 16]
    mov rcx, rdx
    rep movsb
    lea rcx, [rdx + 16 + 7]
    and rcx, -8
    add [rip + .Lwords + {LOG_END}], rcx
    mov rdi, [rip + .Lwords + {SAVED}]
    mov rsi, [rip + .Lwords + {SAVED} + 8]
    mov rax, rdx
    jmp .Lmay_wake

# futex(rdi, FUTEX_WAKE_PRIVATE, 1) strikes out a waiter, and logs 0 and the address.
.Lfutex:
    cmp esi, 129
    jne .Ldecline
    cmp edx, 1
    jne .Ldecline
    cmp qword ptr [rip + .Lwords + {LOG_END}], {LOG_SIZE} - 16
    ja .Ldecline
    mov rcx, [rip + .Lwords + {WAITER_COUNT}]
    test rcx, rcx
    js .Ldecline
    lea rax, [rip + .Lwords + {WAITERS}]
.Lnext_waiter:
    dec rcx
    js .Lreturn_zero
    cmp rdi, [rax + 8 * rcx]
    jne .Lnext_waiter
    mov qword ptr [rax + 8 * rcx], -1
    lea rax, [rip + .Lwords + {LOG}]
    add rax, [rip + .Lwords + {LOG_END}]
    mov qword ptr [rax], 0
    mov [rax + 8], rdi
    add qword ptr [rip + .Lwords + {LOG_END}], 16
    mov eax, 1
.Lmay_wake:                                     # Another thread may be ready now, so no time passes.
    mov qword ptr [rip + .Lwords + {HORIZON}], 0
    jmp .Lreturn

# nanosleep(rdi) moves the clock, if the sleep is brief and ends before the horizon.
.Lnanosleep:
    cmp qword ptr [rip + .Lwords + {SLEEPS_LEFT}], 0
    jle .Ldecline
    cmp qword ptr [rdi], 0
    jne .Ldecline
    mov rcx, [rdi + 8]
    dec rcx
    cmp rcx, {BRIEF_WAIT}
    jae .Ldecline
    add rcx, [rip + .Lwords + {NOW}]
    cmp rcx, [rip + .Lwords + {HORIZON}]
    jge .Ldecline
    mov rcx, [rdi + 8]
    add [rip + .Lwords + {NOW}], rcx
    add [rip + .Lwords + {IDLE}], rcx
    dec qword ptr [rip + .Lwords + {SLEEPS_LEFT}]
.Lreturn_zero:
    xor eax, eax
.Lreturn:
    dec qword ptr [rip + .Lwords + {CALLS_LEFT}]
    add qword ptr [rip + .Lwords + {NOW}], {TICK}
    mov rcx, [rip + .Lwords + {READS_PER_CALL}]
    mov [rip + .Lwords + {READS_LEFT}], rcx
    add r11, 2
    jmp r11

# The loop of injection.rs. The tracer replaces each exit_group by the call that it wants.
.org .Lelf + {INJECTION_OFFSET}
1:
    mov rbx, rax
    mov eax, 231
    syscall
    jmp 1b

.org .Lelf + 2048                               # The tracer writes the stubs here.
.org .Lelf + 4096
.Lwords:
.popsection
