//! Settings from environment variables, which override the configuration file and can replace it.
//!
//! The variable of a setting is `DANCU_` followed by its table and key in upper case: `DANCU_NAME` for `name`, and
//! `DANCU_LOG_LEVEL` for `log.level`. The names are derived from the structs, so every setting has one. A value is plain text
//! where the setting accepts text, and a TOML value otherwise. An empty variable counts as unset.
//!
//! Not every `DANCU_*` variable is meant as a setting. Clients have their own, `encryption.key_env` may name one, and Kubernetes
//! adds several for each Service whose name starts with "dancu". An unknown variable is therefore an error only if it looks like
//! a misspelled setting. [`Environment::unused`] lists the other ones.
//!
//! Deliberately absent: `${NAME}` substitution inside the file, which would be a second way to do the same.

use std::collections::BTreeMap;
use std::ffi::OsString;
use std::path::Path;

use toml::{Table, Value};

use super::error::without_value;
use super::{ConfigError, NodeConfig, Problem, Role, sample, sections};

const PREFIX: &str = "DANCU_";

/// What errors show instead of a file name.
const SOURCE: &str = "the environment";

/// A name this similar to that of a setting is considered misspelled. It allows one edit in four characters.
const SIMILAR: f64 = 0.75;

/// The `DANCU_*` variables of a process.
#[derive(Clone, Default)]
pub struct Environment(BTreeMap<String, OsString>);

impl Environment {
    /// The variables of this process.
    pub fn current() -> Self {
        Self::from_variables(std::env::vars_os())
    }

    /// The given variables, as names and values.
    pub fn from_variables(all: impl IntoIterator<Item = (impl Into<OsString>, impl Into<OsString>)>) -> Self {
        let all =
            all.into_iter().map(|(name, value)| (name.into().to_string_lossy().into_owned(), value.into()));
        let is_relevant = |(name, value): &(String, OsString)| {
            name.starts_with(PREFIX) && !value.is_empty() && !is_service_link(name, value)
        };
        Self(all.filter(is_relevant).collect())
    }

    /// The names of the variables of all settings.
    pub fn names() -> Vec<String> {
        keys().iter().map(|key| variable(key)).collect()
    }

    /// The names of the variables that override a setting.
    pub fn used(&self) -> Vec<String> {
        Self::names().into_iter().filter(|name| self.0.contains_key(name)).collect()
    }

    /// The names of the variables that have no effect on a node with this configuration.
    pub fn unused(&self, config: &NodeConfig) -> Vec<&str> {
        self.unknown(config.encryption.key_env.as_deref())
    }

    fn unknown(&self, key_env: Option<&str>) -> Vec<&str> {
        let known = Self::names();
        let names = self.0.keys().filter(|name| !known.contains(name)).map(String::as_str);
        names.filter(|name| Some(*name) != key_env).collect()
    }

    /// Reads the configuration file, if there is one, applies the variables, and validates the result.
    ///
    /// # Errors
    /// A [`ConfigError`] that states the variable or the line of the file, and the remedy.
    pub fn load(&self, file: Option<&Path>) -> Result<NodeConfig, ConfigError> {
        let Some(file) = file else { return self.apply(None, "") };
        let text = std::fs::read_to_string(file)
            .map_err(|source| ConfigError::Read { file: file.to_path_buf(), source })?;
        self.apply(Some(file), &text)
    }

    /// Like [`Environment::load`], for the contents of a file. `file` is used only in error messages.
    ///
    /// # Errors
    /// As [`Environment::load`].
    pub fn apply(&self, file: Option<&Path>, text: &str) -> Result<NodeConfig, ConfigError> {
        let in_environment = |problem| ConfigError::Invalid { file: SOURCE.into(), problem };
        let mut table = file_settings(file.unwrap_or(Path::new(SOURCE)), text)?;
        for key in keys() {
            if let Some(text) = self.0.get(&variable(&key)) {
                set(&mut table, &key, typed(&key, text).map_err(in_environment)?);
            }
        }
        let key_env = table.get("encryption").and_then(|section| section.get("key_env")?.as_str());
        if let Some(problem) = self.unknown(key_env).into_iter().find_map(misspelling) {
            return Err(in_environment(problem));
        }
        let config = table.try_into::<NodeConfig>().map_err(|error| missing(&error));
        let config = config.and_then(|config| config.validate().map(|()| config));
        config.map_err(|problem| match file {
            Some(file) if !self.0.contains_key(&variable(&problem.key)) => {
                ConfigError::Invalid { file: file.to_path_buf(), problem }
            }
            _ => in_environment(Problem { key: labeled(&problem.key), ..problem }),
        })
    }
}

