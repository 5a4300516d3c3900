//! Learns the cluster's amendments of the communes before a command reads or prints addresses.

use std::time::Duration;

use clap::{ArgMatches, FromArgMatches};
use dancu_client::ClientOptions;
use dancu_ui::connect::Connect;

use crate::Command;

/// How long a command about one person waits for the amendments.
const BRIEF: Duration = Duration::from_secs(2);

/// The connection options of a command line, if its command has any.
pub fn connection(matches: &ArgMatches) -> Option<Connect> {
    if let Some((_, inner)) = matches.subcommand() {
        return connection(inner);
    }
    let has_endpoints = matches!(matches.try_contains_id("endpoints"), Ok(true));
    has_endpoints.then(|| Connect::from_arg_matches(matches).ok()).flatten()
}

/// A failure leaves the built-in units in use. The command then needs no cluster, or reports the failure of its own call.
pub async fn learn(command: &Command, connect: &Connect) {
    let deadline = match command {
        Command::Import(_) | Command::Check(_) => connect.timeout(),
        Command::Register(_) | Command::Verify(_) | Command::Stats(_) | Command::Unit(_) => {
            connect.timeout().min(BRIEF)
        }
        _ => return,
    };
    let Ok(client) = connect.client() else { return };
    let client = client.with_options(ClientOptions { deadline, ..client.options().clone() });
    dancu_ui::places::learn(&client).await.ok();
}
