//! The line format of an exported audit log, and the JSON form of its records. Each record describes one access to the registry.
//! The records are the leaves of a Merkle tree.
//!
//! An export has three kinds of lines, each of which is a JSON object:
//!
//! * The header comes first. It has the format version (`dancu_audit`), `cluster_id`, `node_id`, and the positions in the log at
//!   which the export starts (`first`) and ends (`size`). It also has the Merkle tree hashes that stand in for all records
//!   before the first exported one (`frontier`).
//! * A record line has the record's `position` in the log, its `hash`, its bytes (`record`), and a readable rendering of those
//!   bytes (`access`). The hash and the bytes are in hex.
//! * A `checkpoint` line has the log's size and root hash, signed by the node. It follows the records that it covers.
//!
//! A verifier detects an edited record line by rendering the bytes again and comparing the result with the line. The format
//! version must therefore change whenever the same bytes are rendered differently. A field that was added to the records later is
//! rendered only if it is set, so the records of earlier releases keep their lines.

use dancu_proto::registry::{
    AccessRecord, AccessedPerson, Checkpoint, ExportStart, LegalBasis, MatchStrength, ProtectionKind,
    RequestContext,
};
use dancu_sha256::{hex, unhex};
use dancu_store::audit::merkle;
use dancu_ui::audit::reason;
use serde_json::{Value, json};

use dancu_ui::json::word;
use dancu_ui::time;

/// The version of the format.
pub const FORMAT_VERSION: u64 = 1;

/// Renders the header line.
pub fn header(start: &ExportStart) -> String {
    json!({
        "dancu_audit": FORMAT_VERSION,
        "cluster_id": start.cluster_id,
        "node_id": start.node_id,
        "first": start.first,
        "size": start.size,
        "frontier": start.frontier.iter().map(|hash| hex(hash)).collect::<Vec<_>>(),
    })
    .to_string()
}

/// Renders the line of a record.
pub fn record(position: u64, bytes: &[u8], record: &AccessRecord) -> String {
    json!({
        "position": position,
        "hash": hex(&merkle::leaf(bytes)),
        "record": hex(bytes),
        "access": access(record),
    })
    .to_string()
}

/// Renders the line of a checkpoint.
pub fn checkpoint(checkpoint: &Checkpoint) -> String {
    json!({ "checkpoint": checkpoint_json(checkpoint) }).to_string()
}

pub fn checkpoint_json(checkpoint: &Checkpoint) -> Value {
    json!({
        "cluster_id": checkpoint.cluster_id,
        "node_id": checkpoint.node_id,
        "size": checkpoint.size,
        "root": hex(&checkpoint.root),
        "time_ms": checkpoint.time_ms,
        "public_key": hex(&checkpoint.public_key),
        "signature": hex(&checkpoint.signature),
    })
}

/// Parses a checkpoint from its JSON.
pub fn parse_checkpoint(json: &Value) -> Option<Checkpoint> {
    let bytes = |name: &str| json[name].as_str().and_then(unhex).map(Into::into);
    Some(Checkpoint {
        cluster_id: json["cluster_id"].as_str()?.to_owned(),
        node_id: json["node_id"].as_u64()?,
        size: json["size"].as_u64()?,
        root: bytes("root")?,
        time_ms: json["time_ms"].as_u64()?,
        public_key: bytes("public_key")?,
        signature: bytes("signature")?,
        // Exports omit the note signature. They carry only the signature that every release can verify.
        note_signature: Default::default(),
        // No signature covers it.
        signer_node_id: 0,
    })
}

/// Parses the header line.
pub fn parse_header(json: &Value) -> Option<ExportStart> {
    let frontier = json["frontier"].as_array()?.iter();
    Some(ExportStart {
        cluster_id: json["cluster_id"].as_str()?.to_owned(),
        node_id: json["node_id"].as_u64()?,
        first: json["first"].as_u64()?,
        size: json["size"].as_u64()?,
        frontier: frontier.map(|hash| Some(unhex(hash.as_str()?)?.into())).collect::<Option<_>>()?,
    })
}

