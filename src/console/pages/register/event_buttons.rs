//! The buttons that open the forms for life events. Frequent events come first, followed by the events that correct records.

use dancu_forms::{Form, Input};
use dancu_proto::registry::{
    Gender, KeyResolution, MaritalStatus, Person, PersonStatus, PhysicalStatus, PhysicalStatusKind,
    RelationKind,
};
use dancu_ui::language::tr;
use maud::{Markup, html};

use super::people;
use crate::m;

/// Frequent events. The others are in a collapsed section below them.
const DAILY: [&str; 7] = ["birth", "death", "marriage", "divorce", "adoption", "move", "correct"];

/// The form fields for a man and for a woman, in forms that have one for each.
const OF_MEN: [&str; 2] = ["one", "father"];
const OF_WOMEN: [&str; 2] = ["other", "mother"];

/// The buttons for all events, for a user who does not start from a person's record.
pub fn all() -> Markup {
    let buttons = Form::all().into_iter().map(|form| (form.kind.clone(), button(&form, None)));
    grouped(buttons.collect())
}

/// The buttons for the events that can apply to this person. Each one fills the person into its form.
pub fn of(person: &Person, how: &KeyResolution) -> Markup {
    let forms = Form::all().into_iter().filter(|form| fits(&form.kind, person, how));
    let button = |form: Form| {
        let entry = entry(person, how, &form)?;
        Some((form.kind.clone(), button(&form, Some(entry))))
    };
    grouped(forms.filter_map(button).collect())
}

fn grouped(buttons: Vec<(String, Markup)>) -> Markup {
    let (daily, others): (Vec<_>, Vec<_>) =
        buttons.into_iter().partition(|(kind, _)| DAILY.contains(&kind.as_str()));
    html! {
        p.actions { @for (_, button) in daily { (button) } }
        @if !others.is_empty() {
            details {
                summary { (tr(m::EVENT_RARE_BUTTONS)) }
                p.actions { @for (_, button) in others { (button) } }
            }
        }
    }
}

fn button(form: &Form, entry: Option<(String, String)>) -> Markup {
    let (name, value) = entry.map_or((None, None), |(name, value)| (Some(name), Some(value)));
    html! {
        button.second formaction={ "/register/event/" (form.kind) } name=[name] value=[value] { (form.title) }
    }
}

/// Whether an event can apply to this person, judging by the record.
fn fits(kind: &str, person: &Person, how: &KeyResolution) -> bool {
    let status = person.physical_status.as_ref().map(PhysicalStatus::kind).unwrap_or_default();
    let is_alive = status != PhysicalStatusKind::Deceased;
    let has_spouse = person.relations.iter().any(|relative| relative.kind() == RelationKind::Spouse);
    let is_married = has_spouse || person.marital_status() == MaritalStatus::Married;
    let was_married = is_married || person.marital_status() == MaritalStatus::DivorcedOrWidowed;
    match kind {
        "death" | "move" | "contact" => is_alive,
        "marriage" => is_alive && !is_married,
        "divorce" => is_alive && is_married,
        "number" => person.personal_id.is_empty(),
        "annul-death" => !is_alive || status == PhysicalStatusKind::Missing,
        "annul-marriage" => was_married,
        "annul-merge" => how.merged_from != 0 || person.person_status() == PersonStatus::Merged,
        "revive-number" => !person.cancelled_personal_ids.is_empty(),
        _ => true,
    }
}

/// The name and value of the form field that is prefilled with this person.
fn entry(person: &Person, how: &KeyResolution, form: &Form) -> Option<(String, String)> {
    match form.kind.as_str() {
        "annul-merge" => {
            let merged = if how.merged_from == 0 { person.uid } else { how.merged_from };
            return Some(("duplicate".to_owned(), people::key("", merged)));
        }
        "revive-number" => return Some(("number".to_owned(), person.cancelled_personal_ids.last()?.clone())),
        _ => {}
    }
    let own: &[&str] = match person.gender() {
        // An adopted child usually has a record already.
        _ if form.field("child").is_some() => &["child"],
        Gender::Male => &OF_MEN,
        Gender::Female => &OF_WOMEN,
        Gender::Unknown | Gender::Unspecified => &[],
    };
    let own = own.iter().find_map(|name| form.field(name));
    let field = own.or_else(|| form.fields.iter().find(|field| field.input == Input::Person))?;
    Some((field.name.clone(), people::key(&person.personal_id, person.uid)))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn offered(person: &Person, how: &KeyResolution) -> Vec<String> {
        let page = of(person, how).into_string();
        let buttons = page.split("formaction=\"/register/event/").skip(1);
        buttons.map(|button| button.split('>').next().unwrap().replace('"', "")).collect()
    }

    #[test]
    fn only_events_that_can_happen_are_offered() {
        let kind = |kind: PhysicalStatusKind| Some(PhysicalStatus { kind: kind.into(), since: None });
        let wife = Person {
            uid: 7,
            gender: Gender::Female.into(),
            marital_status: MaritalStatus::Married.into(),
            ..Person::default()
        };
        let how = KeyResolution::default();
        let living = offered(&wife, &how);
        for expected in
            ["birth name=mother value=uid=7", "divorce name=other value=uid=7", "number name=id value=uid=7"]
        {
            assert!(living.iter().any(|button| button == expected), "{expected}: {living:?}");
        }
        let is_offered = |offered: &[String], kind: &str| {
            offered.iter().any(|button| button.split(' ').next() == Some(kind))
        };
        assert!(!is_offered(&living, "marriage") && !is_offered(&living, "annul-death"), "{living:?}");
        let dead = Person {
            physical_status: kind(PhysicalStatusKind::Deceased),
            personal_id: "001190000001".to_owned(),
            cancelled_personal_ids: vec!["001190000002".to_owned()],
            ..wife
        };
        let dead = offered(&dead, &KeyResolution { merged_from: 9, ..how });
        for expected in [
            "annul-death name=id value=001190000001",
            "annul-merge name=duplicate value=uid=9",
            "revive-number name=number value=001190000002",
        ] {
            assert!(dead.iter().any(|button| button == expected), "{expected}: {dead:?}");
        }
        assert!(
            ["death", "move", "divorce", "number"].iter().all(|kind| !is_offered(&dead, kind)),
            "{dead:?}"
        );
    }
}
