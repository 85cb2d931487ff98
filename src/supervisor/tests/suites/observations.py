"""Prints what differs between two runs on Linux, but must not as a node."""

import ctypes
import mmap
import os

LIBC = ctypes.CDLL(None)

for name in "qwertyuiop":
    with open(name, "w") as file:
        file.write(name)
print("order", os.listdir("."))
print("metadata", [(os.stat(name), os.stat(name).st_mtime_ns) for name in ("q", "p", ".")])
print("made by Linux", os.stat(os.memfd_create("a")), os.stat("/proc/self/cmdline").st_mtime_ns)
print("free space", os.statvfs("."))
print("umask", os.umask(0))
print("pread", os.pread(os.open("/dev/urandom", os.O_RDONLY), 8, 0))
print("shared memory", LIBC.shmget(0, mmap.PAGESIZE, 0o600))
print("uptime", open("/proc/uptime").read().strip())

# `std::random_device` asks `cpuid` for `rdseed` and `rdrand`, and uses what it finds.
cxx, device = ctypes.CDLL("libstdc++.so.6"), ctypes.create_string_buffer(8192)
token = ctypes.create_string_buffer(b"default")
string = (ctypes.c_size_t * 4)(ctypes.addressof(token), len(token.value))
cxx["_ZNSt13random_device7_M_initERKNSt7__cxx1112basic_stringIcSt11char_traitsIcESaIcEEE"](
    device, string
)
print("random_device", [cxx["_ZNSt13random_device9_M_getvalEv"](device) for _ in range(4)])
