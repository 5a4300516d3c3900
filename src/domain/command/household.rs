//! Households after an event: the roles of those who did not take part, and who stays behind.

use std::collections::BTreeSet;

use dancu_proto::registry::{HouseholdRole, Person};

use super::drafts::Drafts;
use super::{Alias, Step, View};
use crate::command::Stop;
use crate::consistency::{Facts, kin};
use crate::level::CHANGES;

/// The members of a household before the write.
pub(super) fn members<V: View>(people: &Drafts<'_, V>, file: &str) -> Step<V, Vec<u64>> {
    if file.is_empty() {
        return Ok(Vec::new());
    }
    people.view.holders(&Alias::Household(file.to_owned()), usize::MAX).map_err(Stop::View)
}

/// Clears the role of a spouse who has parted from the head and still belongs to the household. Both are drafted.
pub(super) fn part<V: View>(people: &mut Drafts<'_, V>, one: u64, other: u64) {
    if people.stamp.counters.level < CHANGES {
        return;
    }
    for (uid, head) in [(one, other), (other, one)] {
        let (person, head) = (people.get(uid), people.get(head));
        let is_theirs = head.household_role() == HouseholdRole::Head
            && !head.residence_file_no.is_empty()
            && head.residence_file_no == person.residence_file_no;
        if is_theirs && person.household_role() == HouseholdRole::Spouse {
            people.edit(uid).set_household_role(HouseholdRole::Unspecified);
        }
    }
}

/// The head whom the roles of a household were relative to until now.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Former {
    /// Somebody else: the roles follow from the links to the new head, and are open where there is none.
    Another,
    /// The same person, whom a mistake at this revision took out: roles that changed since become open if they contradict what
    /// the records say.
    Same(u64),
}

/// Adapts the roles of a household to a drafted head. `stated` are people whose roles the request states.
pub(super) fn follow<V: View>(
    people: &mut Drafts<'_, V>,
    head: u64,
    former: Former,
    stated: &BTreeSet<u64>,
    field: &str,
) -> Step<V> {
    let (file, facts) = (people.get(head).residence_file_no.clone(), Facts::of(people.get(head)));
    for uid in members(people, &file)? {
        let Some(member) = people.record(uid)?.filter(|it| it.residence_file_no == file) else { continue };
        // A second head is for the checks to refuse.
        if uid == head || stated.contains(&uid) || member.household_role() == HouseholdRole::Head {
            continue;
        }
        let role = role_towards(&facts, &member, former);
        if role != member.household_role() {
            people.take(uid, field, field)?.set_household_role(role);
        }
    }
    Ok(())
}

fn role_towards(head: &Facts, member: &Person, former: Former) -> HouseholdRole {
    let (facts, held) = (Facts::of(member), member.household_role());
    match former {
        Former::Same(mistake) => {
            let is_wrong = facts.is_no_spouse_of(head) || facts.differs_from_kin_of(head);
            if is_wrong && member.record_revision > mistake { HouseholdRole::Unspecified } else { held }
        }
        Former::Another => kin(&facts, head).unwrap_or(match held {
            HouseholdRole::Unrelated => HouseholdRole::Unrelated,
            _ => HouseholdRole::Unspecified,
        }),
    }
}
