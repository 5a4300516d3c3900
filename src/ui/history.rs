//! Describes the history of a record in human-readable form. Each change has a time, an author, the event that explains it, and
//! the values that changed.
//!
//! The two examples below omit the time and the author. The first shows a move from an old address to a new one. "As before July
//! 2025" marks an address that uses the administrative units from before that month's reform, and `source` is the document on
//! which the change was based. The second example shows a death.
//!
//! ```text
//! move: permanent residence: Số 1, Bắc Giang (as before July 2025) → Số 12, Phường Hoàn Kiếm, Hà Nội. source: CT08 12/2026
//! death: died on 2026-12-20
//! ```
//!
//! The event is inferred from the difference between two versions, and followed by the facts that it changed. In a version without
//! facts, a divorce looks like the death of the spouse, so [`marriage_ends`] consults the spouse's record.

use std::collections::{BTreeSet, HashMap};

use dancu_client::Client;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::{
    AnnulledKind, Annulment, Consistency, Credential, EndCause, Fact, FactKind, MaritalStatus, Person,
    PersonField, PersonStatus, PersonVersion, PhysicalStatus, PhysicalStatusKind, Protection, ReadOptions,
    RelatedPerson, RelationKind, RequestContext,
};
use serde_json::{Map, Value, json};

use crate::json::word;
use crate::language::{Text, localize, tr};
use crate::output::table;
use crate::{json, m, officer, time, words};

pub fn versions_json(versions: &[PersonVersion]) -> Vec<Value> {
    let version = |v: &PersonVersion| {
        let by = v.written_by.clone().unwrap_or_default();
        json!({
            "person": v.person.clone().unwrap_or_default(),
            "written_at": time::utc(v.written_at_ms),
            "agency_id": by.agency_id,
            "officer_id": by.officer_id,
            "officer_proven": by.officer_proven,
            "officer_name": by.officer_name,
            "officer_role": by.officer_role,
            "proposal": by.proposal.as_deref().map(json::whole),
            "case_id": by.case_id,
            "request_id": by.request_id,
            "purpose": by.purpose,
            "confirmed": confirmed(v),
            "created": v.created,
            "facts": v.facts,
            "annuls": v.annuls.as_ref().map(|annuls| {
                let grounds = annuls.grounds.clone().unwrap_or_default();
                json!({
                    "kind": word(annuls.kind()),
                    "revision": annuls.revision,
                    "reason": grounds.reason,
                    "legal_basis": grounds.legal_basis,
                })
            }),
        })
    };
    versions.iter().map(version).collect()
}

/// A human-readable description of one version of a record.
pub struct Line {
    pub revision: u64,
    /// When it was written, in milliseconds since the Unix epoch.
    pub written_at_ms: u64,
    /// The agency that wrote it.
    pub agency: String,
    /// The officer on whose behalf the agency wrote it, marked as proven or stated.
    pub officer: String,
    /// What changed, and by which event.
    pub change: String,
}

/// The events that ended marriages, by the revision of the version that records each.
#[derive(Default)]
pub struct MarriageEnds(HashMap<u64, Text>);

/// Finds out whether each marriage that ends in `versions` (newest first) ended by divorce or by the spouse's death. For one without
/// a fact, it reads whether the spouse was alive at that revision, and the audit trail records that access. If the read fails, for example
/// because the agency may not see the spouse, the history reports only that the marriage ended.
pub async fn marriage_ends(client: &Client, versions: &[PersonVersion]) -> MarriageEnds {
    let mut ends = HashMap::new();
    for (later, earlier) in versions.iter().zip(versions.iter().skip(1)) {
        let Some((spouse, revision)) = former_spouse(earlier, later) else { continue };
        let marriage =
            later.facts.iter().rfind(|it| it.kind() == FactKind::Marriage && it.other_uid == spouse);
        if let Some(marriage) = marriage {
            match marriage.ended_by() {
                EndCause::Divorce => ends.insert(revision, m::HISTORY_EVENT_DIVORCE),
                EndCause::SpouseDeath => ends.insert(revision, m::HISTORY_EVENT_WIDOWED),
                _ => None,
            };
            continue;
        }
        let options =
            ReadOptions { consistency: Consistency::AsOf.into(), revision, ..ReadOptions::default() };
        let read =
            client.read_attributes(Key::PersonUid(spouse).into(), &[PersonField::PhysicalStatus], options);
        if let Some(spouse) = read.await.ok().and_then(|response| response.person) {
            let event = if spouse.is_dead() { m::HISTORY_EVENT_WIDOWED } else { m::HISTORY_EVENT_DIVORCE };
            ends.insert(revision, event);
        }
    }
    MarriageEnds(ends)
}

