//! The page that shows a person's record, with related fields grouped together. It has buttons for the life events that can be
//! recorded for this person.
//!
//! It links to two more pages, which are also in this file. The history page describes the changes to the record in the same
//! words as `dancu person history`. The household page has a button that records a change of address for all members.

use axum::response::Response;
use dancu_client::{Client, ClientError};
use dancu_domain::matching::full_name;
use dancu_proto::registry::{
    Consistency, ErrorReason, Person, PersonKey, ReadHouseholdResponse, ReadOptions,
    ReadPersonHistoryResponse, ReadPersonResponse,
};
use dancu_ui::answer::resolution_text;
use dancu_ui::json::{self, Fields as _};
use dancu_ui::language::{Text, localize, tr};
use dancu_ui::{history, time, words};
use maud::{Markup, html};
use serde_json::{Map, Value};

use super::context::{Context, PersonRequest, stale_read_warning};
use super::people::Names;
use super::{ASKED, HISTORY, HOUSEHOLD, PAPER, PERSON, event_buttons, people};
use crate::m;
use crate::pages::entries::hidden;
use crate::pages::{captioned, headings, table};

/// The groups of a record and their fields. The first group takes every field that no other group lists.
pub const GROUPS: [(Text, &[&str]); 4] = [
    (m::RECORD_IDENTITY, &[]),
    (
        m::RECORD_RESIDENCE,
        &[
            "permanent_residence",
            "temporary_residences",
            "current_residence",
            "absence",
            "residence_file_no",
            "household_role",
            "phone_numbers",
            "email_addresses",
        ],
    ),
    (m::RECORD_FAMILY, &["marital_status", "relations"]),
    (m::RECORD_CREDENTIALS, &["credentials", "eid_account", "extensions", "provenance"]),
];

/// Internal fields that mean nothing to a clerk.
const TECHNICAL: [&str; 2] = ["uid", "record_revision"];

/// Shows the record of the person in the form.
pub async fn show(visit: PersonRequest) -> Response {
    page(&visit, read(&visit).await.as_ref())
}

/// Renders a record, or the error that prevented reading it.
pub fn page(visit: &PersonRequest, read: Result<&(ReadPersonResponse, Names), &ClientError>) -> Response {
    visit.page((PERSON, m::RECORD_TITLE), read, |(answer, names)| body(&visit.context, answer, names))
}

/// Reads a record and the names of the relatives in it.
///
/// # Errors
/// If the record cannot be read.
pub async fn read(visit: &PersonRequest) -> Result<(ReadPersonResponse, Names), ClientError> {
    let answer = visit.read(whole_or_permitted).await?;
    let relatives = answer.person.iter().flat_map(|person| &person.relations);
    let relatives = relatives.map(|relative| relative.person_uid).collect();
    // The node that responded has this revision, so the names can be read without a quorum.
    let revision = answer.meta.as_ref().map_or(0, |meta| meta.revision);
    let options =
        ReadOptions { consistency: Consistency::AtLeast.into(), revision, ..ReadOptions::default() };
    let names = people::by_uid(&visit.client(), &visit.reader, relatives, options).await;
    Ok((answer, names))
}

/// Reads the whole record or, if that is not permitted, the fields that the call's procedure may read.
async fn whole_or_permitted(
    client: Client,
    key: PersonKey,
    options: ReadOptions,
) -> Result<ReadPersonResponse, ClientError> {
    let procedure = client.options().procedure_code.clone();
    match client.read(key.clone(), options).await {
        Err(error) if error.reason() == ErrorReason::AttributeNotPermitted && !procedure.is_empty() => {
            let part = client.read_attribute_set(key, procedure, options).await?;
            Ok(ReadPersonResponse { meta: part.meta, person: part.person, resolution: part.resolution })
        }
        answer => answer,
    }
}

