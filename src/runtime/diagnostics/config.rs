//! Shows a node's effective configuration without secrets.

use toml::{Table, Value};

use super::redact::{REDACTED, without_credentials};
use crate::config::NodeConfig;

/// The textual settings that a bundle shows. All others are redacted, so that a new setting cannot reveal a secret by omission.
const SHOWN: &[&str] = &[
    "name",
    "role",
    "data_dir",
    "client_listen",
    "client_advertise",
    "peer_listen",
    "peer_advertise",
    "known_peers",
    "client_tls",
    "peer_tls",
    "http_listen",
    "encryption.key_file",
    "encryption.key_env",
    "encryption.previous_key_file",
    "backup.to",
    "log.level",
    "log.format",
];

/// Writes every setting as TOML, including those that have their default value.
///
/// # Errors
/// When a value cannot be written as TOML.
pub fn configuration(config: &NodeConfig) -> Result<String, toml::ser::Error> {
    let mut settings = Table::try_from(config)?;
    redact(&mut settings, "");
    toml::to_string(&settings)
}

fn redact(settings: &mut Table, prefix: &str) {
    for (key, value) in settings.iter_mut() {
        let name = format!("{prefix}{key}");
        match value {
            Value::Integer(_) | Value::Float(_) | Value::Boolean(_) => {}
            Value::Table(section) => redact(section, &format!("{name}.")),
            Value::String(text) if SHOWN.contains(&name.as_str()) => *text = without_credentials(text),
            other => *other = REDACTED.into(),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use super::*;
    use crate::config::Role;

    #[test]
    fn defaults_are_shown_and_keys_are_not() {
        let mut config = NodeConfig::loopback("central-1", Role::Central, Path::new("/data"));
        config.backup.to = Some("s3://id:secret@bucket/folder".to_owned());
        config.backup.key = Some("secret".to_owned());
        let text = configuration(&config).unwrap();
        let shown: Table = toml::from_str(&text).unwrap();
        assert_eq!(shown["name"].as_str(), Some("central-1"));
        assert_eq!(shown["raft"]["heartbeat_interval_ms"].as_integer(), Some(100));
        assert_eq!(shown["backup"]["to"].as_str(), Some("s3://[redacted]@bucket/folder"));
        assert!(!text.contains("secret"), "{text}");
    }

    #[test]
    fn unlisted_text_is_redacted_in_any_form() {
        let text = "token = 'secret'\n[new]\nname = 'secret'\ncommand = ['kms', 'secret']\nlimit = 7\n";
        let mut settings: Table = toml::from_str(text).unwrap();
        redact(&mut settings, "");
        assert!(!settings.to_string().contains("secret"), "{settings}");
        assert_eq!(settings["new"]["limit"].as_integer(), Some(7));
    }
}
