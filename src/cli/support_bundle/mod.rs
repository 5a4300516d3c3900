//! `dancu support-bundle`: collects the status, metrics, configuration and recent log lines of every node into a ZIP file.
//!
//! The command asks each node directly, so it needs neither a leader nor a quorum. A node that does not contribute is never
//! skipped silently: the output, the bundle's manifest and the exit code all report it. `archive.rs` writes the file, and
//! `dancu_runtime::diagnostics` decides what a node reveals.

mod archive;
#[cfg(test)]
mod tests;

use std::io::Write as _;
use std::path::PathBuf;
use std::process::ExitCode;

use dancu_client::Client;
use dancu_proto::cluster::{ReadDiagnosticsResponse, StatusResponse};
use dancu_runtime::machine::now_ms;
use dancu_ui::cluster::name;
use dancu_ui::connect::Connect;
use dancu_ui::failure::{create_private, file_failure};
use dancu_ui::json::joined;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, table, yes_or_no};
use dancu_ui::{Failure, time};
use futures::future::join_all;
use serde_json::json;
use tonic::Code;

use crate::cluster::members::read_status;
use crate::m;

/// Options of the command.
#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    connect: Connect,
    #[arg(long, short, value_name = "FILE", help = tr(m::HELP_BUNDLE_OUTPUT))]
    output: Option<PathBuf>,
}

/// What one node contributed.
struct Part {
    /// The node's name, or its address if the name is unknown.
    name: String,
    address: String,
    content: Result<ReadDiagnosticsResponse, Missing>,
}

/// Why a node contributed nothing.
enum Missing {
    /// Its release has no `ReadDiagnostics`.
    TooOld,
    /// It did not respond, for this reason.
    Unreachable(String),
    /// It returned this error.
    Failed(String),
}

impl Part {
    /// The result as a word for programs.
    fn result(&self) -> &'static str {
        match self.content {
            Ok(_) => "collected",
            Err(Missing::TooOld) => "too_old",
            Err(Missing::Unreachable(_)) => "unreachable",
            Err(Missing::Failed(_)) => "failed",
        }
    }

    /// The result as a sentence.
    fn described(&self) -> String {
        match &self.content {
            Ok(content) => localize(m::BundleCollected { lines: content.log_lines.len() }),
            Err(Missing::TooOld) => localize(m::BUNDLE_TOO_OLD),
            Err(Missing::Unreachable(why)) => localize(m::BundleUnreachable { why }),
            Err(Missing::Failed(why)) => localize(m::BundleFailed { why }),
        }
    }
}

/// Everything that goes into a bundle.
struct Bundle {
    at_ms: u64,
    status: StatusResponse,
    parts: Vec<Part>,
}

impl Bundle {
    fn missing(&self) -> usize {
        self.parts.iter().filter(|part| part.content.is_err()).count()
    }
}

/// Collects a bundle and writes it. The exit code is 1 if a node is missing from it.
///
/// # Errors
/// If no node responds, the certificate is not an operator's, or the file cannot be written.
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let bundle = collect(&args.connect).await?;
    let path = args.output.unwrap_or_else(|| default_name(bundle.at_ms));
    let written = archive::zipped(&bundle).and_then(|bytes| create_private(&path)?.write_all(&bytes));
    written.map_err(|error| file_failure("write", &path, &error))?;
    let (file, missing, all) = (path.display().to_string(), bundle.missing(), bundle.parts.len());
    output.result(
        || joined(archive::manifest(&bundle), json!({ "file": file })),
        || {
            let row = |part: &Part| vec![part.name.clone(), part.address.clone(), part.described()];
            let header = [m::BUNDLE_COLUMN_NODE, m::BUNDLE_COLUMN_ADDRESS, m::BUNDLE_COLUMN_RESULT].map(tr);
            let summary = match missing {
                0 => localize(m::BundleComplete { file: &file }),
                _ => localize(m::BundleIncomplete { file: &file, missing, all }),
            };
            format!("{summary}\n{}", table(&header, bundle.parts.iter().map(row).collect()))
        },
    )?;
    Ok(yes_or_no(missing == 0))
}

/// For example `dancu-support-20260131T083000Z.zip`.
fn default_name(at_ms: u64) -> PathBuf {
    format!("dancu-support-{}.zip", time::utc(at_ms - at_ms % 1000).replace(['-', ':'], "")).into()
}

/// Asks every member, and every endpoint too: an endpoint may be a node that has not joined yet, or a tunnel to a member whose
/// own address is unreachable from here.
async fn collect(connect: &Connect) -> Result<Bundle, Failure> {
    let status = read_status(connect, false).await?;
    let members = status.nodes.iter().filter_map(|node| node.member.clone());
    let mut members: Vec<_> = members.map(|member| (member.name, member.client_address)).collect();
    members.sort();
    let mut addresses: Vec<String> = members.iter().map(|(_, address)| address.clone()).collect();
    for endpoint in connect.client()?.endpoints() {
        if !addresses.contains(&endpoint) {
            addresses.push(endpoint);
        }
    }
    let asked = addresses.into_iter().map(|address| {
        let client = connect.client_of(&address, connect.timeout());
        ask(client, address)
    });
    Ok(Bundle { at_ms: now_ms(), status, parts: one_part_per_node(&members, join_all(asked).await) })
}

async fn ask(client: Result<Client, Failure>, address: String) -> Part {
    let content = match client {
        Ok(client) => client.diagnostics().await.map_err(|error| match error.code() {
            Code::Unimplemented => Missing::TooOld,
            _ => match Failure::from(error) {
                Failure::Unavailable(why) => Missing::Unreachable(why),
                other => Missing::Failed(other.to_string()),
            },
        }),
        Err(failure) => Err(Missing::Unreachable(failure.to_string())),
    };
    let status = content.as_ref().ok().and_then(|content| content.status.as_ref());
    Part { name: status.map_or_else(|| address.clone(), name), address, content }
}

/// Lists the `members`, which are given by name and address, and then the other nodes and addresses that were asked.
fn one_part_per_node(members: &[(String, String)], mut asked: Vec<Part>) -> Vec<Part> {
    let mut parts: Vec<Part> = Vec::new();
    for (name, address) in members {
        let responded = asked.iter().position(|part| part.content.is_ok() && part.name == *name);
        let failed = || asked.iter().position(|part| part.content.is_err() && part.address == *address);
        let part = match responded.or_else(failed) {
            Some(place) => asked.remove(place),
            None => {
                let content = Err(Missing::Unreachable(localize(m::BUNDLE_OTHER_NODE)));
                Part { name: name.clone(), address: address.clone(), content }
            }
        };
        asked.retain(|other| other.content.is_ok() || other.address != *address);
        parts.push(Part { name: name.clone(), ..part });
    }
    for part in asked {
        if parts.iter().all(|listed| listed.name != part.name) {
            parts.push(part);
        }
    }
    parts
}