/// The keys of all settings, qualified by their tables.
fn keys() -> Vec<String> {
    let sections = sections();
    let top =
        NodeConfig::FIELDS.iter().filter(|(key, _)| sections.iter().all(|(section, ..)| section != key));
    let nested = sections
        .iter()
        .flat_map(|(section, fields, _)| fields.iter().map(move |(key, _)| format!("{section}.{key}")));
    top.map(|(key, _)| (*key).to_owned()).chain(nested).collect()
}

/// Whether this is the name of a setting or of a table, with or without the table of the setting.
pub(super) fn is_setting(name: &str) -> bool {
    keys().iter().any(|key| key == name || key.split('.').any(|part| part == name))
}

fn variable(key: &str) -> String {
    format!("{PREFIX}{}", key.replace('.', "_").to_uppercase())
}

/// Both names of a setting, because the manual and other errors use its key.
fn labeled(key: &str) -> String {
    format!("{} ({key})", variable(key))
}

/// Whether a variable has one of the forms with which Kubernetes describes a Service. No setting has such a name.
fn is_service_link(name: &str, value: &OsString) -> bool {
    let has_number = |(_, rest): (&str, &str)| rest.starts_with(|first: char| first.is_ascii_digit());
    name.ends_with("_SERVICE_HOST")
        || name.contains("_SERVICE_PORT")
        || name.rsplit_once("_PORT_").is_some_and(has_number)
        || (name.ends_with("_PORT") && value.to_string_lossy().contains("://"))
}

/// Parses a file that may lack required keys.
fn file_settings(file: &Path, text: &str) -> Result<Table, ConfigError> {
    // Only an error of this direct conversion has a line number. serde reports missing keys after it has checked all others.
    match toml::from_str::<NodeConfig>(text) {
        Err(error) if missing_key(&error).is_none() => Err(ConfigError::parse(file, text, &error)),
        _ => toml::from_str(text).map_err(|error| ConfigError::parse(file, text, &error)),
    }
}

fn missing_key(error: &toml::de::Error) -> Option<&str> {
    error.message().strip_prefix("missing field `")?.split('`').next()
}

fn missing(error: &toml::de::Error) -> Problem {
    match missing_key(error) {
        Some(key) => Problem::new(
            key,
            format!("is missing: set it in a configuration file (--config), or as {}", variable(key)),
        ),
        None => Problem::new("settings", without_value(error)),
    }
}

fn set(table: &mut Table, key: &str, value: Value) {
    match key.split_once('.') {
        None => drop(table.insert(key.to_owned(), value)),
        Some((section, key)) => {
            if let Value::Table(section) = table.entry(section).or_insert_with(|| Table::new().into()) {
                section.insert(key.to_owned(), value);
            }
        }
    }
}

/// Converts the text of a variable to the type of its setting, by trying it in an otherwise valid configuration.
fn typed(key: &str, text: &OsString) -> Result<Value, Problem> {
    let invalid = |what: String| Problem::new(&labeled(key), what);
    // A value that comes from a file, as in a Kubernetes Secret, often ends with a line break.
    let text = text.to_str().ok_or_else(|| invalid("is not UTF-8 text".to_owned()))?.trim();
    let tried = |value: Value| {
        let mut table = sample::table(&NodeConfig::loopback("node", Role::Central, Path::new("data")));
        set(&mut table, key, value.clone());
        match table.try_into::<NodeConfig>() {
            Ok(_) => Ok(value),
            Err(error) => Err(invalid(format!("is not understood: {}", without_value(&error)))),
        }
    };
    tried(text.into()).or_else(|problem| text.parse().map_or(Err(problem), tried))
}

/// The error for an unknown variable that resembles a setting, or starts with the name of a table.
fn misspelling(name: &str) -> Option<Problem> {
    let bare = name.strip_prefix(PREFIX)?.to_uppercase();
    let similarity = |known: &String| strsim::normalized_damerau_levenshtein(&bare, &known[PREFIX.len()..]);
    let nearest = Environment::names().into_iter().max_by(|a, b| similarity(a).total_cmp(&similarity(b)))?;
    let in_table =
        sections().iter().any(|(section, ..)| name.starts_with(&format!("{}_", variable(section))));
    let advice = match similarity(&nearest) >= SIMILAR {
        // The nearest setting expects the name of a variable, so suggesting it would mislead.
        _ if bare == "ENCRYPTION_KEY" => {
            format!("to read the master key from this variable, also set DANCU_ENCRYPTION_KEY_ENV={name}")
        }
        true => format!("did you mean {nearest}?"),
        false if in_table => "correct or unset it; reference.toml lists all settings".to_owned(),
        false => return None,
    };
    Some(Problem::new(name, format!("is not a setting: {advice}")))
}