/// Returns the spouse's uid and the revision, if the later version leaves a living person divorced or widowed.
fn former_spouse(earlier: &PersonVersion, later: &PersonVersion) -> Option<(u64, u64)> {
    let spouse = |person: &Person| {
        person.relations.iter().find(|it| it.kind() == RelationKind::Spouse).map(|it| it.person_uid)
    };
    let (before, after) = (earlier.person.as_ref()?, later.person.as_ref()?);
    let has_ended = spouse(after).is_none() && after.marital_status() == MaritalStatus::DivorcedOrWidowed;
    let has_other_cause =
        later.annuls.is_some() || after.is_dead() || after.person_status() == PersonStatus::Merged;
    // A spouse who is only stated by name has no uid.
    let uid = spouse(before).filter(|uid| *uid != 0 && has_ended && !has_other_cause)?;
    Some((uid, after.record_revision))
}

/// Describes the versions, newest first. `before` is the predecessor of the oldest one, and `names` maps relatives' uids to
/// names.
pub fn lines(
    versions: &[PersonVersion],
    before: Option<&PersonVersion>,
    names: &HashMap<u64, String>,
    ends: &MarriageEnds,
) -> Vec<Line> {
    let earlier = versions.iter().skip(1).map(Some).chain([before]);
    versions.iter().zip(earlier).map(|(version, earlier)| line(version, earlier, names, ends)).collect()
}

/// Returns the uids of the relatives that the versions refer to.
pub fn relatives(versions: &[PersonVersion]) -> BTreeSet<u64> {
    let people = versions.iter().filter_map(|version| version.person.as_ref());
    let of_facts = versions.iter().flat_map(|version| &version.facts).map(|fact| fact.other_uid);
    people.flat_map(|person| &person.relations).map(|relative| relative.person_uid).chain(of_facts).collect()
}

fn line(
    version: &PersonVersion,
    earlier: Option<&PersonVersion>,
    names: &HashMap<u64, String>,
    ends: &MarriageEnds,
) -> Line {
    let by = version.written_by.clone().unwrap_or_default();
    let annulled = version.annuls.as_ref().map(annulment);
    let confirmed = match confirmed(version) {
        doubts if doubts.is_empty() => String::new(),
        doubts => {
            let doubts = doubts.into_iter().map(words::name).collect::<Vec<_>>();
            localize(m::HistoryConfirmed { warnings: doubts.join(", ") })
        }
    };
    let oldest = if version.created { m::HISTORY_CREATED } else { m::HISTORY_OLDEST };
    let change =
        earlier.map_or_else(|| tr(oldest).to_owned(), |earlier| change(earlier, version, names, ends));
    let revision = version.person.as_ref().map_or(0, |person| person.record_revision);
    let taken = earlier.map_or_else(Vec::new, |earlier| taken_over(earlier, version));
    let facts = crate::facts::changed_at(&version.facts, revision, &taken, names);
    let restored = version.person.iter().flat_map(restored_protections);
    let restored = restored.map(|it| localize(m::HistoryProtectionRestored { decision: &it.decision }));
    let change = annulled
        .into_iter()
        .chain([change, facts, confirmed])
        .chain(restored)
        .filter(|text| !text.is_empty());
    Line {
        revision,
        written_at_ms: version.written_at_ms,
        officer: officer::label(&by),
        agency: by.agency_id,
        change: change.collect::<Vec<_>>().join(". "),
    }
}

pub fn versions_text(
    versions: &[PersonVersion],
    before: Option<&PersonVersion>,
    ends: &MarriageEnds,
) -> String {
    let row = |line: Line| {
        vec![
            line.revision.to_string(),
            time::local(line.written_at_ms),
            line.agency,
            line.officer,
            line.change,
        ]
    };
    let header = [
        m::HISTORY_COLUMN_REVISION,
        time::TIME,
        m::HISTORY_COLUMN_AGENCY,
        m::HISTORY_COLUMN_OFFICER,
        m::HISTORY_COLUMN_CHANGE,
    ];
    table(&header.map(tr), lines(versions, before, &HashMap::new(), ends).into_iter().map(row).collect())
}

