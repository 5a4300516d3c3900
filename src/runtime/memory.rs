//! Finds out how much memory this process may use.

use std::fs;
use std::path::Path;

/// The machine's memory in bytes, or the limit of this process's cgroup if that is lower. `None` if both are unknown. The kernel
/// throttles a process above `memory.high`, so that counts as a limit too.
pub fn limit() -> Option<u64> {
    limit_under(Path::new("/"))
}

fn limit_under(root: &Path) -> Option<u64> {
    let read = |path: &Path| fs::read_to_string(root.join(path)).unwrap_or_default();
    let machine = read(Path::new("proc/meminfo")).lines().find_map(|line| {
        let kib: u64 = line.strip_prefix("MemTotal:")?.strip_suffix("kB")?.trim().parse().ok()?;
        kib.checked_mul(1024)
    });
    let mut limits = Vec::from_iter(machine);
    for line in read(Path::new("proc/self/cgroup")).lines() {
        let (mount, files, group): (_, &[_], _) = match line.splitn(3, ':').collect::<Vec<_>>()[..] {
            [_, "", group] => ("sys/fs/cgroup", &["memory.max", "memory.high"], group),
            [_, "memory", group] => ("sys/fs/cgroup/memory", &["memory.limit_in_bytes"], group),
            _ => continue,
        };
        // The limits of all ancestors apply, and a container may see its own group as the root. "max" means no limit.
        for group in Path::new(group.trim_start_matches('/')).ancestors() {
            let limit = |file| read(&Path::new(mount).join(group).join(file)).trim().parse::<u64>().ok();
            limits.extend(files.iter().filter_map(limit));
        }
    }
    limits.into_iter().min()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn limit_with(files: &[(&str, &str)]) -> Option<u64> {
        let root = tempfile::tempdir().unwrap();
        for (path, text) in files {
            let path = root.path().join(path);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        limit_under(root.path())
    }

    #[test]
    fn lowest_limit_of_the_machine_and_the_cgroups_counts() {
        let machine = ("proc/meminfo", "MemTotal:        8 kB\nMemFree:         1 kB\n");
        let unit = ("proc/self/cgroup", "0::/system.slice/dancu.service\n");
        let own = "sys/fs/cgroup/system.slice/dancu.service/memory.max";
        let parent = "sys/fs/cgroup/system.slice/memory.max";
        assert_eq!(limit_with(&[]), None);
        assert_eq!(limit_with(&[machine, unit, (own, "max\n")]), Some(8192));
        assert_eq!(limit_with(&[machine, unit, (own, "9000\n")]), Some(8192));
        assert_eq!(limit_with(&[machine, unit, (own, "4000\n")]), Some(4000));
        assert_eq!(limit_with(&[machine, unit, (own, "4000\n"), (parent, "3000\n")]), Some(3000));
        let high = "sys/fs/cgroup/system.slice/memory.high";
        assert_eq!(limit_with(&[machine, unit, (own, "4000\n"), (high, "3000\n")]), Some(3000));
        let container = ("proc/self/cgroup", "5:cpu:/docker/a\n4:memory:/docker/a\n");
        let version_1 = ("sys/fs/cgroup/memory/memory.limit_in_bytes", "2000\n");
        assert_eq!(limit_with(&[machine, container, version_1]), Some(2000));
    }
}