/// Renders the body of the record page.
pub fn body(context: &Context, answer: &ReadPersonResponse, names: &Names) -> Markup {
    let person = answer.person.clone().unwrap_or_default();
    let resolution = answer.resolution.clone().unwrap_or_default();
    let (key, how) = (format!("uid={}", person.uid), resolution_text(&resolution));
    html! {
        (stale_read_warning(answer.meta.as_ref()))
        @if !how.is_empty() { p.finding.warning.sentence { (how) } }
        form method="post" action=(PERSON) {
            (context.hidden())
            (hidden(".about", &people::display_name(&person)))
            (hidden(".seen", &answer.meta.as_ref().map_or(0, |meta| meta.revision).to_string()))
            // Prefill the contact form with the current contacts.
            (hidden("phone", &person.phone_numbers.join(", ")))
            (hidden("email", &person.email_addresses.join(", ")))
            div.card {
                h2 { (people::display_name(&person)) }
                p.actions {
                    @if !person.residence_file_no.is_empty() {
                        button.second formaction=(HOUSEHOLD) name="key" value=(key) { (tr(m::HOUSEHOLD_TITLE)) }
                    }
                    button.second formaction=(HISTORY) name="key" value=(key) { (tr(m::RECORD_SHOW_HISTORY)) }
                    button.second formaction=(ASKED) name="key" value=(key) { (tr(m::RECORD_ACCESSES)) }
                    button.second formaction=(PAPER) formtarget="_blank" name="key" value=(key) { (tr(m::RECORD_PRINT)) }
                }
                h3 { (tr(m::EVENT_BUTTONS)) }
                (event_buttons::of(&person, &resolution))
            }
            (groups(&person, names, true))
        }
    }
}

/// Renders all groups of a record. Relatives link to their records if `has_links` is set; a printed page shows only their names.
pub fn groups(person: &Person, names: &Names, has_links: bool) -> Markup {
    let fields = json::fields(person);
    html! {
        div.cards.wide {
            @for (title, _) in GROUPS {
                section.card { h2 { (tr(title)) } (group(title, &fields, (names, has_links))) }
            }
        }
    }
}

fn group_of(field: &str) -> Text {
    GROUPS.iter().find(|(_, fields)| fields.contains(&field)).map_or(GROUPS[0].0, |(title, _)| *title)
}

/// The fields of a group that have a value.
fn group(title: Text, record: &Map<String, Value>, names: (&Names, bool)) -> Markup {
    let is_in_it = |field: &&str| !TECHNICAL.contains(field) && group_of(field) == title;
    let fields = Person::MESSAGE.fields.iter().map(|field| field.name).filter(is_in_it);
    let known: Vec<(&str, &Value)> = fields.filter_map(|field| Some((field, record.get(field)?))).collect();
    html! {
        @if known.is_empty() { p.quiet { (tr(m::RECORD_EMPTY_GROUP)) } }
        dl.facts {
            @for (field, value) in known {
                dt { (words::name(field)) }
                @match value {
                    Value::Array(items) => { dd { @for item in items { div { (one(field, item, names)) } } } },
                    value => { dd { (words::line(field, value)) } },
                }
            }
        }
    }
}

/// Renders one item of a list field. A relative who has a record links to it.
fn one(field: &str, item: &Value, (names, has_links): (&Names, bool)) -> Markup {
    let uid = item.get("person_uid").and_then(Value::as_u64);
    html! {
        @if let Some(uid) = uid {
            (item.get("kind").map(|kind| words::line("kind", kind)).unwrap_or_default()) ": "
            @if !has_links { (names.get(&uid).cloned().unwrap_or_else(|| localize(m::RecordByUid { uid }))) }
            @else { button.link name="key" value={ "uid=" (uid) } {
                @match names.get(&uid) { Some(name) => { (name) }, None => { (tr(m::RECORD_OPEN)) } }
            } }
        } @else if field == "credentials" {
            @let (paper, details) = words::paper(item);
            div.paper { span.sentence { (paper) } div.quiet.small { (details) } }
        } @else { (words::line(field, item)) }
    }
}

/// Versions per page. One more is read, to compute what the oldest one changed.
const VERSIONS: u32 = 100;

