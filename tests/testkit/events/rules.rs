//! An independent second implementation of the registry's rules, for the reference model. Given a write, it returns the changed
//! records, or `None` if the write must be rejected. It calls nothing in `domain::command` or `domain::validate`.

use std::collections::BTreeMap;

use dancu_domain::date::surely_before;
use dancu_domain::identifier;
use dancu_proto::registry::change_credential::Change;
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    Adoption, Birth, ChangeCredential, ChangeEid, Correction, CredentialStatus, CredentialType, Death,
    Divorce, EidLevel, EidState, Gender, HouseholdRole, MaritalStatus, Marriage, MergePersons, Move,
    PartialDate, PersonKey, PersonStatus, PhysicalStatusKind, ResidenceKind, Write,
};

use super::drafts::Drafts;
use super::world::{Account, Id, Known, Paper, World};

/// A year that no leader's clock has reached.
pub(super) const FUTURE: u32 = 2300;

/// The first person that a write refers to, and the new state of everyone it changes.
pub(super) fn decide(world: &World, write: &Write) -> Option<(u64, BTreeMap<u64, Known>)> {
    let mut drafts = Drafts::new(world);
    let d = &mut drafts;
    match write.write.as_ref()? {
        Kind::Create(c) => d.add(c.person.as_ref()?).map(|_| ()),
        Kind::Event(e) => match e.event.as_ref()? {
            Life::Birth(b) => birth(d, b),
            Life::Death(e) => death(d, e),
            Life::Marriage(m) => marriage(d, m),
            Life::Divorce(e) => divorce(d, e),
            Life::Move(m) => moves(d, m),
            Life::Correction(c) => correction(d, c),
            Life::Adoption(a) => adoption(d, a),
            // Never generated: `domain::command` tests annulments against the earlier state.
            Life::AnnulDeath(_)
            | Life::AnnulMarriage(_)
            | Life::AnnulMerge(_)
            | Life::AnnulFact(_)
            | Life::RevivePersonalId(_) => None,
            // Never generated: earlier cluster versions do not know them.
            Life::Recognition(_)
            | Life::NationalityChange(_)
            | Life::Deregistration(_)
            | Life::AnnulBirth(_)
            | Life::RenumberAct(_)
            | Life::SpouseDeath(_) => None,
        },
        Kind::SetStatus(s) => {
            let uid = d.find(s.key.as_ref())?;
            d.edit(uid).inactive = s.status() == PersonStatus::Inactive;
            Some(())
        }
        Kind::Merge(m) => merge(d, m),
        Kind::AssignPersonalId(a) => {
            let uid = d.name(a.key.as_ref())?;
            (a.replace || d.get(uid).id.is_none()).then_some(())?;
            d.new_id(uid, None)
        }
        Kind::CancelPersonalId(c) => {
            let uid = d.name(Some(&PersonKey { key: Some(Key::PersonalId(c.personal_id.clone())) }))?;
            let known = d.edit(uid);
            let id = known.id.take().filter(|id| id.number.as_ref() == Some(&c.personal_id))?;
            known.cancelled.push(id);
            Some(())
        }
        Kind::Credential(c) => credential(d, c),
        Kind::Eid(e) => account(d, e),
        _ => None,
    }?;
    drafts.finish()
}