/// Renders an access record as JSON.
pub fn access(record: &AccessRecord) -> Value {
    let fields = record.fields().map(word);
    let mut json = json!({
        "caller": record.caller,
        "node_id": record.node_id,
        "position": record.position,
        "time_ms": record.time_ms,
        "time": time::utc(record.time_ms),
        "method": record.method,
        "context": record.context.as_ref().map(context),
        "persons": record.persons.iter().map(person).collect::<Vec<_>>(),
        "fields": fields.collect::<Vec<_>>(),
        "consistency": word(record.consistency()),
        "revision": record.revision,
        "staleness_bound_ms": record.staleness_bound_ms,
        "code": record.code,
        "reason": reason(record),
        "result": record.result,
    });
    if !record.certificate.is_empty() {
        json["certificate"] = record.certificate.as_str().into();
    }
    if record.via_node_id != 0 {
        json["via_node_id"] = record.via_node_id.into();
    }
    if record.administrative {
        json["administrative"] = true.into();
    }
    if record.undone {
        json["undone"] = true.into();
    }
    json
}

fn context(context: &RequestContext) -> Value {
    let basis = LegalBasis::try_from(context.legal_basis).unwrap_or_default();
    let mut json = json!({
        "request_id": context.request_id,
        "agency_id": context.agency_id,
        "officer_id": context.officer_id,
        "procedure_code": context.procedure_code,
        "integration_code": context.integration_code,
        "case_id": context.case_id,
        "purpose": context.purpose,
        "legal_basis": word(basis),
        "consent_id": context.consent_id,
    });
    if context.officer_proven {
        json["officer_proven"] = true.into();
        json["officer_name"] = context.officer_name.as_str().into();
    }
    if !context.officer_issuer.is_empty() {
        json["officer_issuer"] = context.officer_issuer.as_str().into();
    }
    if !context.officer_role.is_empty() {
        json["officer_role"] = context.officer_role.as_str().into();
    }
    if let Some(proposal) = &context.proposal {
        json["proposal"] = json!(proposal);
    }
    json
}

fn person(person: &AccessedPerson) -> Value {
    let mut json =
        json!({ "uid": person.uid, "merged_from": person.merged_from, "verdicts": verdicts(person) });
    if let Some(write) = &person.write {
        json["write"] = json!({
            "kind": word(write.kind()),
            "fields": write.fields().map(word).collect::<Vec<_>>(),
            "revision": write.revision,
            "indirect": write.indirect,
        });
        if write.protection() != ProtectionKind::Unspecified {
            json["write"]["protection"] = json!(word(write.protection()));
        }
    }
    if person.through_protection {
        json["through_protection"] = true.into();
    }
    json
}

fn verdicts(person: &AccessedPerson) -> Vec<Value> {
    let strengths = person.strengths().map(Some).chain(std::iter::repeat(None));
    let all = person.attributes().zip(person.verdicts()).zip(strengths);
    all.map(|((attribute, verdict), strength)| {
        json!({
            "attribute": word(attribute),
            "verdict": word(verdict),
            "strength": word(strength.unwrap_or(MatchStrength::Unspecified)),
        })
    })
    .collect()
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{AppliedWrite, PersonField, WriteKind};

    use super::*;

    #[test]
    fn later_fields_are_rendered_only_if_they_are_set() {
        let mut record = AccessRecord {
            context: Some(RequestContext::default()),
            persons: vec![AccessedPerson::default()],
            ..AccessRecord::default()
        };
        let keys = |json: &Value| json.as_object().unwrap().len();
        let released = access(&record);
        assert_eq!([&released, &released["context"], &released["persons"][0]].map(keys), [15, 9, 3]);

        let fields = vec![PersonField::PhysicalStatus.into()];
        record.persons[0].write = Some(AppliedWrite {
            kind: WriteKind::Death.into(),
            fields,
            revision: 7,
            ..AppliedWrite::default()
        });
        record.context = Some(RequestContext { officer_proven: true, ..RequestContext::default() });
        record.certificate = "0a".into();
        let json = access(&record);
        let write =
            json!({ "kind": "death", "fields": ["physical_status"], "revision": 7, "indirect": false });
        assert_eq!(json["persons"][0]["write"], write);
        assert_eq!((&json["context"]["officer_proven"], &json["certificate"]), (&json!(true), &json!("0a")));

        let (kind, protection) = (WriteKind::LiftProtection.into(), ProtectionKind::Past.into());
        record.persons[0].write = Some(AppliedWrite { kind, protection, ..AppliedWrite::default() });
        let json = access(&record);
        let write = &json["persons"][0]["write"];
        assert_eq!((&write["kind"], &write["protection"]), (&json!("lift_protection"), &json!("past")));
    }
}