/// Shows the history of the person in the form.
pub async fn show_changes(visit: PersonRequest) -> Response {
    let read =
        |client: Client, key, options| async move { client.history(key, options, VERSIONS + 1, 0).await };
    let answer = visit.read(read).await;
    let relatives = answer.as_ref().map(|answer| history::relatives(&answer.versions)).unwrap_or_default();
    let names = people::by_uid(&visit.client(), &visit.reader, relatives, ReadOptions::default()).await;
    visit.page((HISTORY, m::HISTORY_TITLE), answer.as_ref(), |answer| {
        changes(&visit.context, visit.entries.get("key"), answer, &names)
    })
}

/// Renders the body of the history page.
pub fn changes(context: &Context, key: &str, answer: &ReadPersonHistoryResponse, names: &Names) -> Markup {
    let titles = [time::TIME, m::HISTORY_CHANGE, m::COLUMN_AGENCY, m::HISTORY_OFFICER];
    let (versions, before) = answer.versions.split_at(answer.versions.len().min(VERSIONS as usize));
    html! {
        (stale_read_warning(answer.meta.as_ref()))
        form.card method="post" action=(PERSON) {
            (context.hidden())
            p.actions { button.second name="key" value=(key) { (tr(m::RECORD_BACK)) } }
            (table(tr(m::HISTORY_TITLE), "worded stacked", headings("", &titles), html! {
                @for line in history::lines(versions, before.first(), names) { tr {
                    td.time data-name=(tr(titles[0])) { (time::local(line.written_at_ms)) }
                    td.sentence data-name=(tr(titles[1])) { (line.change) }
                    td data-name=(tr(titles[2])) { (line.agency) }
                    td data-name=(tr(titles[3])) { (line.officer) }
                } }
            }))
            @if answer.more || !before.is_empty() { p.quiet { (tr(m::HISTORY_TRUNCATED)) } }
        }
    }
}

/// Shows the household of the person in the form.
pub async fn show_household(visit: PersonRequest) -> Response {
    let read = |client: Client, key, options| async move { client.household(key, options).await };
    visit.page((HOUSEHOLD, m::HOUSEHOLD_TITLE), visit.read(read).await.as_ref(), |found| {
        household(&visit.context, visit.entries.get("key"), found)
    })
}

/// Renders the body of the household page.
pub fn household(context: &Context, key: &str, found: &ReadHouseholdResponse) -> Markup {
    let seen = found.meta.as_ref().map_or(0, |meta| meta.revision).to_string();
    html! {
        (stale_read_warning(found.meta.as_ref()))
        form.card method="post" action=(PERSON) {
            (context.hidden())
            p.actions { button.second name="key" value=(key) { (tr(m::RECORD_BACK)) } }
            @if found.members.is_empty() { p { (tr(m::HOUSEHOLD_NONE)) } } @else {
                @let name = localize(m::HouseholdCaption { number: &found.residence_file_no });
                (captioned(&name, "worded stacked", headings("", &[m::COLUMN_NAME, m::HOUSEHOLD_ROLE, m::HOUSEHOLD_PERSONAL_ID]), html! {
                    @for member in &found.members { tr {
                        th scope="row" {
                            button.link name="key" value={ "uid=" (member.person_uid) } {
                                (member.birth_name.as_ref().map(full_name).unwrap_or_default())
                            }
                        }
                        td data-name=(tr(m::HOUSEHOLD_ROLE)) { (words::in_words(member.role())) }
                        td data-name=(tr(m::HOUSEHOLD_PERSONAL_ID)) { (member.personal_id) }
                    } }
                }))
            }
        }
        @if !found.members.is_empty() {
            form.actions method="post" action="/register/event/move" {
                (context.hidden()) (hidden(".seen", &seen))
                @for member in &found.members { (hidden("id", &people::key(&member.personal_id, member.person_uid))) }
                button.second { (tr(m::HOUSEHOLD_MOVE_ALL)) }
            }
        }
    }
}