/// Whether the outcome of a write depends on a person's past. The model has no timelines, so
/// `domain::command::tests::village` covers these writes.
pub(super) fn depends_on_facts(world: &World, write: &Write) -> bool {
    let known = |key: &Option<PersonKey>| {
        let mut drafts = Drafts::new(world);
        drafts.find(key.as_ref()).map(|uid| (uid, drafts.get(uid).clone())).unwrap_or_default()
    };
    let is_late = |known: &Known, on: Option<PartialDate>| {
        known.parted_on.zip(on).is_some_and(|(end, on)| !surely_before(&end, &on))
    };
    match &write.write {
        Some(Kind::Merge(it)) => {
            [&it.survivor, &it.duplicate].iter().any(|key| known(key).1.parted_on.is_some())
        }
        Some(Kind::Credential(ChangeCredential { change: Some(Change::Status(status)), .. })) => {
            let holder = status.credential.as_ref().and_then(|it| world.papers.get(&it.number));
            holder.is_some_and(|uid| world.people[&world.stays(*uid)].inactive)
        }
        Some(Kind::Event(event)) => match &event.event {
            Some(Life::Marriage(it)) => [&it.one, &it.other].map(known).iter().any(|(_, known)| {
                is_late(known, it.on)
                    || known.married_on.zip(it.on).is_some_and(|(married, on)| surely_before(&on, &married))
            }),
            Some(Life::Divorce(it)) => {
                let [(_, one), (uid, other)] = [&it.one, &it.other].map(known);
                let keeps_role = |it: &Known, head: &Known| {
                    it.role == HouseholdRole::Spouse
                        && (head.role != HouseholdRole::Head || head.file != it.file)
                };
                (one.parted_on.is_some() && one.spouse != Some(uid))
                    || [(&one, &other), (&other, &one)]
                        .iter()
                        .any(|(known, spouse)| is_late(known, it.on) || keeps_role(known, spouse))
            }
            Some(Life::Death(it)) => {
                let known = known(&it.person).1;
                let is_locked = known.account.as_ref().is_some_and(|account| account.locked.is_some());
                known.inactive || is_locked || is_late(&known, it.on) || (it.missing && known.is_dead())
            }
            Some(Life::Move(it)) if it.kind() == ResidenceKind::Temporary => {
                let has_stayed =
                    |known: Known| it.to.as_ref().is_some_and(|to| known.temporary.contains(&to.detail));
                it.movers.iter().any(|mover| has_stayed(known(&mover.person).1))
            }
            _ => false,
        },
        _ => false,
    }
}

/// Requires that a day is not in the future.
pub(super) fn past(day: &PartialDate) -> Option<()> {
    (day.year < FUTURE).then_some(())
}

fn birth(d: &mut Drafts<'_>, birth: &Birth) -> Option<()> {
    let child = d.add(birth.child.as_ref()?)?;
    d.edit(child).marital = MaritalStatus::NeverMarried;
    let born = d.get(child).born;
    if birth.mother.is_some() {
        let mother = parent(d, child, birth.mother.as_ref(), Gender::Female)?;
        let died = d.get(mother).gone.filter(|_| d.get(mother).is_dead());
        died.is_none_or(|(_, on)| !surely_before(&on, &born)).then_some(())?;
    }
    if birth.father.is_some() {
        let father = parent(d, child, birth.father.as_ref(), Gender::Male)?;
        let died = d.get(father).gone.filter(|_| d.get(father).is_dead());
        let within = |on: PartialDate| !surely_before(&PartialDate { year: on.year + 1, ..on }, &born);
        died.is_none_or(|(_, on)| within(on)).then_some(())?;
    }
    let known = d.edit(child);
    known.born_to = [known.mother, known.father].into_iter().flatten().map(|parent| (parent, born)).collect();
    if birth.new_personal_id.is_some() { d.new_id(child, None) } else { Some(()) }
}

/// Links a child to a parent, replacing the previous one. The child's mother cannot also become the father, or vice versa, even
/// after a correction of gender.
fn parent(d: &mut Drafts<'_>, child: u64, key: Option<&PersonKey>, gender: Gender) -> Option<u64> {
    let uid = d.name(key)?;
    unlink_parent(d, child, gender);
    *place(d.edit(child), gender) = Some(uid);
    d.edit(uid).children.insert(child);
    (d.get(child).mother != d.get(child).father).then_some(uid)
}

fn place(child: &mut Known, gender: Gender) -> &mut Option<u64> {
    if gender == Gender::Female { &mut child.mother } else { &mut child.father }
}

/// Removes this parent of a child.
fn unlink_parent(d: &mut Drafts<'_>, child: u64, gender: Gender) {
    if let Some(before) = place(d.edit(child), gender).take() {
        d.edit(before).children.remove(&child);
    }
}

fn death(d: &mut Drafts<'_>, death: &Death) -> Option<()> {
    let on = death.on?;
    past(&on)?;
    let uid = d.name(death.person.as_ref())?;
    let kind = if death.missing { PhysicalStatusKind::Missing } else { PhysicalStatusKind::Deceased };
    if d.get(uid).gone == Some((kind, on)) {
        return Some(());
    }
    (!d.get(uid).is_dead()).then_some(())?;
    let known = d.edit(uid);
    known.gone = Some((kind, on));
    if !death.missing {
        (known.file, known.role) = (String::new(), HouseholdRole::Unspecified);
        if let Some(account) = &mut known.account {
            account.locked = Some("deceased".to_owned());
        }
        end_marriage(d, uid, on);
    }
    Some(())
}