/// Returns the plausibility warnings that were confirmed when a version was written.
fn confirmed(version: &PersonVersion) -> Vec<&str> {
    let by = version.written_by.iter();
    by.flat_map(RequestContext::confirmed).map(word).collect()
}

/// Returns the protections that a restore added to this version of a record.
fn restored_protections(person: &Person) -> impl Iterator<Item = &Protection> {
    let revision = person.record_revision;
    person.protections.iter().filter(move |it| revision != 0 && it.restored_into_revision == revision)
}

/// Returns the facts that a merge has brought from a duplicate. They are new in the later version, but an earlier write recorded them.
fn taken_over<'a>(earlier: &PersonVersion, later: &'a PersonVersion) -> Vec<&'a Fact> {
    let recorded = |fact: &Fact| fact.recorded.as_ref().map_or(0, |source| source.revision);
    let revision = later.person.as_ref().map_or(0, |person| person.record_revision);
    let is_new =
        |fact: &Fact| !earlier.facts.iter().any(|it| it.kind == fact.kind && recorded(it) == recorded(fact));
    let is_taken =
        |fact: &&Fact| later.annuls.is_none() && (1..revision).contains(&recorded(fact)) && is_new(fact);
    later.facts.iter().filter(is_taken).collect()
}

/// Describes what the author of the later of two consecutive versions changed.
fn change(
    earlier: &PersonVersion,
    later: &PersonVersion,
    names: &HashMap<u64, String>,
    ends: &MarriageEnds,
) -> String {
    let is_merge = !taken_over(earlier, later).is_empty();
    let [mut earlier, mut later] = [earlier, later].map(|version| version.person.clone().unwrap_or_default());
    let restored: Vec<i32> = restored_protections(&later).map(|it| it.kind).collect();
    for person in [&mut earlier, &mut later] {
        person.protections.retain(|it| !restored.contains(&it.kind));
    }
    let events = if is_merge { vec![m::HISTORY_EVENT_DUPLICATE] } else { events(&earlier, &later, ends) };
    describe_changes(&earlier, &later, names, events)
}

/// Describes the event that a version annuls, and the grounds for the annulment.
fn annulment(annuls: &Annulment) -> String {
    let what = tr(match annuls.kind() {
        AnnulledKind::Death => m::HISTORY_ANNULLED_DEATH,
        AnnulledKind::Marriage => m::HISTORY_ANNULLED_MARRIAGE,
        AnnulledKind::Merge => m::HISTORY_ANNULLED_MERGE,
        AnnulledKind::Cancellation => m::HISTORY_ANNULLED_CANCELLATION,
        AnnulledKind::Fact => m::HISTORY_ANNULLED_FACT,
        AnnulledKind::Unspecified => m::HISTORY_ANNULLED_UNSPECIFIED,
    });
    let grounds = annuls.grounds.clone().unwrap_or_default();
    let (reason, basis) = (&grounds.reason, &grounds.legal_basis);
    match annuls.revision {
        0 => localize(m::HistoryAnnulment { what, reason, basis }),
        revision => localize(m::HistoryAnnulmentOfRevision { what, revision, reason, basis }),
    }
}

/// Describes the change between two states of a person, or returns an empty string if nothing differs. `names` maps relatives'
/// uids to names.
fn describe_changes(
    before: &Person,
    after: &Person,
    names: &HashMap<u64, String>,
    events: Vec<Text>,
) -> String {
    let events: Vec<&str> = events.into_iter().map(tr).collect();
    let (earlier, later) = (fields(before), fields(after));
    let changed: BTreeSet<&String> = earlier.keys().chain(later.keys()).collect();
    let changed = changed.into_iter().filter(|field| earlier.get(*field) != later.get(*field));
    let values = changed.map(|field| match field.as_str() {
        "physical_status" => status(after),
        "credentials" => credentials(before, after),
        _ => difference(field, earlier.get(field), later.get(field), names),
    });
    let values = values.collect::<Vec<_>>().join("; ");
    let told = [events.join(", "), values].into_iter().filter(|text| !text.is_empty()).collect::<Vec<_>>();
    let told = told.join(": ");
    let source = after.provenance.last().filter(|source| !before.provenance.contains(source));
    let source = source.map(|source| {
        let agency = words::line("agency", &source.agency.as_str().into());
        [source.document.clone(), agency]
    });
    let source = source.into_iter().flatten().filter(|part| !part.is_empty()).collect::<Vec<_>>().join(", ");
    if source.is_empty() { told } else { format!("{told}. {}", localize(m::HistorySource { source })) }
}

