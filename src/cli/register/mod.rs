//! The commands that read and write people's records, and the options that these commands share. Each topic has a module:
//!
//! * `person` gets, creates, patches and merges records, and changes their status.
//! * `record` formats a record as text.
//! * `find` searches by name.
//! * `history` lists the changes to a record.
//! * `event` records life events such as births, deaths and marriages, from options or JSON.
//! * `uin` generates, cancels, reissues, checks and resolves personal ids (national identification numbers). It also checks
//!   whether a personal id and the number of an old identity card (CMND) belong to the same person.
//! * `credential` manages identity cards, licenses and certificates.
//! * `eid` manages electronic identity accounts.
//! * `household` shows the members of households.
//! * `request` reports errors and decides change requests.
//! * `residents` lists the residents of a commune.
//! * `book` lists the office's register book.
//! * `attributes` reads selected fields of a record.
//! * `options` defines `--require`, `--strict` and `--receipt`, which `dancu verify` uses too.
//!
//! [`Ask`] holds the options for reads, and [`Submit`] those for writes. JSON input is given inline, as `@FILE`, or as `-` for
//! standard input, and is parsed by `src/ui/json`. Commands that answer a yes/no question exit with 0 for yes, 1 for no, and 2 or
//! higher if they could not get an answer.

mod attributes;
mod book;
mod credential;
mod eid;
pub mod event;
mod find;
pub mod history;
mod household;
mod options;
mod person;
mod protect;
mod record;
mod request;
mod residents;
mod uin;

use std::io::Read;
use std::path::Path;
use std::process::ExitCode;

use dancu_client::{Client, ClientError};
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    ChangeRequestResponse, Doubt, PersonField, PersonKey, ReadOptions, RequestContext, Write,
};
use dancu_ui::Failure;
use dancu_ui::connect::{Connect, Freshness, PersonArgs};
use dancu_ui::failure::{malformed, read_text};
use dancu_ui::json::{self, Texts};
use dancu_ui::language::{localize, tr};
use dancu_ui::options::SHARED;
use dancu_ui::output::Output;
use dancu_ui::requests::{self, Route};
use serde::de::DeserializeOwned;

pub use self::options::{ReceiptFile, Require, Strict};
use crate::m;

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    #[command(subcommand, about = tr(m::HELP_PERSON))]
    Person(person::Command),
    #[command(about = tr(m::HELP_EVENT))]
    Event(Box<event::Args>),
    #[command(subcommand, about = tr(m::HELP_UIN))]
    Uin(uin::Command),
    #[command(subcommand, about = tr(m::HELP_CREDENTIAL))]
    Credential(credential::Command),
    #[command(subcommand, about = tr(m::HELP_EID))]
    Eid(eid::Command),
    #[command(subcommand, about = tr(m::HELP_HOUSEHOLD))]
    Household(household::Command),
    #[command(subcommand, about = tr(m::HELP_REQUEST))]
    Request(request::Command),
    #[command(about = tr(m::HELP_RESIDENTS))]
    Residents(residents::Args),
    #[command(about = tr(m::HELP_BOOK))]
    Book(book::Args),
    #[command(about = tr(m::HELP_LINK))]
    Link(uin::Link),
    #[command(about = tr(m::HELP_ATTRIBUTES))]
    Attributes(attributes::Args),
    #[command(about = tr(m::HELP_PROCEDURES))]
    Procedures {
        #[command(flatten)]
        connect: Connect,
    },
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    match command {
        Command::Person(command) => person::run(command, output).await,
        Command::Event(args) => event::run(*args, output).await,
        Command::Uin(command) => uin::run(command, output).await,
        Command::Credential(command) => credential::run(command, output).await,
        Command::Eid(command) => eid::run(command, output).await,
        Command::Household(command) => household::run(command, output).await,
        Command::Request(command) => request::run(command, output).await,
        Command::Book(args) => book::run(args, output).await,
        Command::Residents(args) => residents::run(args, output).await,
        Command::Link(args) => uin::link(args, output).await,
        Command::Attributes(args) => attributes::run(args, output).await,
        Command::Procedures { connect } => attributes::procedures(&connect, output).await,
    }
}

/// Options for reads about one person.
#[derive(clap::Args)]
pub struct Ask {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    whom: PersonArgs,
    #[command(flatten)]
    freshness: Freshness,
}

impl Ask {
    /// The client, the key of the person, and the read options.
    ///
    /// # Errors
    /// When a certificate or an address cannot be used.
    pub fn parts(&self) -> Result<(Client, PersonKey, ReadOptions), Failure> {
        Ok((self.connect.client()?, self.whom.key(), self.freshness.options()))
    }
}

