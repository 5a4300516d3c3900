//! Generates the sample configurations in `cluster/` from the doc comments of the structs in `config`.
//!
//! `reference.toml` explains every key. `central.toml` and `provincial.toml` contain only the settings that differ from the
//! defaults. A test compares the files on disk with the generated ones, and `scripts/fix` rewrites them.

use std::path::Path;

use toml::{Table, Value};

use super::{EncryptionConfig, Fields, NodeConfig, Role, sections};

const DOMAIN: &str = "dancu.example";
const INTRO: &str = "\
# Every key of a dancu node's configuration, with its meaning, unit and default.
# Environment variables override this file: DANCU_NAME sets name, and DANCU_LOG_LEVEL sets level in [log].
# Keys that are commented out show their default. Generated from src/runtime/config/mod.rs.
";

/// Returns the name and contents of each generated file in `cluster/`, starting with the reference.
pub fn samples() -> Vec<(String, String)> {
    let sample = |about, name, role| {
        let head =
            format!("# {about}.\n# Set the name and both addresses to its own. All keys: reference.toml.");
        format!("{head}\n\n{}", render(&node(name, role), false))
    };
    let central = sample("A central node: it votes and may lead", "central-1", Role::Central);
    let provincial = sample(
        "A provincial node: it holds a full replica and never votes",
        "province-01-ha-noi",
        Role::Provincial,
    );
    [
        ("reference.toml", format!("{INTRO}\n{}", render(&reference_node(), true))),
        ("central.toml", central),
        ("provincial.toml", provincial),
    ]
    .map(|(name, text)| (name.to_owned(), text))
    .into()
}

/// Renders a configuration as TOML. With `documented`, every key appears below its description, and defaults are commented out.
/// Otherwise only the settings that differ from the defaults appear.
pub fn render(config: &NodeConfig, documented: bool) -> String {
    let values = table(config);
    let sections = sections();
    let mut text = String::new();
    for (key, doc) in NodeConfig::FIELDS {
        if sections.iter().any(|(section, ..)| section == key) {
            continue;
        }
        comment(&mut text, documented, doc);
        match values.get(*key) {
            Some(value) => text += &format!("{key} = {value}\n"),
            None if documented => text += &format!("# {key} = \"host:port\"\n"),
            None => {}
        }
    }
    for (section, fields, defaults) in sections {
        let given = values.get(section).and_then(Value::as_table).expect("sections are always serialised");
        let about =
            NodeConfig::FIELDS.iter().find(|(key, _)| *key == section).map_or(&[][..], |(_, doc)| doc);
        let body = render_section(fields, given, &defaults, documented);
        if !body.is_empty() {
            text.push('\n');
            comment(&mut text, documented, about);
            text += &format!("[{section}]\n{body}");
        }
    }
    text
}

fn render_section(fields: Fields, given: &Table, defaults: &Table, documented: bool) -> String {
    let mut text = String::new();
    for (key, doc) in fields {
        let value = given.get(*key);
        let default = value == defaults.get(*key);
        comment(&mut text, documented, doc);
        match value {
            Some(value) if !default => text += &format!("{key} = {value}\n"),
            Some(value) if documented => text += &format!("# {key} = {value}\n"),
            None if documented && key.ends_with("_command") => {
                text += &format!("# {key} = [\"program\", \"argument\"]\n");
            }
            None if documented => text += &format!("# {key} = \"...\"\n"),
            _ => {}
        }
    }
    text
}

/// Appends the description of a key or table, preceded by a blank line unless it starts a table or the file.
fn comment(text: &mut String, documented: bool, lines: &[&str]) {
    if documented {
        if !text.is_empty() && !text.ends_with("\n\n") {
            text.push('\n');
        }
        lines.iter().for_each(|line| *text += &format!("#{}\n", line.trim_end()));
    }
}

pub(super) fn table(settings: &impl serde::Serialize) -> Table {
    Table::try_from(settings).expect("settings are plain structs of numbers and text")
}

/// The configuration of a node on its own machine, with the paths that the package uses.
pub fn node(name: &str, role: Role) -> NodeConfig {
    let any = |port| std::net::SocketAddr::from(([0, 0, 0, 0], port));
    NodeConfig {
        client_listen: any(7001),
        client_advertise: Some(format!("{name}.{DOMAIN}:7001")),
        peer_listen: any(7002),
        peer_advertise: Some(format!("{name}.{DOMAIN}:7002")),
        client_tls: Some("/etc/dancu/clients".into()),
        peer_tls: Some("/etc/dancu/peers".into()),
        plaintext: false,
        encryption: EncryptionConfig {
            key_file: Some("/etc/dancu/master.key".into()),
            ..EncryptionConfig::default()
        },
        http_listen: Some(([127, 0, 0, 1], 7003).into()),
        ..NodeConfig::loopback(name, role, Path::new("/var/lib/dancu"))
    }
}

fn reference_node() -> NodeConfig {
    let loopback = |port| std::net::SocketAddr::from(([127, 0, 0, 1], port));
    NodeConfig {
        client_listen: loopback(7001),
        peer_listen: loopback(7002),
        client_tls: Some("/etc/dancu/clients".into()),
        peer_tls: Some("/etc/dancu/peers".into()),
        plaintext: false,
        encryption: EncryptionConfig {
            key_file: Some("/etc/dancu/master.key".into()),
            ..EncryptionConfig::default()
        },
        http_listen: Some(loopback(7003)),
        ..NodeConfig::loopback("central-1", Role::Central, Path::new("/var/lib/dancu"))
    }
}