/// Ends a marriage, if there is one.
fn end_marriage(d: &mut Drafts<'_>, uid: u64, on: PartialDate) {
    if let Some(spouse) = d.get(uid).spouse {
        for uid in [uid, spouse] {
            let known = d.edit(uid);
            known.parted_on =
                Some(known.married_on.filter(|married| surely_before(&on, married)).unwrap_or(on));
            (known.spouse, known.married_on) = (None, None);
            known.marital = MaritalStatus::DivorcedOrWidowed;
        }
    }
}

fn marriage(d: &mut Drafts<'_>, marriage: &Marriage) -> Option<()> {
    let on = marriage.on?;
    past(&on)?;
    let (one, other) = (d.name(marriage.one.as_ref())?, d.name(marriage.other.as_ref())?);
    if one != other && d.get(one).spouse == Some(other) {
        for uid in [one, other] {
            let known = d.edit(uid);
            let age = if known.gender == Gender::Male { 20 } else { 18 };
            (known.married_on == Some(on) || !known.younger(age, &on)).then_some(())?;
            known.married_on = Some(on);
        }
        return Some(());
    }
    (d.get(one).gender != d.get(other).gender).then_some(())?;
    // A marriage that is recorded after a spouse's death has already ended.
    let is_over = d.get(one).is_dead() || d.get(other).is_dead();
    let deaths = [one, other].map(|uid| d.get(uid).gone.filter(|_| d.get(uid).is_dead()).map(|(_, day)| day));
    let parted_on = deaths.into_iter().flatten().max_by_key(|day| (day.year, day.month, day.day));
    for (uid, spouse) in [(one, other), (other, one)] {
        let known = d.edit(uid);
        known.parted_on = parted_on.or(known.parted_on);
        known.gone.is_none_or(|(_, since)| surely_before(&on, &since)).then_some(())?;
        let age = if known.gender == Gender::Male { 20 } else { 18 };
        (known.spouse.is_none() && !known.younger(age, &on)).then_some(())?;
        (known.spouse, known.married_on, known.marital) = if is_over {
            (None, None, MaritalStatus::DivorcedOrWidowed)
        } else {
            (Some(spouse), Some(on), MaritalStatus::Married)
        };
    }
    Some(())
}

fn divorce(d: &mut Drafts<'_>, divorce: &Divorce) -> Option<()> {
    past(&divorce.on?)?;
    let (one, other) = (d.name(divorce.one.as_ref())?, d.find(divorce.other.as_ref())?);
    (!surely_before(&divorce.on?, &d.get(one).married_on?)).then_some(())?;
    (d.get(one).spouse == Some(other)).then(|| end_marriage(d, one, divorce.on.unwrap_or_default()))?;
    for (uid, head) in [(one, other), (other, one)] {
        let is_head = d.get(head).role == HouseholdRole::Head && d.get(head).file == d.get(uid).file;
        if is_head && d.get(uid).role == HouseholdRole::Spouse {
            d.edit(uid).role = HouseholdRole::Unspecified;
        }
    }
    Some(())
}

fn moves(d: &mut Drafts<'_>, change: &Move) -> Option<()> {
    let (detail, file, world) = (&change.to.as_ref()?.detail, &change.residence_file_no, d.world);
    let mut movers = BTreeMap::new();
    for mover in &change.movers {
        let uid = d.name(mover.person.as_ref())?;
        (!d.get(uid).is_dead()).then_some(())?;
        movers.insert(uid, mover.household_role()).is_none().then_some(())?;
    }
    let mut new_head = None;
    for (&uid, &role) in &movers {
        let before = d.get(uid).clone();
        let known = d.edit(uid);
        match change.kind() {
            ResidenceKind::Permanent => {
                let mut members = world.households.get(&before.file).into_iter().flatten();
                let leaves =
                    before.permanent != *detail && members.any(|member| !movers.contains_key(member));
                if !file.is_empty() || leaves {
                    (known.file, known.role) = (file.clone(), role);
                }
                if !before.current.is_empty() && before.current == before.permanent {
                    known.current.clone_from(detail);
                }
                known.has_moved |= known.permanent != *detail;
                known.permanent.clone_from(detail);
                let headed = (before.role == HouseholdRole::Head).then_some(&before.file);
                if known.role == HouseholdRole::Head && headed != Some(&known.file) {
                    new_head = Some(uid);
                }
            }
            ResidenceKind::Temporary => {
                known.temporary.insert(detail.clone());
            }
            _ => known.current.clone_from(detail),
        }
    }
    let Some(head) = new_head else { return Some(()) };
    for &uid in world.households.get(file).into_iter().flatten() {
        let held = d.get(uid).role;
        if !movers.contains_key(&uid) && held != HouseholdRole::Head {
            let open = if held == HouseholdRole::Unrelated { held } else { HouseholdRole::Unspecified };
            let role = d.get(uid).role_by_links(uid, d.get(head), head).unwrap_or(open);
            if role != held {
                d.edit(uid).role = role;
            }
        }
    }
    Some(())
}