/// Options for any call that changes something.
#[derive(clap::Args)]
pub struct Sender {
    #[command(flatten)]
    connect: Connect,
    #[arg(long, display_order = SHARED, help = tr(m::HELP_WRITE_REQUEST_ID))]
    request_id: Option<String>,
}

impl Sender {
    /// Makes a call. If its outcome is unknown, the error says how to retry it.
    async fn send<T>(
        &self,
        call: impl AsyncFnOnce(&Client, RequestContext) -> Result<T, ClientError>,
    ) -> Result<T, Failure> {
        let client = self.connect.client()?;
        let mut context = client.context();
        context.request_id = self.request_id.clone().unwrap_or(context.request_id);
        let request_id = context.request_id.clone();
        // The request id may have been generated, so the retry hint must include it.
        let again = || localize(m::WriteRetry { request_id: &request_id });
        call(&client, context).await.map_err(|error| Failure::of_write(error, again))
    }
}

/// Options for writes.
#[derive(clap::Args)]
pub struct Submit {
    #[command(flatten)]
    sender: Sender,
    #[arg(long, value_name = "WARNINGS", value_delimiter = ',', display_order = SHARED, help = tr(m::HELP_WRITE_CONFIRM))]
    confirm: Vec<Doubt>,
    #[arg(long, value_name = "REVISION", default_value_t = 0, hide_default_value = true, display_order = SHARED, help = tr(m::HELP_WRITE_SEEN))]
    seen: u64,
    #[arg(long, group = "route", display_order = SHARED, help = tr(m::HELP_WRITE_PROPOSE))]
    propose: bool,
    #[arg(long, group = "route", value_name = "REQUEST", display_order = SHARED, help = tr(m::HELP_WRITE_CORRECTS))]
    corrects: Option<String>,
    #[arg(long, requires = "route", value_name = "TEXT", display_order = SHARED, help = tr(m::HELP_WRITE_EVIDENCE))]
    evidence: Option<String>,
}

impl Submit {
    /// Adds what the user has seen and confirmed to a context.
    fn completed(&self, context: RequestContext) -> RequestContext {
        let confirmed = self.confirm.iter().copied().map(Into::into).collect();
        RequestContext { confirmed, seen_revision: self.seen, ..context }
    }

    /// Sends a write. The response has no result if the write awaits approval.
    async fn send(&self, write: Write) -> Result<ChangeRequestResponse, Failure> {
        let route = self
            .corrects
            .clone()
            .map_or(if self.propose { Route::Propose } else { Route::Direct }, Route::Corrects);
        let evidence = self.evidence.as_deref().unwrap_or_default();
        self.sender
            .send(async |client, context| {
                requests::send(client, self.completed(context), write, &route, evidence).await
            })
            .await
    }

    /// Sends a write, and prints its result.
    async fn run(self, output: &Output, write: Kind) -> Result<ExitCode, Failure> {
        request::print(output, self.send(Write { write: Some(write) }).await?)
    }
}

/// Options for writes about one person.
#[derive(clap::Args)]
pub struct Edit {
    #[command(flatten)]
    submit: Submit,
    #[command(flatten)]
    whom: PersonArgs,
}

impl Edit {
    /// Sends the write that `write` builds from the person's key, and prints its result.
    async fn run(
        self,
        output: &Output,
        write: impl FnOnce(Option<PersonKey>) -> Kind,
    ) -> Result<ExitCode, Failure> {
        self.submit.run(output, write(Some(self.whom.key()))).await
    }
}

/// Parses the name of a person field.
pub fn field(text: &str) -> Result<PersonField, String> {
    json::named(text).ok_or_else(|| localize(m::INPUT_UNKNOWN_FIELD))
}

/// Resolves a JSON argument: reads standard input for `-` and the file for `@FILE`, and returns anything else unchanged.
fn argument(argument: &str) -> Result<String, Failure> {
    if argument == "-" {
        let mut text = String::new();
        let read = std::io::stdin().read_to_string(&mut text);
        return read.map(|_| text).map_err(|error| Failure::Input(localize(m::InputUnreadable { error })));
    }
    match argument.strip_prefix('@') {
        None => Ok(argument.to_owned()),
        Some(path) => read_text(Path::new(path)),
    }
}

/// Parses a protobuf message from a JSON argument, and normalizes its strings to NFC.
fn message<M: DeserializeOwned + Texts>(from: &str) -> Result<M, Failure> {
    let mut message = json::read(argument(from)?.as_bytes()).map_err(|why| malformed(&why))?;
    json::normalise(&mut message);
    Ok(message)
}