/// Infers the events that explain the difference.
fn events(before: &Person, after: &Person, ends: &MarriageEnds) -> Vec<Text> {
    let status =
        |person: &Person| person.physical_status.as_ref().map(PhysicalStatus::kind).unwrap_or_default();
    let became = |kind: PhysicalStatusKind| status(before) != kind && status(after) == kind;
    let of = |person: &Person, kinds: &[RelationKind]| -> Vec<RelatedPerson> {
        person.relations.iter().filter(|relation| kinds.contains(&relation.kind())).cloned().collect()
    };
    let gained = |kinds: &[RelationKind]| of(after, kinds).iter().any(|it| !of(before, kinds).contains(it));
    let lost = |kinds: &[RelationKind]| of(before, kinds).iter().any(|it| !of(after, kinds).contains(it));
    let spouse = &[RelationKind::Spouse];
    let marriage_end = ends.0.get(&after.record_revision).copied();
    let all = [
        (became(PhysicalStatusKind::Deceased), m::HISTORY_EVENT_DEATH),
        (became(PhysicalStatusKind::Missing), m::HISTORY_EVENT_MISSING),
        (gained(spouse), m::HISTORY_EVENT_MARRIAGE),
        (lost(spouse) && !gained(spouse), marriage_end.unwrap_or(m::HISTORY_EVENT_MARRIAGE_ENDED)),
        (gained(&[RelationKind::Child]), m::HISTORY_EVENT_CHILD),
        (gained(&[RelationKind::Father, RelationKind::Mother]), m::HISTORY_EVENT_PARENTS),
        (
            before.permanent_residence != after.permanent_residence
                || before.temporary_residences != after.temporary_residences
                || before.current_residence != after.current_residence,
            m::HISTORY_EVENT_MOVE,
        ),
        (
            before.birth_name != after.birth_name
                || before.gender != after.gender
                || before.birth_date != after.birth_date,
            m::HISTORY_EVENT_CORRECTION,
        ),
        (before.personal_id != after.personal_id, m::HISTORY_EVENT_PERSONAL_ID),
        (before.credentials != after.credentials, m::HISTORY_EVENT_CREDENTIALS),
        (before.eid_account != after.eid_account, m::HISTORY_EVENT_EID),
        (
            after.person_status() == PersonStatus::Merged && before.person_status() != PersonStatus::Merged,
            m::HISTORY_EVENT_MERGE,
        ),
    ];
    all.into_iter().filter_map(|(happened, name)| happened.then_some(name)).collect()
}

/// Returns the fields that are compared between versions.
fn fields(person: &Person) -> Map<String, Value> {
    let mut fields = json::fields(person);
    // The revision differs in every version, and the provenance is reported separately.
    fields.remove("record_revision");
    fields.remove("provenance");
    fields
}

/// Describes whether a person is alive, dead or missing, and since when.
fn status(person: &Person) -> String {
    let status = person.physical_status.unwrap_or_default();
    let since = status.since.map(words::date);
    match (status.kind(), since) {
        (PhysicalStatusKind::Deceased, Some(date)) => localize(m::HistoryDiedOn { date }),
        (PhysicalStatusKind::Missing, Some(date)) => localize(m::HistoryMissingSince { date }),
        (kind @ (PhysicalStatusKind::Deceased | PhysicalStatusKind::Missing), None) => words::in_words(kind),
        _ => words::in_words(PhysicalStatusKind::Alive),
    }
}

