//! The files of `/proc` and `/sys` that describe the machine. Their formats are those of proc(5).

use std::fmt::Write;
use std::net::{IpAddr, SocketAddr};

use nix::libc::{CLOCK_BOOTTIME, CLOCK_PROCESS_CPUTIME_ID, CLOCK_REALTIME};

use crate::linux::arch;
use crate::linux::kernel::Kernel;
use crate::linux::kernel::machine::MEMORY;
use crate::linux::kernel::network::{Device, SocketRow};
use crate::time::{MILLISECOND, SECOND, Time};
use Content::{Computed, Fixed};

/// The unit of CPU times in `/proc`.
pub(super) const CLOCK_TICK: Time = MILLISECOND.times(10);

/// The text of a file.
pub(super) enum Content {
    Fixed(&'static str),
    Computed(fn(&mut Kernel) -> String),
}

fn buffer_max(kernel: &mut Kernel) -> String {
    format!("{}\n", kernel.buffer_request_max())
}

pub(super) const MOUNTS: &str = "\
/dev/sda1 / ext4 rw,noatime 0 0
proc /proc proc rw 0 0
sysfs /sys sysfs rw 0 0
tmpfs /dev/shm tmpfs rw 0 0
";

#[rustfmt::skip]
pub(super) const MACHINE_FILES: &[(&str, Content)] = &[
    ("/proc/cgroups", Fixed("#subsys_name\thierarchy\tnum_cgroups\tenabled\n")),
    ("/proc/cmdline", Fixed("root=/dev/sda1\n")),
    ("/proc/cpuinfo", Computed(cpuinfo)),
    ("/proc/diskstats", Fixed("   8       1 sda1 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0 0\n")),
    ("/proc/filesystems", Fixed("nodev\tsysfs\nnodev\ttmpfs\nnodev\tproc\n\text4\n")),
    ("/proc/loadavg", Computed(load_average)),
    ("/proc/meminfo", Computed(|_| meminfo())),
    ("/proc/mounts", Computed(|kernel| kernel.mounts(MOUNTS))),
    ("/proc/net/dev", Computed(device_statistics)),
    ("/proc/net/if_inet6", Computed(ipv6_addresses)),
    ("/proc/net/route", Computed(routes)),
    ("/proc/net/tcp", Computed(|it| sockets(it, |row| !row.is_datagram && row.local.is_ipv4()))),
    ("/proc/net/tcp6", Computed(|it| sockets(it, |row| !row.is_datagram && row.local.is_ipv6()))),
    ("/proc/net/udp", Computed(|it| sockets(it, |row| row.is_datagram && row.local.is_ipv4()))),
    ("/proc/net/udp6", Computed(|it| sockets(it, |row| row.is_datagram && row.local.is_ipv6()))),
    ("/proc/stat", Computed(statistics)),
    ("/proc/swaps", Fixed("Filename\tType\tSize\tUsed\tPriority\n")),
    ("/proc/sys/crypto/fips_enabled", Fixed("0\n")),
    ("/proc/sys/fs/aio-max-nr", Fixed("65536\n")),
    ("/proc/sys/fs/file-max", Fixed("1048576\n")),
    ("/proc/sys/fs/file-nr", Fixed("1024\t0\t1048576\n")),
    ("/proc/sys/fs/nr_open", Fixed("1048576\n")),
    ("/proc/sys/fs/pipe-max-size", Fixed("1048576\n")),
    ("/proc/sys/kernel/cap_last_cap", Fixed("40\n")),
    ("/proc/sys/kernel/core_pattern", Fixed("core\n")),
    ("/proc/sys/kernel/hostname", Computed(|it| format!("{}\n", it.namespace().hostname))),
    ("/proc/sys/kernel/ngroups_max", Fixed("65536\n")),
    ("/proc/sys/kernel/osrelease", Computed(|_| format!("{}\n", release()))),
    ("/proc/sys/kernel/ostype", Fixed("Linux\n")),
    ("/proc/sys/kernel/pid_max", Fixed("1073741824\n")),
    ("/proc/sys/kernel/random/boot_id", Computed(|it| uuid(it.devices.boot.id))),
    ("/proc/sys/kernel/random/entropy_avail", Fixed("256\n")),
    ("/proc/sys/kernel/random/uuid", Computed(random_uuid)),
    ("/proc/sys/kernel/threads-max", Fixed("65536\n")),
    ("/proc/sys/net/core/rmem_max", Computed(buffer_max)),
    ("/proc/sys/net/core/somaxconn", Fixed("4096\n")),
    ("/proc/sys/net/core/wmem_max", Computed(buffer_max)),
    ("/proc/sys/net/ipv4/ip_local_port_range", Fixed("32768\t60999\n")),
    ("/proc/sys/net/ipv4/tcp_fastopen", Fixed("0\n")),
    ("/proc/sys/net/ipv6/bindv6only", Fixed("0\n")),
    ("/proc/sys/net/ipv6/conf/all/disable_ipv6", Fixed("0\n")),
    ("/proc/sys/vm/max_map_count", Fixed("1048576\n")),
    ("/proc/sys/vm/overcommit_memory", Fixed("1\n")),
    ("/proc/sys/vm/swappiness", Fixed("1\n")),
    ("/proc/sys/vm/zone_reclaim_mode", Fixed("0\n")),
    ("/proc/uptime", Computed(uptime)),
    ("/proc/version", Computed(|_| format!("Linux version {} #1 SMP\n", release()))),
    ("/proc/vmstat", Fixed("pgpgin 0\npgpgout 0\npswpin 0\npswpout 0\npgfault 0\npgmajfault 0\n")),
    ("/sys/class/net/eth0/address", Computed(|it| hardware_address(it.network_devices().get(1)))),
    ("/sys/class/net/eth0/ifindex", Fixed("2\n")),
    ("/sys/class/net/eth0/mtu", Fixed("1500\n")),
    ("/sys/class/net/eth0/operstate", Fixed("up\n")),
    ("/sys/class/net/lo/address", Fixed("00:00:00:00:00:00\n")),
    ("/sys/class/net/lo/ifindex", Fixed("1\n")),
    ("/sys/class/net/lo/mtu", Fixed("65536\n")),
    ("/sys/class/net/lo/operstate", Fixed("unknown\n")),
    ("/sys/devices/system/clocksource/clocksource0/current_clocksource", Fixed(arch::CLOCK_SOURCE)),
    ("/sys/devices/system/cpu/cpu0/topology/core_id", Fixed("0\n")),
    ("/sys/devices/system/cpu/cpu0/topology/physical_package_id", Fixed("0\n")),
    ("/sys/devices/system/cpu/cpu0/topology/thread_siblings_list", Fixed("0\n")),
    ("/sys/devices/system/cpu/online", Computed(processor_list)),
    ("/sys/devices/system/cpu/possible", Computed(processor_list)),
    ("/sys/devices/system/cpu/present", Computed(processor_list)),
    ("/sys/devices/system/node/node0/cpulist", Computed(processor_list)),
    ("/sys/devices/system/node/online", Fixed("0\n")),
    ("/sys/kernel/mm/transparent_hugepage/defrag", Fixed("always defer madvise [never]\n")),
    ("/sys/kernel/mm/transparent_hugepage/enabled", Fixed("always madvise [never]\n")),
    ("/sys/kernel/mm/transparent_hugepage/hpage_pmd_size", Fixed("2097152\n")),
];

/// The version of the host's kernel, which `uname` shows too.
fn release() -> String {
    std::fs::read_to_string("/proc/sys/kernel/osrelease").unwrap_or_default().trim().to_owned()
}

pub(super) fn processor_list(kernel: &mut Kernel) -> String {
    if kernel.processors == 1 { "0\n".to_owned() } else { format!("0-{}\n", kernel.processors - 1) }
}

/// The processors have the host's model and features, by which programs choose their code.
fn cpuinfo(kernel: &mut Kernel) -> String {
    let host = std::fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let mut model = String::new();
    for (name, value) in host.lines().map_while(|line| line.split_once(':')) {
        let words = value.split_whitespace().filter(|word| arch::is_shown_feature(word));
        if arch::MODEL_FIELDS.contains(&name.trim()) {
            let _ = writeln!(model, "{name}: {}", Vec::from_iter(words).join(" "));
        }
    }
    let count = kernel.processors;
    let processor =
        |index| format!("processor\t: {index}\n{model}{}\n", arch::fixed_fields(index, count));
    (0..count).map(processor).collect()
}

fn meminfo() -> String {
    let (all, half) = (MEMORY / 1024, MEMORY / 2048);
    let sizes = [("MemTotal", all), ("MemFree", half), ("MemAvailable", half), ("Active", half)];
    let empty = ["Buffers", "Cached", "SwapCached", "Inactive", "SwapTotal", "SwapFree", "Dirty"];
    let lines =
        sizes.into_iter().chain(empty.map(|name| (name, 0))).chain([("Hugepagesize", 2048)]);
    lines.map(|(name, size)| format!("{:<15} {size:>8} kB\n", format!("{name}:"))).collect()
}

pub(in crate::linux::kernel) fn uptime(kernel: &mut Kernel) -> String {
    let ticks = kernel.clock.read(CLOCK_BOOTTIME) / CLOCK_TICK;
    format!("{0}.{1:02} {0}.{1:02}\n", ticks / 100, ticks % 100)
}

fn statistics(kernel: &mut Kernel) -> String {
    let [up, busy] = [CLOCK_BOOTTIME, CLOCK_PROCESS_CPUTIME_ID].map(|it| kernel.clock.read(it));
    let times = format!("{} 0 0 {} 0 0 0 0 0 0", busy / CLOCK_TICK, (up - busy) / CLOCK_TICK);
    let each: String =
        (0..kernel.processors).map(|index| format!("cpu{index} {times}\n")).collect();
    let boot = (kernel.clock.read(CLOCK_REALTIME) - up) / SECOND;
    format!(
        "cpu  {times}\n{each}intr 0\nctxt 0\nbtime {boot}\nprocesses {}\nprocs_running 1\n\
         procs_blocked 0\n",
        kernel.tasks.last_id - kernel.tasks.root + 1
    )
}

/// The text of a random UUID with the bits `bits`.
fn uuid(bits: u128) -> String {
    let hex = format!("{bits:032x}");
    format!("{}-{}-4{}-8{}-{}\n", &hex[..8], &hex[8..12], &hex[13..16], &hex[17..20], &hex[20..])
}

pub(in crate::linux::kernel) fn random_uuid(kernel: &mut Kernel) -> String {
    uuid(kernel.random_bytes(16).into_iter().fold(0, |bits, byte| bits << 8 | u128::from(byte)))
}

fn load_average(kernel: &mut Kernel) -> String {
    format!("0.00 0.00 0.00 1/{} {}\n", kernel.tasks.threads.len(), kernel.tasks.last_id)
}

fn hardware_address(device: Option<&Device>) -> String {
    let bytes = device.map_or([0; 6], |device| device.hardware_address);
    bytes.map(|byte| format!("{byte:02x}")).join(":") + "\n"
}

fn device_statistics(kernel: &mut Kernel) -> String {
    let heading = "Inter-|   Receive                                                |  Transmit\n \
                   face |bytes    packets errs drop fifo frame compressed multicast|bytes    \
                   packets errs drop fifo colls carrier compressed\n";
    let line = |device: &Device| format!("{:>6}:{}\n", device.name, " 0".repeat(16));
    heading.to_owned() + &kernel.network_devices().iter().map(line).collect::<String>()
}

fn ipv6_addresses(kernel: &mut Kernel) -> String {
    let line = |Device { name, index, ipv6: (address, prefix), .. }: &Device| {
        let scope = if address.is_loopback() { 0x10 } else { 0 };
        format!("{:032x} {index:02x} {prefix:02x} {scope:02x} 80 {name:>8}\n", address.to_bits())
    };
    kernel.network_devices().iter().map(line).collect()
}

fn routes(kernel: &mut Kernel) -> String {
    let mut text =
        "Iface\tDestination\tGateway \tFlags\tRefCnt\tUse\tMetric\tMask\t\tMTU\tWindow\tIRTT\n"
            .to_owned();
    for device in kernel.network_devices().iter().filter(|device| !device.is_loopback()) {
        let _ =
            writeln!(text, "{}\t00000000\t00000000\t0001\t0\t0\t0\t00000000\t0\t0\t0", device.name);
    }
    text
}

/// The table of the sockets that `selects` accepts, as in `/proc/net/tcp`.
fn sockets(kernel: &mut Kernel, selects: fn(&SocketRow) -> bool) -> String {
    let hex = |address: SocketAddr| {
        let bytes = match address.ip() {
            IpAddr::V4(ip) => ip.octets().to_vec(),
            IpAddr::V6(ip) => ip.octets().to_vec(),
        };
        let words = bytes.as_chunks().0.iter().map(|it| format!("{:08X}", u32::from_le_bytes(*it)));
        format!("{}:{:04X}", words.collect::<String>(), address.port())
    };
    let mut text = "  sl  local_address rem_address   st tx_queue rx_queue tr tm->when retrnsmt   \
                    uid  timeout inode\n"
        .to_owned();
    let user = nix::unistd::geteuid();
    for (index, row) in kernel.socket_rows().into_iter().filter(selects).enumerate() {
        let (local, peer, inode) = (hex(row.local), hex(row.peer), kernel.inode_number(row.file));
        let _ = writeln!(
            text,
            "{index:>4}: {local} {peer} {:02X} 00000000:00000000 00:00000000 00000000 \
             {user:>5}        0 {inode} 1 0000000000000000 100 0 0 10 0",
            row.state
        );
    }
    text
}
