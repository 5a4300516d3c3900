//! Shortens the help of each command. Instead of describing the options for connecting to a cluster, the help lists their names
//! in one line at the end. `dancu help connection` describes them in full.
//!
//! Man pages and shell completions are not affected, and include these options like any others.

use clap::{Arg, Args as _, Command};
use dancu_ui::connect::Connect;
use dancu_ui::language::{localize, tr};
use dancu_ui::options::CONNECTION;

use crate::m;

/// The name of the help topic. To clap it is a subcommand.
pub const TOPIC: &str = "connection";

/// Builds the help topic.
pub fn topic() -> Command {
    Connect::augment_args(Command::new(TOPIC))
        .about(tr(m::HELP_CONNECTION))
        .long_about(super::paragraphs(m::HELP_CONNECTION, m::HELP_CONNECTION_DETAILS))
        .override_usage(format!("dancu <{}> [OPTIONS]", tr(m::HELP_COMMAND_PLACEHOLDER)))
}

/// Replaces the connection options with a line at the end of the help, in a command and its subcommands.
///
/// This also keeps them out of the usage line of an error, where clap would list those that the environment sets.
pub fn folded(command: Command) -> Command {
    let command = command.mut_subcommands(folded);
    let is_shared = |arg: &Arg| arg.get_help_heading() == Some(tr(CONNECTION));
    let names = command.get_arguments().filter(|arg| is_shared(arg)).filter_map(Arg::get_long);
    let names: Vec<String> = names.map(|name| format!("--{name}")).collect();
    if names.is_empty() || command.get_name() == TOPIC {
        return command;
    }
    let line = localize(m::HelpConnectionOptions { options: names.join(", ") });
    let [short, long] = [command.get_after_help(), command.get_after_long_help()]
        .map(|before| before.map_or_else(|| line.clone(), |before| format!("{before}\n\n{line}")));
    command
        .mut_args(|arg| if is_shared(&arg) { arg.hide(true) } else { arg })
        .after_help(short)
        .after_long_help(long)
}
