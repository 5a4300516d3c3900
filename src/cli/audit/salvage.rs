//! `dancu audit salvage`: gives the voters the last audit records of a removed node, from its data directory.

use std::path::PathBuf;
use std::process::ExitCode;
use std::time::{Duration, Instant};

use dancu_client::Client;
use dancu_node::raft::recovery;
use dancu_proto::cluster::{SalvageAuditRecordsRequest, SalvageAuditRecordsResponse};
use dancu_proto::store::AuditExcerpt;
use dancu_runtime::machine;
use dancu_store::audit;
use dancu_store::audit::salvage::Tail;
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::language::localize;
use dancu_ui::output::{Output, grouped};
use prost::Message;
use serde_json::json;

use crate::cluster::remove::{STALL_TIMEOUT, copy_bar};
use crate::recover::refused;
use crate::{m, node};

/// The bytes of records in one request, which must cross a province's link within the timeout.
const CHUNK_BYTES: usize = 64 << 10;

/// The pause between two requests while the voters copy the records from each other.
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// Options of the command.
#[derive(clap::Args)]
pub struct Args {
    /// Configuration file of the node; environment variables override or replace it, as for `dancu node`
    #[arg(long, short)]
    config: Option<PathBuf>,
    /// Data directory of the node, if you have moved it [default: the one in the configuration]
    #[arg(long)]
    data_dir: Option<PathBuf>,
    #[command(flatten)]
    connect: Connect,
}

/// Sends the records that the voters lack; exit code 1 unless a majority of them then has the whole log.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let (client, mut config) = (args.connect.client()?, node::load(args.config.as_deref())?);
    config.data_dir = args.data_dir.unwrap_or(config.data_dir);
    let locking = machine::blocking(move || recovery::lock_with_keys(&config));
    let (data, identity, keyring) =
        locking.await.map_err(Failure::fault)?.map_err(|error| refused(&error))?;
    let (folder, node) = (audit::folder(data.path(), identity.node_id), &identity.node_id.to_string());
    if !folder.exists() {
        return Err(Failure::Input(localize(m::AuditSalvageNoLog { path: &folder.display().to_string() })));
    }
    let mut tail = Tail::open(&folder, keyring.files()).map_err(Failure::fault)?;

    let first = send(&client, tail.summary()).await?;
    let copied = copy(&client, &mut tail, first).await?;
    let salvaged = copied.size.saturating_sub(first.size);
    let problem = problem(tail.size(), tail.has_watermark(), copied);
    // Only the watermark tells how long the log was.
    let missing =
        tail.has_watermark().then(|| tail.size().max(copied.known_size).saturating_sub(copied.size));
    output.result(
        || {
            json!({
                "node_id": identity.node_id,
                "salvaged_records": salvaged,
                "missing_records": missing,
                "pending_records": copied.pending_records,
                "problem": problem,
            })
        },
        || {
            let outcome = problem.clone().unwrap_or_else(|| localize(m::AuditSalvageComplete { node }));
            format!("{}\n{outcome}", localize(m::AuditSalvaged { count: grouped(salvaged) }))
        },
    )?;
    Ok(if problem.is_none() { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Why a majority of the voters may still lack a part of the log, of which the directory has `size` records.
fn problem(size: u64, has_watermark: bool, copied: SalvageAuditRecordsResponse) -> Option<String> {
    if copied.size < size {
        let (count, position) = (grouped(size - copied.size), copied.size.to_string());
        Some(localize(m::AuditSalvageUnreadable { count, position }))
    } else if copied.pending_records > 0 {
        Some(localize(m::AuditSalvagePending { count: grouped(copied.pending_records) }))
    } else if !has_watermark {
        Some(localize(m::AuditSalvageNoWatermark { count: grouped(size) }))
    } else if size < copied.known_size {
        Some(localize(m::AuditSalvageOutdated { count: grouped(copied.known_size - size) }))
    } else {
        None
    }
}

async fn send(client: &Client, excerpt: AuditExcerpt) -> Result<SalvageAuditRecordsResponse, Failure> {
    Ok(client
        .salvage_audit_records(SalvageAuditRecordsRequest { excerpt: excerpt.encode_to_vec().into() })
        .await?)
}

/// Sends all readable records after those of `copied`, and waits while the other voters fetch them.
async fn copy(
    client: &Client,
    tail: &mut Tail,
    mut copied: SalvageAuditRecordsResponse,
) -> Result<SalvageAuditRecordsResponse, Failure> {
    let (bar, first, mut progressed) = (copy_bar(), copied.size, Instant::now());
    let safe = |it: SalvageAuditRecordsResponse| it.size.saturating_sub(it.pending_records);
    bar.set_length(tail.size().saturating_sub(first));
    loop {
        let response = match tail.excerpt(copied.size, CHUNK_BYTES).map_err(Failure::fault)? {
            Some(excerpt) => send(client, excerpt).await?,
            None if copied.pending_records == 0 || progressed.elapsed() > STALL_TIMEOUT => return Ok(copied),
            None => {
                tokio::time::sleep(POLL_INTERVAL).await;
                send(client, tail.summary()).await?
            }
        };
        if safe(response) > safe(copied) {
            progressed = Instant::now();
            bar.set_position(safe(response).saturating_sub(first));
        }
        copied = response;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_whole_log_on_a_majority_is_a_success() {
        let whole = SalvageAuditRecordsResponse { size: 9, pending_records: 0, known_size: 9 };
        assert_eq!(problem(9, true, whole), None);
        for (size, has_watermark, copied, expected) in [
            (10, true, whole, "is damaged or sealed"),
            (
                9,
                true,
                SalvageAuditRecordsResponse { pending_records: 1, ..whole },
                "majority of the voters lacks",
            ),
            (9, false, whole, "`mark`"),
            (8, true, whole, "outdated"),
            (9, true, SalvageAuditRecordsResponse { known_size: 10, ..whole }, "outdated"),
        ] {
            let problem = problem(size, has_watermark, copied).unwrap();
            assert!(problem.contains(expected), "{problem}");
        }
    }
}