/// Describes the credentials that were added and removed. A changed credential is both.
fn credentials(before: &Person, after: &Person) -> String {
    let name = words::name("credentials");
    let only_in = |holder: &Person, other: &Person| -> Vec<String> {
        let text = |credential: &Credential| {
            let (title, details) = words::credential(holder, holder.standing(), credential);
            format!("{title}, {details}")
        };
        holder.credentials.iter().filter(|it| !other.credentials.contains(it)).map(text).collect()
    };
    let added =
        only_in(after, before).into_iter().map(|value| localize(m::HistoryItemAdded { name: &name, value }));
    let removed = only_in(before, after)
        .into_iter()
        .map(|value| localize(m::HistoryItemRemoved { name: &name, value }));
    added.chain(removed).collect::<Vec<_>>().join("; ")
}

/// Describes the change of one field: the added and removed items of a list, the changed parts of a name, or otherwise the old
/// and the new value.
fn difference(
    field: &str,
    before: Option<&Value>,
    after: Option<&Value>,
    names: &HashMap<u64, String>,
) -> String {
    match (before, after) {
        (Some(Value::Array(_)), _) | (_, Some(Value::Array(_))) => {
            let items = |value: Option<&Value>| value.and_then(Value::as_array).cloned().unwrap_or_default();
            let (before, after) = (items(before), items(after));
            let added = after.iter().filter(|it| !before.contains(it)).map(|it| item(field, it, names));
            let added = added.map(|(name, value)| localize(m::HistoryItemAdded { name, value }));
            let removed = before.iter().filter(|it| !after.contains(it)).map(|it| item(field, it, names));
            let removed = removed.map(|(name, value)| localize(m::HistoryItemRemoved { name, value }));
            added.chain(removed).collect::<Vec<_>>().join("; ")
        }
        (Some(Value::Object(earlier)), Some(Value::Object(later))) if field == "birth_name" => {
            let parts = ["family", "middle", "given"].into_iter();
            let changed = parts.filter(|part| earlier.get(*part) != later.get(*part));
            let told = changed.map(|part| difference(part, earlier.get(part), later.get(part), names));
            told.collect::<Vec<_>>().join("; ")
        }
        _ => {
            let value = |value: Option<&Value>| {
                value.map_or_else(|| tr(m::VALUE_NONE).to_owned(), |value| words::line(field, value))
            };
            format!("{}: {} → {}", words::name(field), value(before), value(after))
        }
    }
}

