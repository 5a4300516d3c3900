//! Gives each node its own disk: an ext4 file system in a loop-mounted file. A test can fill a disk, freeze it, or simulate a
//! power cut, which discards all unsynced data.

use std::fs::{self, File};
use std::io::{self, Write};
use std::path::{Path, PathBuf};

use super::command::run;

/// Size of each disk: quick to fill, and large enough for the longest run.
const BYTES: u64 = 3 << 30;
/// Shuts the file system down at once without flushing its journal: mode 2 of `EXT4_IOC_SHUTDOWN`.
const SHUTDOWN: &str = "import fcntl,os,struct,sys\n\
                        for path in sys.argv[1:]: fcntl.ioctl(os.open(path, 0), 0x8004587d, struct.pack('I', 2))";

/// The disk images, mounted under one directory.
pub struct Disks {
    folder: PathBuf,
}

impl Disks {
    /// Creates and mounts this many disks.
    ///
    /// # Errors
    /// If a system command fails.
    pub fn build(folder: &Path, disks: usize) -> io::Result<Self> {
        let made = Self { folder: folder.to_owned() };
        for disk in 0..disks {
            fs::create_dir(made.mount_point(disk))?;
            File::create(made.image(disk))?.set_len(BYTES)?;
            run(&format!("mkfs.ext4 -q -m 0 {}", made.image(disk).display()))?;
            made.mount(disk)?;
        }
        Ok(made)
    }

    /// The data directory of the node on a disk.
    pub fn data(&self, disk: usize) -> PathBuf {
        self.mount_point(disk).join("data")
    }

    /// Cuts power to these disks, which discards unsynced data.
    ///
    /// # Errors
    /// When the command fails.
    pub fn cut(&self, disks: &[usize]) -> io::Result<()> {
        let paths = disks.iter().map(|disk| self.mount_point(*disk));
        let output = std::process::Command::new("python3").arg("-c").arg(SHUTDOWN).args(paths).output()?;
        if output.status.success() {
            return Ok(());
        }
        Err(io::Error::other(format!("no power cut: {}", String::from_utf8_lossy(&output.stderr))))
    }

    /// Remounts a disk after a power cut. Its node must not be running.
    ///
    /// # Errors
    /// When a command fails.
    pub fn restore(&self, disk: usize) -> io::Result<()> {
        run(&format!("umount {}", self.mount_point(disk).display()))?;
        self.mount(disk)
    }

    /// Blocks all writes to a disk until the result is dropped.
    ///
    /// # Errors
    /// When the command fails.
    pub fn freeze(&self, disk: usize) -> io::Result<Frozen> {
        run(&format!("fsfreeze --freeze {}", self.mount_point(disk).display()))?;
        Ok(Frozen(self.mount_point(disk)))
    }

    /// Fills a disk to the last byte, or frees the space again.
    ///
    /// # Errors
    /// If the filler file cannot be created or removed.
    pub fn fill(&self, disk: usize, full: bool) -> io::Result<()> {
        let balloon = self.mount_point(disk).join("balloon");
        if !full {
            return fs::remove_file(balloon);
        }
        // Writes a large part at once, then single blocks until the disk is full.
        let mut bytes = BYTES;
        while bytes >= 4096 {
            let grown = fs::metadata(&balloon).map_or(0, |file| file.len());
            if run(&format!("fallocate -o {grown} -l {bytes} {}", balloon.display())).is_err() {
                bytes /= 2;
            }
        }
        let mut file = fs::OpenOptions::new().append(true).create(true).open(&balloon)?;
        while file.write_all(&[0; 512]).is_ok() {}
        Ok(())
    }

    fn mount(&self, disk: usize) -> io::Result<()> {
        run(&format!("mount -o loop {} {}", self.image(disk).display(), self.mount_point(disk).display()))
    }

    fn image(&self, disk: usize) -> PathBuf {
        self.folder.join(format!("disk-{disk}.img"))
    }

    fn mount_point(&self, disk: usize) -> PathBuf {
        self.folder.join(format!("disk-{disk}"))
    }
}

/// A frozen file system. A process that is writing to it cannot even be killed, so it is thawed on drop, however the run ends.
pub struct Frozen(PathBuf);

impl Drop for Frozen {
    fn drop(&mut self) {
        let _ = run(&format!("fsfreeze --unfreeze {}", self.0.display()));
    }
}

impl Drop for Disks {
    fn drop(&mut self) {
        // Anything still mounted is unmounted when the mount namespace ends with this program.
        for disk in 0.. {
            let point = self.mount_point(disk);
            if !point.is_dir() {
                return;
            }
            let _ = run(&format!("umount {}", point.display()));
        }
    }
}
