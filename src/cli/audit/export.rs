//! `dancu audit export`: writes a node's audit log as NDJSON.

use std::fs::File;
use std::io::{BufWriter, Write};
use std::path::PathBuf;
use std::process::ExitCode;

use crate::audit::line;
use dancu_proto::registry::export_accesses_response::Part;
use dancu_store::audit::record;
use dancu_ui::Failure;
use dancu_ui::failure::file_failure;
use dancu_ui::output::is_read;

use super::Log;

/// Selects the log and the range.
#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    log: Log,
    /// Position of the first record
    #[arg(long, default_value_t = 0)]
    from: u64,
    /// Output file [default: standard output]
    #[arg(long, short)]
    output: Option<PathBuf>,
}

/// Exports the log.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Args) -> Result<ExitCode, Failure> {
    let (client, node_id) = args.log.open().await?;
    let mut parts = client.export_accesses(node_id, args.from).await?;
    let mut sink: Box<dyn Write + Send> = match &args.output {
        Some(path) => {
            Box::new(BufWriter::new(File::create(path).map_err(|e| file_failure("create", path, &e))?))
        }
        None => Box::new(BufWriter::new(std::io::stdout())),
    };
    let (mut node, mut next, mut whole) = (0, 0, false);
    let broke = |status: tonic::Status| {
        Failure::Unavailable(format!("the export was interrupted: {}. Run it again", status.message()))
    };
    while let Some(part) = parts.message().await.map_err(broke)? {
        let mut lines = Vec::new();
        match part.part {
            Some(Part::Start(start)) => {
                (node, next) = (start.node_id, start.first);
                lines.push(line::header(&start));
            }
            Some(Part::Records(records)) => {
                for bytes in records.records {
                    let access = record::decode(&bytes, node, next).map_err(|detail| {
                        Failure::Fault(format!("record {next} of node {node}: {detail}"))
                    })?;
                    lines.push(line::record(next, &bytes, &access));
                    next += 1;
                }
                whole = false;
            }
            Some(Part::Checkpoint(checkpoint)) => {
                whole = checkpoint.size == next;
                lines.push(line::checkpoint(&checkpoint));
            }
            None => {}
        }
        for line in lines {
            if !is_read(writeln!(sink, "{line}"))? {
                return Ok(ExitCode::SUCCESS);
            }
        }
    }
    if !is_read(sink.flush())? || whole {
        return Ok(ExitCode::SUCCESS);
    }
    Err(Failure::Unavailable(format!("the node ended the export at record {next}: run it again")))
}