fn correction(d: &mut Drafts<'_>, correction: &Correction) -> Option<()> {
    let c = correction;
    let uid = d.name(c.person.as_ref())?;
    for (parent, since) in d.get(uid).born_to.clone() {
        if let Some(born) = c.birth_date.filter(|born| since == d.get(uid).born && since != *born) {
            d.edit(uid).born_to.insert(parent, born);
            d.edit(d.world.stays(parent)).redated_children += 1;
        }
    }
    let known = d.edit(uid);
    known.name = c.birth_name.clone().unwrap_or_else(|| known.name.clone());
    known.born = c.birth_date.unwrap_or(known.born);
    past(&known.born)?;
    if c.gender() != Gender::Unspecified {
        known.gender = c.gender();
    }
    let contradicts = |id: &Id| id.year != known.born.year || id.gender != known.gender;
    let due = known.id.as_ref().is_some_and(contradicts);
    let given = Some(c.personal_id.clone()).filter(|number| !number.is_empty());
    (due == (given.is_some() || c.new_personal_id.is_some())).then_some(())?;
    // A supplied id must be consistent with the century, gender and birth year of the corrected record.
    let agrees = |number: &String| identifier::check_structure(number, &known.born, known.gender).is_ok();
    given.as_ref().filter(|_| c.new_personal_id.is_none()).is_none_or(agrees).then_some(())?;
    if due { d.new_id(uid, given) } else { Some(()) }
}

fn adoption(d: &mut Drafts<'_>, adoption: &Adoption) -> Option<()> {
    let child = d.name(adoption.child.as_ref())?;
    d.alive(child)?;
    let adopters = [(&adoption.mother, Gender::Female), (&adoption.father, Gender::Male)];
    let named = || adopters.into_iter().filter(|(key, _)| key.is_some());
    named().for_each(|(_, gender)| unlink_parent(d, child, gender));
    for (key, gender) in named() {
        let uid = parent(d, child, key.as_ref(), gender)?;
        d.alive(uid)?;
    }
    let (world, known) = (d.world, d.edit(child));
    let [before, after] = [&world.people[&child], &*known].map(|it| [it.mother, it.father]);
    known.born_to.retain(|parent, _| {
        before.iter().zip(&after).any(|(old, new)| old == new && *new == Some(world.stays(*parent)))
    });
    if let Some(name) = &adoption.birth_name {
        d.edit(child).name = name.clone();
    }
    Some(())
}

fn merge(d: &mut Drafts<'_>, merge: &MergePersons) -> Option<()> {
    let uid = |key: Option<&PersonKey>| match key?.key.as_ref()? {
        Key::PersonUid(uid) if d.world.people.contains_key(uid) => Some(*uid),
        _ => None,
    };
    let (stays, goes) = (uid(merge.survivor.as_ref())?, uid(merge.duplicate.as_ref())?);
    (stays != goes && d.edit(stays).in_use()).then_some(())?;
    if d.get(goes).merged_into == Some(stays) {
        return Some(());
    }
    d.get(goes).in_use().then_some(())?;
    let gone = d.get(goes).clone();
    let kin = [gone.mother, gone.father, gone.spouse];
    (!kin.contains(&Some(stays)) && !gone.children.contains(&stays)).then_some(())?;
    *d.edit(goes) = emptied(&gone, stays);
    for relative in kin.into_iter().flatten().chain(gone.children.iter().copied()) {
        // A relative who is linked to both records keeps only one link.
        let known = d.edit(relative);
        if known.children.remove(&goes) {
            known.children.insert(stays);
        }
        for link in [&mut known.mother, &mut known.father, &mut known.spouse] {
            if *link == Some(goes) {
                *link = Some(stays);
            }
        }
        (known.mother.is_none() || known.mother != known.father).then_some(())?;
    }
    let (world, known) = (d.world, d.edit(stays));
    known.children.extend(&gone.children);
    let own = [known.mother, known.father];
    known
        .born_to
        .extend(gone.born_to.into_iter().filter(|(parent, _)| !own.contains(&Some(world.stays(*parent)))));
    for (held, new) in
        [(&mut known.mother, gone.mother), (&mut known.father, gone.father), (&mut known.spouse, gone.spouse)]
    {
        (held.is_none() || new.is_none() || *held == new).then_some(())?;
        *held = held.or(new);
    }
    if gone.spouse.is_some() {
        (!known.is_dead()).then_some(())?;
        known.marital = MaritalStatus::Married;
        known.married_on = known.married_on.or(gone.married_on);
    }
    if gone.has_moved && !known.has_moved {
        (known.permanent, known.has_moved) = (gone.permanent, true);
        if !known.is_dead() {
            (known.file, known.role) = (gone.file, gone.role);
        }
    }
    known.temporary.extend(gone.temporary);
    if known.marital == MaritalStatus::Unspecified {
        known.marital = gone.marital;
    }
    known.cancelled.extend(gone.id.into_iter().chain(gone.cancelled));
    known.old_ids.extend(gone.old_ids);
    known.credentials.extend(gone.credentials);
    Some(())
}

