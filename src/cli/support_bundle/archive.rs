//! Writes a support bundle as a ZIP file, always in English:
//!
//! ```text
//! manifest.json            when the bundle was collected, and which nodes it covers
//! status.json              the status of the cluster, as one node sees it
//! nodes/NAME/status.json   the node's own status
//! nodes/NAME/metrics.txt
//! nodes/NAME/config.toml
//! nodes/NAME/log.txt
//! ```

use std::io::{self, Cursor, Write as _};

use dancu_proto::cluster::ReadDiagnosticsResponse;
use dancu_runtime::config::is_node_name;
use dancu_runtime::diagnostics::without_credentials;
use dancu_ui::cluster::status::nodes_json;
use dancu_ui::cluster::{Diagnosis, node_json};
use dancu_ui::language::{Language, within};
use dancu_ui::time::utc;
use serde_json::{Value, json};
use zip::ZipWriter;
use zip::write::SimpleFileOptions;

use super::{Bundle, Part};

/// Describes what the bundle covers.
pub fn manifest(bundle: &Bundle) -> Value {
    let node = |part: &Part| {
        let content = part.content.as_ref().ok();
        json!({
            "name": part.name,
            "address": part.address,
            "result": part.result(),
            "problem": content.is_none().then(|| within(Language::En, || part.described())),
            "clock": content.map(|content| utc(content.clock_ms)),
            "log_lines": content.map(|content| content.log_lines.len()),
            "discarded_log_lines": content.map(|content| content.discarded_log_lines),
        })
    };
    json!({
        "collected_at": utc(bundle.at_ms),
        "collected_with": env!("CARGO_PKG_VERSION"),
        "cluster_id": bundle.status.cluster_id,
        "complete": bundle.missing() == 0,
        "nodes": bundle.parts.iter().map(node).collect::<Vec<_>>(),
    })
}

/// Returns the content of the ZIP file.
pub fn zipped(bundle: &Bundle) -> io::Result<Vec<u8>> {
    let mut archive = ZipWriter::new(Cursor::new(Vec::new()));
    for (path, text) in within(Language::En, || files(bundle)) {
        archive.start_file(path, SimpleFileOptions::default().unix_permissions(0o600))?;
        archive.write_all(text.as_bytes())?;
    }
    Ok(archive.finish()?.into_inner())
}

/// The path and the text of each file.
fn files(bundle: &Bundle) -> Vec<(String, String)> {
    let nodes = &bundle.status.nodes;
    let diagnosis = Diagnosis::of(nodes);
    let status =
        json!({ "finding": diagnosis.finding.word(), "summary": diagnosis.text, "nodes": nodes_json(nodes) });
    let mut files = vec![
        ("manifest.json".to_owned(), json_text(manifest(bundle))),
        ("status.json".to_owned(), json_text(status)),
    ];
    for (place, part) in bundle.parts.iter().enumerate() {
        let Ok(content) = &part.content else { continue };
        // The name comes from the network, and must not lead out of the directory when the bundle is unpacked.
        let directory = if is_node_name(&part.name) { part.name.clone() } else { format!("_{place}") };
        files.extend(node_files(content).map(|(file, text)| (format!("nodes/{directory}/{file}"), text)));
    }
    files
}

fn node_files(content: &ReadDiagnosticsResponse) -> [(&'static str, String); 4] {
    let status = content.status.as_ref().map(|status| node_json(status, &[]));
    [
        ("status.json", json_text(status.into())),
        ("metrics.txt", content.metrics.clone()),
        ("config.toml", content.configuration.clone()),
        ("log.txt", content.log_lines.iter().flat_map(|line| [line.as_str(), "\n"]).collect()),
    ]
}

/// Formats JSON without credentials. A status quotes the errors of the backup's store, and may come from any release.
fn json_text(mut value: Value) -> String {
    fn redact(value: &mut Value) {
        match value {
            Value::String(text) => *text = without_credentials(text),
            Value::Array(items) => items.iter_mut().for_each(redact),
            Value::Object(fields) => fields.values_mut().for_each(redact),
            Value::Null | Value::Bool(_) | Value::Number(_) => {}
        }
    }
    redact(&mut value);
    format!("{value:#}\n")
}
