//! The memory of this process.

use std::fs;

/// Returns the memory that this process uses now in MiB, if the system provides it.
pub fn resident() -> Option<f64> {
    of_status("VmRSS:")
}

/// Returns the largest memory that this process has used in MiB, if the system provides it.
pub fn peak() -> Option<f64> {
    of_status("VmHWM:")
}

fn of_status(name: &str) -> Option<f64> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    let line = status.lines().find_map(|line| line.strip_prefix(name))?;
    let kib: f64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    Some(kib / 1024.0)
}