/// What remains of a merged record.
fn emptied(gone: &Known, stays: u64) -> Known {
    Known {
        merged_into: Some(stays),
        id: None,
        cancelled: Vec::new(),
        old_ids: Default::default(),
        mother: None,
        father: None,
        spouse: None,
        married_on: None,
        children: Default::default(),
        file: String::new(),
        role: HouseholdRole::Unspecified,
        credentials: Default::default(),
        account: None,
        ..gone.clone()
    }
}

fn credential(d: &mut Drafts<'_>, change: &ChangeCredential) -> Option<()> {
    match change.change.as_ref()? {
        Change::Issue(c) => {
            let uid = d.name(change.key.as_ref())?;
            (!d.get(uid).is_dead() && !d.world.papers.contains_key(&c.number)).then_some(())?;
            let paper = Paper { kind: c.r#type, status: CredentialStatus::Valid, since: None };
            d.edit(uid).credentials.insert(c.number.clone(), paper);
            Some(())
        }
        Change::Status(status) => {
            past(&status.since?)?;
            let number = &status.credential.as_ref()?.number;
            let uid = d.world.stays(*d.world.papers.get(number)?);
            d.edit(uid).in_use().then_some(())?;
            let paper = d.edit(uid).credentials.get_mut(number)?;
            use CredentialStatus::{Revoked, Suspended, Valid};
            let (was, is) = (paper.status, status.status());
            let may = matches!((was, is), (Valid, Suspended | Revoked) | (Suspended, Valid | Revoked));
            (may || (was == is && paper.since == status.since)).then_some(())?;
            (paper.status, paper.since) = (is, status.since);
            Some(())
        }
        Change::Update(_) => None,
    }
}

fn account(d: &mut Drafts<'_>, change: &ChangeEid) -> Option<()> {
    if let Some(on) = &change.on {
        past(on)?;
    }
    let uid = d.name(change.key.as_ref())?;
    let (level, on) = (change.level(), change.on.unwrap_or_default());
    if level != EidLevel::Unspecified || change.state() == EidState::Unlocked {
        d.alive(uid)?;
    }
    let card = |paper: &Paper| {
        let later = paper.since.is_some_and(|since| surely_before(&on, &since));
        paper.kind == CredentialType::IdentityCard as i32
            && (later || paper.status == CredentialStatus::Valid)
    };
    let of_age = level != EidLevel::EidLevel2 || !d.get(uid).younger(6, &on);
    let known = d.get(uid);
    let own = known.id.as_ref().and_then(|id| known.credentials.get(id.number.as_ref()?));
    let may = of_age && own.is_some_and(card);
    let known = d.edit(uid);
    if level != EidLevel::Unspecified && known.account.is_none() {
        known.account = Some(Account { level, locked: None });
    }
    let account = known.account.as_mut()?;
    match change.state() {
        EidState::Locked => account.locked = Some(change.lock_reason.clone()),
        EidState::Unlocked => account.locked = None,
        EidState::Unspecified => {}
    }
    if level != EidLevel::Unspecified {
        (may && account.locked.is_none()).then_some(())?;
        account.level = level;
    }
    Some(())
}