/// Returns the name and the value of a list item. A relative is shown by name.
fn item(field: &str, value: &Value, names: &HashMap<u64, String>) -> (String, String) {
    let kind = value.get("kind").filter(|_| field == "relations").map(|kind| words::line("kind", kind));
    let uid = value.get("person_uid").and_then(Value::as_u64);
    let who = uid.map(|uid| names.get(&uid).cloned().unwrap_or_else(|| localize(m::HistoryRecord { uid })));
    let stated = || value.get("name").map(|name| words::line("name", name));
    match (kind, who.or_else(stated)) {
        (Some(kind), Some(who)) => (kind, who),
        _ => (words::name(field), words::line(field, value)),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use dancu_proto::registry::{
        Address, Doubt, Gender, Grounds, MaritalStatus, PartialDate, Person, PersonName, Provenance,
        UnitEdition,
    };

    use crate::language::{Language, within};

    fn versions_text(versions: &[PersonVersion], before: Option<&PersonVersion>) -> String {
        super::versions_text(versions, before, &MarriageEnds::default())
    }

    fn version(person: &Value) -> PersonVersion {
        PersonVersion { person: Some(json::read_value(person).unwrap()), ..PersonVersion::default() }
    }

    #[test]
    fn spouse_is_consulted_only_after_a_divorce_or_a_widowhood() {
        let married = version(&json!({ "relations": [{ "kind": "spouse", "person_uid": 8 }] }));
        let ended = version(&json!({ "record_revision": 5, "marital_status": "divorced_or_widowed" }));
        assert_eq!(former_spouse(&married, &ended), Some((8, 5)));
        let ends = MarriageEnds(HashMap::from([(5, m::HISTORY_EVENT_WIDOWED)]));
        let shown = super::versions_text(std::slice::from_ref(&ended), Some(&married), &ends);
        assert!(shown.contains("death of the spouse: "), "{shown}");

        let dead =
            json!({ "marital_status": "divorced_or_widowed", "physical_status": { "kind": "deceased" } });
        let annulled = PersonVersion { annuls: Some(Annulment::default()), ..ended.clone() };
        for later in [version(&dead), annulled, married.clone()] {
            assert_eq!(former_spouse(&married, &later), None);
        }
        let unregistered = version(&json!({ "relations": [{ "kind": "spouse", "name": "Lê An" }] }));
        assert_eq!(former_spouse(&unregistered, &ended), None);
    }

    #[test]
    fn facts_from_a_duplicate_are_attributed_to_the_merge() {
        let before = version(&json!({ "record_revision": 5 }));
        let change = |person: Value, recorded: u64| {
            let fact = json!({ "kind": "marriage", "number": 1, "since": "2001", "recorded": { "revision": recorded } });
            let after = PersonVersion { facts: vec![json::read_value(&fact).unwrap()], ..version(&person) };
            assert!(taken_over(&after, &after).is_empty());
            line(&after, Some(&before), &HashMap::new(), &MarriageEnds::default()).change
        };
        assert_eq!(change(json!({ "record_revision": 9 }), 3), "merge of a duplicate. marriage 1: 2001");
        let moved = json!({ "record_revision": 9, "permanent_residence": home("00070", UnitEdition::V34) });
        for (recorded, event) in
            [(3, "merge of a duplicate: "), (7, "merge of a duplicate: "), (9, "move: "), (0, "move: ")]
        {
            let shown = change(moved.clone(), recorded);
            assert!(shown.starts_with(event), "{recorded}: {shown}");
        }
    }

    #[test]
    fn expired_credential_does_not_read_valid() {
        let card =
            json!({ "type": "passport", "number": "C1", "status": "valid", "expires_on": "2020-01-09" });
        let holder = json::read_value(&json!({ "credentials": [card] })).unwrap();
        let expected = "documents: new credentials: passport, C1, expired, expires on 2020-01-09";
        assert_eq!(describe_changes(&Person::default(), &holder), expected);
    }

    #[test]
    fn history_shows_annulments_with_their_grounds() {
        let grounds = Grounds { reason: "another Lan".into(), legal_basis: "12/2026".into() };
        let annuls = Annulment { kind: AnnulledKind::Death.into(), revision: 15, grounds: Some(grounds) };
        let version = PersonVersion { annuls: Some(annuls), ..PersonVersion::default() };
        let shown = versions_text(&[version.clone(), PersonVersion::default()], None);
        assert_eq!(shown.matches("the death of revision 15: another Lan (12/2026)").count(), 1, "{shown}");
        let expected =
            json!({ "kind": "death", "revision": 15, "reason": "another Lan", "legal_basis": "12/2026" });
        assert_eq!(versions_json(&[version])[0]["annuls"], expected);
    }

    #[test]
    fn reinstated_protection_is_not_attributed_to_the_author_of_a_version() {
        let protections =
            json!([{ "kind": "whereabouts", "decision": "12/QĐ", "restored_into_revision": 3 }]);
        let first = version(&json!({ "record_revision": 2 }));
        let [restored, next] = [(3, "male"), (9, "female")].map(|(revision, gender)| {
            version(&json!({ "record_revision": revision, "gender": gender, "protections": protections }))
        });
        let all = lines(&[next, restored, first], None, &HashMap::new(), &MarriageEnds::default());
        assert_eq!(all[0].change, "correction: gender: male → female");
        let (own, note) = all[1].change.split_once(". a later restore").unwrap();
        assert!(!own.contains("protection") && note.ends_with("12/QĐ"), "{own}{note}");
    }

    #[test]
    fn history_shows_changes() {
        let version = |record_revision, gender: Gender| {
            let person = Person { record_revision, gender: gender.into(), uid: 7, ..Person::default() };
            PersonVersion { person: Some(person), ..PersonVersion::default() }
        };
        let (new, old) = (version(3, Gender::Female), version(2, Gender::Male));
        let shown = versions_text(&[new.clone(), old.clone()], None);
        assert_eq!(shown.matches("gender: male → female").count(), 1, "{shown}");
        assert_eq!(shown.matches("the oldest version that is kept").count(), 1, "{shown}");
        assert!(versions_text(&[PersonVersion { created: true, ..old.clone() }], None).ends_with(" created"));
        assert!(versions_text(std::slice::from_ref(&new), Some(&old)).ends_with("gender: male → female"));
        let confirmed = vec![Doubt::Gender.into(), Doubt::ParentAge.into()];
        let written_by = Some(RequestContext { confirmed, ..RequestContext::default() });
        let asked = PersonVersion { written_by, ..new };
        let shown = versions_text(std::slice::from_ref(&asked), Some(&old));
        assert!(shown.ends_with("female. confirmed: gender, parent age"), "{shown}");
        assert_eq!(versions_json(&[asked])[0]["confirmed"], json!(["gender", "parent_age"]));
    }

    fn home(code: &str, edition: UnitEdition) -> Option<Address> {
        let detail = "Số 1".to_owned();
        Some(Address { unit_code: code.into(), unit_edition: edition.into(), detail, ..Address::default() })
    }

    fn describe_changes(before: &Person, after: &Person) -> String {
        let names = HashMap::from([(8, "Lê An".to_owned())]);
        super::describe_changes(before, after, &names, events(before, after, &MarriageEnds::default()))
    }

    #[test]
    fn change_names_its_event_and_places() {
        let before = Person { permanent_residence: home("24", UnitEdition::V63), ..Person::default() };
        let source =
            Provenance { document: "CT08 12/2026".into(), agency: "G01".into(), ..Provenance::default() };
        let moved = Person {
            permanent_residence: home("00070", UnitEdition::V34),
            provenance: vec![source],
            ..before.clone()
        };
        assert_eq!(
            describe_changes(&before, &moved),
            "move: permanent residence: Số 1, Bắc Giang (as before July 2025) → Số 1, Phường Hoàn Kiếm, Hà Nội. \
             source: CT08 12/2026, Bộ Công an"
        );
        assert_eq!(describe_changes(&moved, &moved), "");
    }

    #[test]
    fn only_new_items_of_lists_are_shown() {
        let relative = |kind: RelationKind, person_uid| RelatedPerson {
            kind: kind.into(),
            person_uid,
            ..RelatedPerson::default()
        };
        let mother = relative(RelationKind::Mother, 3);
        let before = Person { relations: vec![mother.clone()], ..Person::default() };
        let married = Person {
            relations: vec![mother, relative(RelationKind::Spouse, 8)],
            marital_status: MaritalStatus::Married.into(),
            ..Person::default()
        };
        assert_eq!(
            describe_changes(&before, &married),
            "marriage: marital status: none → married; new spouse: Lê An"
        );
        let kind = PhysicalStatusKind::Deceased.into();
        let widowed = Person { relations: before.relations.clone(), ..married.clone() };
        let dead = Person { physical_status: Some(PhysicalStatus { kind, since: None }), ..widowed };
        assert_eq!(
            describe_changes(&married, &dead),
            "death, end of a marriage: deceased; no longer spouse: Lê An"
        );
    }

    #[test]
    fn changes_are_described_without_field_paths() {
        let name = |given: &str| Some(PersonName { given: given.into(), ..PersonName::default() });
        let before = Person { birth_name: name("Thúy"), ..Person::default() };
        let corrected = Person { birth_name: name("Thùy"), ..Person::default() };
        let (kind, since) =
            (PhysicalStatusKind::Deceased.into(), Some(PartialDate { year: 2026, month: 12, day: 20 }));
        let dead = Person { physical_status: Some(PhysicalStatus { kind, since }), ..before.clone() };
        let child =
            RelatedPerson { kind: RelationKind::Child.into(), person_uid: 8, ..RelatedPerson::default() };
        let parent = Person { relations: vec![child], ..before.clone() };
        let phone = Person { phone_numbers: vec!["0901234567".into()], ..before.clone() };
        for (after, text) in [
            (corrected, "cải chính: tên: Thúy → Thùy"),
            (dead, "khai tử: chết ngày 20/12/2026"),
            (parent, "sinh con hoặc nhận con nuôi: thêm con: Lê An"),
            (phone, "thêm số điện thoại: 0901234567"),
        ] {
            assert_eq!(within(Language::Vi, || describe_changes(&before, &after)), text);
        }
    }
}