#[cfg(test)]
mod tests {
    use std::os::unix::ffi::OsStringExt as _;

    use super::*;

    const REQUIRED: [(&str, &str); 6] = [
        ("DANCU_NAME", "central-1"),
        ("DANCU_ROLE", "central"),
        ("DANCU_DATA_DIR", "data"),
        ("DANCU_CLIENT_LISTEN", "127.0.0.1:7001"),
        ("DANCU_PEER_LISTEN", "127.0.0.1:7002"),
        ("DANCU_PLAINTEXT", "true"),
    ];

    fn with(more: &[(&str, &str)]) -> Environment {
        Environment::from_variables(REQUIRED.iter().chain(more).copied())
    }

    fn error(environment: &Environment, text: Option<&str>) -> String {
        let file = text.map(|_| Path::new("node.toml"));
        environment.apply(file, text.unwrap_or_default()).expect_err("it is invalid").to_string()
    }

    #[test]
    fn every_setting_has_its_own_variable() {
        let mut names = Environment::names();
        names.sort();
        names.dedup();
        assert_eq!(names.len(), keys().len());
        assert_eq!(
            Environment::from_variables(names.iter().map(|name| (name, "x"))).used().len(),
            names.len()
        );
    }

    #[test]
    fn variables_alone_give_the_same_configuration_as_a_file() {
        let expected = NodeConfig::parse(Path::new("reference.toml"), &sample::samples()[0].1).unwrap();
        let table = sample::table(&expected);
        let variables = keys().into_iter().filter_map(|key| {
            let value = match key.split_once('.') {
                Some((section, key)) => table[section].get(key)?,
                None => table.get(&key)?,
            };
            Some((variable(&key), value.as_str().map_or_else(|| value.to_string(), str::to_owned)))
        });
        let environment = Environment::from_variables(variables);
        assert!(environment.used().len() > 40);
        assert_eq!(environment.load(None).unwrap(), expected);
    }

    #[test]
    fn variables_complete_and_override_a_file() {
        let text = "role = \"provincial\"\n[raft]\nkeep_entries = 7\ncatch_up_mb = 8\n";
        let more = [("DANCU_RAFT_CATCH_UP_MB", "9\n"), ("DANCU_RAFT_KEEP_ENTRIES", ""), ("DANCU_NAME", "12")];
        let config = with(&more).apply(Some(Path::new("node.toml")), text).unwrap();
        assert_eq!((config.name.as_str(), config.role), ("12", Role::Central));
        assert_eq!((config.raft.keep_entries, config.raft.catch_up_mb), (7, 9));
    }

