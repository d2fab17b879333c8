//! Limits the processor time of running containers by their control groups, as a CPU limit would.

use std::fs;
use std::path::PathBuf;

use anyhow::{Context, Result};

/// Microseconds in which a quota is renewed: the default of Linux.
const PERIOD: f64 = 100_000.0;

/// A limit that holds until it is dropped.
pub struct CpuQuota {
    file: PathBuf,
    before: String,
}

impl CpuQuota {
    /// Limits the container of a process to so many cores.
    pub fn set(process: u32, cores: f64) -> Result<Self> {
        let groups = fs::read_to_string(format!("/proc/{process}/cgroup"))?;
        let group_of = |controller: &str| {
            let mut lines = groups.lines().filter_map(|line| line.split_once(':')?.1.split_once(':'));
            lines.find(|(controllers, _)| controllers.split(',').any(|one| one == controller)).map(|(_, group)| group)
        };
        let version_1 = group_of("cpu").map(|group| format!("/sys/fs/cgroup/cpu{group}/cpu.cfs_quota_us"));
        let version_2 = group_of("").map(|group| format!("/sys/fs/cgroup{group}/cpu.max"));
        let file = PathBuf::from(version_1.or(version_2).context("the process is in no control group")?);
        let before = fs::read_to_string(&file).with_context(|| file.display().to_string())?;
        fs::write(&file, format!("{:.0}", cores * PERIOD))?;
        Ok(Self { file, before })
    }
}

impl Drop for CpuQuota {
    fn drop(&mut self) {
        if let Err(error) = fs::write(&self.file, &self.before) {
            println!("{} cannot be restored: {error}", self.file.display());
        }
    }
}
