//! Learns the cluster's amendments of the communes before a command line is parsed, because its values may name them.

use std::ffi::OsString;
use std::time::Duration;

use clap::{Arg, ArgMatches, FromArgMatches, value_parser};
use dancu_client::ClientOptions;
use dancu_ui::connect::Connect;

use crate::help;

/// The commands that read whole lists, and wait for the amendments as long as for any call.
const OF_LISTS: [&str; 2] = ["import", "check"];

/// The other commands that read or print addresses.
const OF_PEOPLE: [&str; 9] =
    ["person", "event", "household", "request", "residents", "attributes", "verify", "stats", "unit"];

/// How long those wait.
const BRIEF: Duration = Duration::from_secs(2);

/// A failure leaves the built-in units in use. The command then needs no cluster, or reports the failure itself.
pub fn learn(words: &[OsString]) -> Option<()> {
    words.iter().find(|word| OF_LISTS.iter().chain(&OF_PEOPLE).any(|name| word == name))?;
    let command = help::with_each_arg(crate::command_for(words), &as_text);
    let matches = command.try_get_matches_from(words).ok()?;
    let (name, connect) = (matches.subcommand_name()?, connection(&matches)?);
    let deadline = if OF_LISTS.contains(&name) {
        connect.timeout()
    } else {
        OF_PEOPLE.contains(&name).then(|| connect.timeout().min(BRIEF))?
    };

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().ok()?;
    let learned = runtime.block_on(async {
        let client = connect.client().ok()?;
        let client = client.with_options(ClientOptions { deadline, ..client.options().clone() });
        dancu_ui::places::learn(&client).await.ok()
    });
    // A name may still be being resolved.
    runtime.shutdown_background();
    learned
}

/// Leaves the values of forms unparsed.
fn as_text(arg: Arg) -> Arg {
    let is_of_form = arg.get_value_parser().type_id() == std::any::TypeId::of::<serde_json::Value>();
    if is_of_form { arg.value_parser(value_parser!(String)) } else { arg }
}

/// The connection options of a command line, if its command has any.
fn connection(matches: &ArgMatches) -> Option<Connect> {
    if let Some((_, inner)) = matches.subcommand() {
        return connection(inner);
    }
    let has_endpoints = matches!(matches.try_contains_id("endpoints"), Ok(true));
    has_endpoints.then(|| Connect::from_arg_matches(matches).ok()).flatten()
}
