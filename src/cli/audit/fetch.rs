//! `dancu audit fetch`: gives a voter the audit records that it lacks, from a backup. The key stays with this command.

use std::path::PathBuf;
use std::process::ExitCode;

use dancu_client::Client;
use dancu_proto::cluster::{SupplyAuditRecordsRequest, SupplyAuditRecordsResponse};
use dancu_store::backup::trail::Supply;
use dancu_store::backup::{Place, Progress, Source};
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::language::localize;
use dancu_ui::output::{Output, grouped};
use prost::Message;
use serde_json::json;

use crate::backup::{failure, read_key, restore_bar, show_progress};
use crate::m;

/// The bytes of records in one request.
const CHUNK_BYTES: usize = 512 << 10;

/// Options of the command.
#[derive(clap::Args)]
pub struct Args {
    /// Location of the backup: a directory, or s3://BUCKET/PREFIX
    from: String,
    /// The file with the backup's private key
    #[arg(long)]
    key: PathBuf,
    #[command(flatten)]
    connect: Connect,
}

/// Sends all missing records that the backup has; exit code 1 if the voter still lacks some.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let (client, key) = (args.connect.client()?, read_key(&args.key)?);
    let sources = Source::all(&Place::open(&args.from).map_err(failure)?, key).await.map_err(failure)?;
    let first = client.supply_audit_records(SupplyAuditRecordsRequest::default()).await?;
    let mut supply = Supply::open(sources, &first.cluster_id).await.map_err(failure)?;
    let (bar, all) = (restore_bar(), first.missing_records);
    let progress = |missing: u64| show_progress(&bar, Progress::Log(all.saturating_sub(missing), all));
    let sent = send(&client, &mut supply, first, progress).await;
    bar.finish_and_clear();
    let missing = sent?;
    let fetched = all.saturating_sub(missing);
    output.result(
        || json!({ "fetched_records": fetched, "missing_records": missing, "problems": supply.problems() }),
        || {
            let mut lines = vec![localize(m::AuditFetched { count: grouped(fetched) })];
            lines
                .extend(supply.problems().iter().map(|problem| localize(m::RestoreTrailProblem { problem })));
            lines.push(match missing {
                0 => localize(m::AUDIT_FETCH_COMPLETE),
                count => localize(m::AuditFetchIncomplete { count: grouped(count) }),
            });
            lines.join("\n")
        },
    )?;
    Ok(if missing == 0 { ExitCode::SUCCESS } else { ExitCode::FAILURE })
}

/// Sends what the voter wants, until it wants nothing more that the backup has. Returns the number of records that it still lacks.
async fn send(
    client: &Client,
    supply: &mut Supply,
    mut wanted: SupplyAuditRecordsResponse,
    progress: impl Fn(u64),
) -> Result<u64, Failure> {
    while wanted.node_id != 0 {
        let SupplyAuditRecordsResponse { node_id, position, end, .. } = wanted;
        let request = match supply.read(node_id, position, CHUNK_BYTES).await.map_err(failure)? {
            Some(excerpt) => {
                SupplyAuditRecordsRequest { node_id, position, excerpt: excerpt.encode_to_vec().into() }
            }
            None => {
                SupplyAuditRecordsRequest { node_id, position: end, ..SupplyAuditRecordsRequest::default() }
            }
        };
        wanted = client.supply_audit_records(request).await?;
        if !wanted.rejected.is_empty() {
            supply.reject_segment(&wanted.rejected);
        } else if (wanted.node_id, wanted.end) != (node_id, end) {
            supply.begin_segment();
        }
        progress(wanted.missing_records);
    }
    Ok(wanted.missing_records)
}