    #[test]
    fn list_is_written_as_in_the_file() {
        let config = with(&[("DANCU_ENCRYPTION_KEY_COMMAND", r#"["kms", "get key"]"#)]).load(None).unwrap();
        assert_eq!(config.encryption.key_command.unwrap(), ["kms", "get key"]);
    }

    #[test]
    fn errors_name_the_variable() {
        for (name, value, expected) in [
            ("DANCU_RAFT_KEEP_ENTRIES", "many", "expected u64"),
            ("DANCU_RAFT_KEEP_ENTRIES", "-1", "invalid value"),
            ("DANCU_PLAINTEXT", "yes", "expected a boolean"),
            ("DANCU_ROLE", "centre", "provincial"),
            ("DANCU_PEER_LISTEN", "7002", "socket address"),
            ("DANCU_STORAGE_MEMTABLE_MB", "0", "(storage.memtable_mb) is 0"),
            ("DANCU_NAME", "Central 1", "a-z"),
        ] {
            for text in [None, Some("")] {
                let error = error(&with(&[(name, value)]), text);
                assert!(error.starts_with(&format!("the environment: {name} ")), "{error}");
                assert!(error.contains(expected), "`{expected}` is missing in: {error}");
            }
        }
        let binary = Environment::from_variables([("DANCU_NAME", OsString::from_vec(vec![0xff]))]);
        assert!(error(&binary, None).contains("DANCU_NAME (name) is not UTF-8"));
        let nothing = error(&Environment::default(), None);
        assert!(nothing.contains("DANCU_NAME") && nothing.contains("--config"), "{nothing}");
    }

    #[test]
    fn errors_show_no_key_or_token() {
        let keys = ["5ec2e7".repeat(11)[..64].to_owned(), format!("{}a=", "5ec2e7".repeat(7))];
        let hides = |error: String, expected: &str| {
            assert!(error.contains(expected) && !error.contains("5ec2e7"), "{expected}: {error}");
        };
        for key in &keys {
            for setting in ["KEY_FILE", "KEY_ENV", "PREVIOUS_KEY_FILE", "KEY_COMMAND", "DATA_KEY_DAYS"] {
                let name = format!("DANCU_ENCRYPTION_{setting}");
                for value in [key.clone(), format!("KEY={key}\n"), format!("['{key}']")] {
                    // A list is a valid name for a file or a variable.
                    if !value.starts_with('[') || setting == "KEY_COMMAND" {
                        hides(error(&with(&[(name.as_str(), value.as_str())]), None), &name);
                    }
                }
            }
            // The key file itself is given as the configuration, or is pasted into it.
            hides(error(&with(&[]), Some(key.as_str())), "line 1");
            hides(error(&with(&[]), Some(format!("'{key}' = 1").as_str())), "unknown field");
        }
        let command = with(&[("DANCU_ENCRYPTION_KEY_COMMAND", "vault --token=5ec2e7 get")]);
        hides(error(&command, None), "expected a list such as");
        for (text, expected) in [
            ("[encryption]\nkey_command = 'vault --token=5ec2e7, expected 5ec2e7'", "in `key_command`"),
            ("[encryption]\nkey_command = ['vault' '--token=5ec2e7']", "in `key_command`"),
            ("[encryption]\nkey_command = [\n'vault',\n--token=5ec2e7\n]", "node.toml, line"),
            ("encryption = { key_command = '5ec2e7' }", "in `encryption`"),
            ("[encryption]\nkey = '5ec2e7'", "unknown field `key`"),
            ("role = '5ec2e7'", "provincial"),
        ] {
            hides(error(&with(&[]), Some(text)), expected);
        }
    }

    #[test]
    fn errors_in_an_incomplete_file_name_the_file() {
        assert!(error(&with(&[]), Some("\n[raft]\nkeep = 1")).starts_with("node.toml, line 3"));
        assert!(error(&with(&[]), Some("raft = 1")).starts_with("node.toml, line 1"));
        assert!(error(&with(&[]), Some("[storage]\nmemtable_mb = 0")).starts_with("node.toml: storage."));
    }

    #[test]
    fn misspelled_variable_is_an_error() {
        for (name, expected) in [
            ("DANCU_NAEM", "did you mean DANCU_NAME?"),
            ("DANCU_DATADIR", "did you mean DANCU_DATA_DIR?"),
            ("DANCU_log_level", "did you mean DANCU_LOG_LEVEL?"),
            ("DANCU_ENCRYPTON_KEY_FILE", "did you mean DANCU_ENCRYPTION_KEY_FILE?"),
            ("DANCU_RAFT_TIMEOUT", "reference.toml"),
            ("DANCU_ENCRYPTION_KEY", "also set DANCU_ENCRYPTION_KEY_ENV=DANCU_ENCRYPTION_KEY"),
        ] {
            let error = error(&with(&[(name, "secret")]), None);
            assert!(error.contains(name) && error.contains(expected) && !error.contains("secret"), "{error}");
        }
    }

    #[test]
    fn variables_of_other_programs_are_not_settings() {
        let clients =
            ["DANCU_AUDITOR_TLS", "DANCU_ENDPOINTS", "DANCU_OFFICE", "DANCU_OPERATOR_TLS", "DANCU_TLS"];
        let silent = [
            "DANCU_PORT_7001_TCP_PORT",
            "DANCU_SERVICE_HOST",
            "DANCU_SERVICE_PORT_CLIENTS",
            "DANCU_BACKUP_PORT_7001_TCP_ADDR",
            "DANCU_LOG_SERVICE_HOST",
            "DANCU_ENCRYPTION_KEY",
            "NAME",
        ];
        let mut more: Vec<_> = clients.iter().chain(&silent).map(|name| (*name, "x")).collect();
        more.push(("DANCU_ENCRYPTION_KEY_ENV", "DANCU_ENCRYPTION_KEY"));
        more.push(("DANCU_PORT", "tcp://10.0.0.1:7001"));
        let environment = with(&more);
        assert_eq!(environment.unused(&environment.load(None).unwrap()), clients);
        // A person who sets this expects it to have an effect.
        let guessed = with(&[("DANCU_PORT", "7001")]);
        assert_eq!(guessed.unused(&guessed.load(None).unwrap()), ["DANCU_PORT"]);
    }
}
