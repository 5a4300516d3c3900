//! Runs containers as plain processes. It maps two things: each host name becomes a loopback address of its own, so that the
//! ports can stay as they are, and absolute paths move into a directory that links to the container's volumes.

use std::fs::{self, File};
use std::net::Ipv4Addr;
use std::os::unix::fs::symlink;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::{env, thread};

use dancu_harness::{TIMEOUT, eventually};
use rustix::process::{Pid, Signal, kill_process};
use serde::Deserialize as _;
use serde_json::Value;
use tempfile::TempDir;

/// The directories of a container that commands and variables refer to.
const DIRECTORIES: [&str; 3] = ["/mnt/", "/etc/dancu", "/var/lib/dancu"];

/// What a manifest describes.
pub struct Deployment {
    /// Containers that must succeed before the nodes start.
    pub setup: Vec<Container>,
    pub nodes: Vec<Container>,
    /// Containers that run in order beside the nodes, each until it succeeds.
    pub jobs: Vec<Container>,
    /// The certificate directories of the clients, once the setup has run.
    pub agency: PathBuf,
    pub operator: PathBuf,
}

/// A container, with its values as the manifest gives them.
#[derive(Clone, Default)]
pub struct Container {
    pub name: String,
    /// The host name by which others reach it; empty if it has none.
    pub host: String,
    pub command: Vec<String>,
    pub variables: Vec<(String, String)>,
    /// Each mount point with the directory of its volume.
    pub mounts: Vec<(String, PathBuf)>,
    /// The checks that must pass before the next node is restarted.
    pub probes: Vec<Probe>,
}

/// A health check.
#[derive(Clone)]
pub enum Probe {
    Http { port: u64, path: String },
    Command(Vec<String>),
}

impl Container {
    /// Another process in this container.
    pub fn with_command(&self, command: &[impl ToString]) -> Self {
        let command = command.iter().map(ToString::to_string).collect();
        Self { name: format!("{}-exec", self.name), command, ..self.clone() }
    }
}

/// A loopback address that no other test process uses.
pub fn loopback(host: u8) -> Ipv4Addr {
    let [.., high, low] = std::process::id().to_be_bytes();
    Ipv4Addr::new(127, high | 0x80, low, host)
}

/// The YAML documents in a file of `cluster/`.
pub fn documents(file: &str) -> Vec<Value> {
    let document = |document| {
        let mut value = serde_norway::Value::deserialize(document).unwrap();
        // Each pass resolves one level of `<<`, and the merged mappings may have their own.
        (0..2).for_each(|_| value.apply_merge().unwrap());
        serde_json::to_value(value).unwrap()
    };
    serde_norway::Deserializer::from_str(&sample(file)).map(document).collect()
}

fn sample(file: &str) -> String {
    fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("cluster").join(file)).unwrap()
}

/// The elements of a list; none if it is absent.
pub fn each(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

pub fn text(value: &Value) -> String {
    value.as_str().unwrap_or_else(|| panic!("not a string: {value}")).to_owned()
}

/// The command line of a container: its own entry point or else the image's, followed by the arguments.
pub fn command(entrypoint: &Value, arguments: &Value) -> Vec<String> {
    let image = sample("package/Containerfile");
    let of_image = image.lines().find_map(|line| line.strip_prefix("ENTRYPOINT ")).unwrap();
    let entrypoint =
        if entrypoint.is_null() { serde_json::from_str(of_image).unwrap() } else { entrypoint.clone() };
    each(&entrypoint).chain(each(arguments)).map(text).collect()
}

/// The host names and volumes of one deployment.
pub struct Engine {
    directory: TempDir,
    hosts: Vec<String>,
}

impl Engine {
    pub fn new() -> Self {
        let directory = tempfile::tempdir().unwrap();
        fs::create_dir(directory.path().join("logs")).unwrap();
        Self { directory, hosts: Vec::new() }
    }

    pub fn add_host(&mut self, host: &str) {
        self.hosts.push(host.to_owned());
    }

    /// The directory of a volume, which is created at its first use.
    pub fn volume(&self, name: &str) -> PathBuf {
        let directory = self.directory.path().join("volumes").join(name);
        fs::create_dir_all(&directory).unwrap();
        directory
    }

    /// Replaces the known host names with their addresses.
    pub fn resolve(&self, text: &str) -> String {
        let hosts = self.hosts.iter().zip(1..);
        hosts.fold(text.to_owned(), |text, (host, number)| text.replace(host, &loopback(number).to_string()))
    }

    pub fn address(&self, container: &Container) -> String {
        self.resolve(&container.host)
    }

    /// Starts a container. Only its volumes keep their contents from an earlier run.
    pub fn start(&self, container: &Container) -> Running {
        let root = tempfile::tempdir_in(self.directory.path()).unwrap().keep().display().to_string();
        for (target, volume) in &container.mounts {
            let link = PathBuf::from(format!("{root}{target}"));
            fs::create_dir_all(link.parent().unwrap()).unwrap();
            symlink(volume, link).unwrap();
        }
        for directory in DIRECTORIES {
            fs::create_dir_all(format!("{root}{directory}")).unwrap();
        }
        let mapped = |text: &String| {
            let text = self.resolve(&text.replace("0.0.0.0", &container.host));
            assert!(!text.contains(".svc") && !text.contains(".internal"), "an unknown host in: {text}");
            DIRECTORIES
                .iter()
                .fold(text, |text, directory| text.replace(directory, &format!("{root}{directory}")))
        };
        let mut process = Command::new(&container.command[0]);
        for (name, _) in env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("DANCU_")) {
            process.env_remove(name);
        }
        let programs = dancu_harness::program().parent().unwrap().display().to_string();
        let log = File::options().create(true).append(true).open(self.log_file(container)).unwrap();
        let child = process
            .args(container.command[1..].iter().map(mapped))
            .envs(container.variables.iter().map(|(name, value)| (name, mapped(value))))
            .env("PATH", format!("{programs}:{}", env::var("PATH").unwrap()))
            .env("LC_ALL", "C.UTF-8")
            .current_dir(&root)
            .stdin(Stdio::null())
            .stdout(log.try_clone().unwrap())
            .stderr(log)
            .spawn();
        Running(child.unwrap())
    }

    /// Waits until each of the container's probes has passed.
    pub async fn wait_until_ready(&self, container: &Container) {
        assert!(!container.probes.is_empty(), "{} has no probe", container.name);
        for probe in &container.probes {
            let passes = async || match probe {
                Probe::Http { port, path } => {
                    dancu::cli::fetch::get(&format!("{}:{port}", self.address(container)), path).await.is_ok()
                }
                Probe::Command(command) => self.start(&container.with_command(command)).finish().await,
            };
            let what = format!("{} to be ready", container.name);
            eventually(&what, TIMEOUT, async || passes().await.then_some(())).await;
        }
    }

    fn log_file(&self, container: &Container) -> PathBuf {
        self.directory.path().join("logs").join(&container.name)
    }

    /// The output of all runs of a container.
    pub fn log(&self, container: &Container) -> String {
        fs::read_to_string(self.log_file(container)).unwrap()
    }
}

/// Prints the end of each log if the test has failed.
impl Drop for Engine {
    fn drop(&mut self) {
        if !thread::panicking() {
            return;
        }
        for file in fs::read_dir(self.directory.path().join("logs")).into_iter().flatten().flatten() {
            let log = fs::read_to_string(file.path()).unwrap_or_default();
            let lines: Vec<&str> = log.lines().collect();
            println!(
                "--- {}\n{}",
                file.file_name().display(),
                lines[lines.len().saturating_sub(30)..].join("\n")
            );
        }
    }
}

/// A process, which is killed when this is dropped.
pub struct Running(pub Child);

impl Running {
    pub fn terminate(&self) {
        kill_process(Pid::from_child(&self.0), Signal::TERM).unwrap();
    }

    /// Waits for the process to exit, and returns whether it succeeded.
    pub async fn finish(mut self) -> bool {
        eventually("a process to exit", TIMEOUT, async || self.0.try_wait().unwrap()).await.success()
    }
}

impl Drop for Running {
    fn drop(&mut self) {
        // It may have exited already.
        drop(self.0.kill());
        drop(self.0.wait());
    }
}
