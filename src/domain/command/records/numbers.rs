//! Generates and cancels personal ids.
//!
//! The first six digits of a personal id encode the place of registration, the gender and the birth year. The last six are
//! pseudorandom, from 000001 to 999999. The generator tries one candidate after another, and takes the first id that has never
//! been assigned.
//!
//! Every node that evaluates the command must try the same candidates in the same order. Each candidate therefore comes from a
//! SHA-256 hash of three values: random bytes that the leader adds to the command, the index of the write within the command (a
//! command can contain several writes), and the number of the attempt.
//!
//! The number of hashed candidates is limited. If all of them are taken, the generator picks a pseudorandom starting point and
//! tries consecutive ids from there.

use dancu_messages::api;
use dancu_proto::error::{reject, text_of};
use dancu_proto::registry::event::Event as Life;
use dancu_proto::registry::person_key::Key;
use dancu_proto::registry::write::Write as Kind;
use dancu_proto::registry::{
    AssignPersonalId, CancelPersonalId, ErrorReason, Gender, NewPersonalId, Rejection, Write,
};
use dancu_proto::store::Command;
use dancu_proto::store::command::Op;
use dancu_sha256::Sha256;

use crate::command::rules::aliases;
use crate::command::transaction::drafts::Drafts;
use crate::command::view::{Step, Stop, View};
use crate::identifier;
use crate::policy::KEY_BYTES;

/// Bytes of entropy in a command that generates numbers.
const ENTROPY_BYTES: usize = 16;
/// The number of random attempts before the linear search.
const RANDOM_ATTEMPTS: u32 = 32;
/// Length of the linear search.
const SEARCH_LENGTH: u32 = 10_000;
/// The number of ids for one place, gender and year. The last six digits are never all zero.
const NUMBERS: u32 = 999_999;

/// The number of random bytes that the leader must add to a command, to generate personal ids or token keys.
pub fn entropy_bytes(command: &Command) -> usize {
    let makes = |write: &Write| match &write.write {
        Some(Kind::AssignPersonalId(_)) => true,
        Some(Kind::Event(event)) => match &event.event {
            Some(Life::Birth(birth)) => birth.new_personal_id.is_some(),
            Some(Life::Correction(correction)) => correction.new_personal_id.is_some(),
            _ => false,
        },
        _ => false,
    };
    match &command.op {
        Some(Op::PutPolicy(_) | Op::ApplyPolicies(_)) => KEY_BYTES,
        // The write that an approval applies is stored in the request.
        Some(Op::DecideChangeRequest(_)) => ENTROPY_BYTES,
        _ if command.writes().iter().any(makes) => ENTROPY_BYTES,
        _ => 0,
    }
}

/// Gives a person a generated personal id.
pub(crate) fn assign<V: View>(people: &mut Drafts<'_, V>, assign: &AssignPersonalId) -> Step<V> {
    let uid = people.name(assign.key.as_ref(), "key", "person")?;
    if !people.get(uid).personal_id.is_empty() && !assign.replace {
        let detail = api::PERSONAL_ID_EXISTS;
        return Stop::rejected(ErrorReason::EventConflict, "replace", detail);
    }
    let new = assign.new_personal_id.clone().unwrap_or_default();
    generate(people, uid, &new, "new_personal_id")
}

/// Cancels an active personal id.
pub(crate) fn cancel<V: View>(people: &mut Drafts<'_, V>, cancel: &CancelPersonalId) -> Step<V> {
    let number = &cancel.personal_id;
    let row = people.view.personal_id(number).map_err(Stop::View)?;
    let key = Key::PersonalId(number.clone()).into();
    let uid = people.name(Some(&key), "personal_id", "person")?;
    if row.is_some_and(|row| row.cancelled) {
        return Stop::rejected(ErrorReason::IdCancelled, "personal_id", api::PERSONAL_ID_ALREADY_CANCELLED);
    }
    let person = people.edit(uid);
    let before = person.clone();
    person.personal_id.clear();
    Ok(aliases::keep_cancelled_ids(&before, person)?)
}

/// Generates a personal id for a drafted person, and cancels the active one if there is one.
pub(crate) fn generate<V: View>(
    people: &mut Drafts<'_, V>,
    uid: u64,
    new: &NewPersonalId,
    field: &str,
) -> Step<V> {
    let person = people.get(uid);
    if !matches!(person.gender(), Gender::Male | Gender::Female) {
        let detail = api::PERSONAL_ID_GENDER_UNKNOWN;
        return Stop::rejected(ErrorReason::EventConflict, field, detail);
    }
    let year = person.birth_date.map_or(0, |born| born.year);
    let start = identifier::start(&new.place_code, person.gender(), year)
        .map_err(|detail| reject(ErrorReason::EventConflict, field, text_of(detail)))?;
    let origin = people.stamp.origin;
    let number = find_unused_id(
        people.view,
        &start,
        Randomness { entropy: origin.entropy, position: people.stamp.position },
        field,
    )?;
    let person = people.edit(uid);
    let before = person.clone();
    person.personal_id.clone_from(&number);
    people.new_personal_id = number;
    Ok(aliases::keep_cancelled_ids(&before, people.edit(uid))?)
}

/// The seed for one write's attempts.
#[derive(Clone, Copy)]
struct Randomness<'a> {
    entropy: &'a [u8],
    position: usize,
}

impl Randomness<'_> {
    /// Six digits, from 000001.
    fn digits(self, attempt: u32) -> u32 {
        let mut hash = Sha256::new();
        hash.update(self.entropy);
        hash.update((self.position as u64).to_be_bytes());
        hash.update(attempt.to_be_bytes());
        let hash: [u8; 32] = hash.finalize();
        let number = hash[..8].iter().fold(0u64, |number, byte| number << 8 | u64::from(*byte));
        1 + u32::try_from(number % u64::from(NUMBERS)).expect("below 999,999")
    }
}

/// Finds the first candidate that has never been assigned.
fn find_unused_id<V: View>(view: &V, start: &str, random: Randomness<'_>, field: &str) -> Step<V, String> {
    if random.entropy.len() != ENTROPY_BYTES {
        return Err(no_entropy().into());
    }
    let last = random.digits(RANDOM_ATTEMPTS);
    let tries = (0..RANDOM_ATTEMPTS).map(|attempt| random.digits(attempt));
    let search = (0..SEARCH_LENGTH).map(|step| (last - 1 + step) % NUMBERS + 1);
    for digits in tries.chain(search) {
        let number = format!("{start}{digits:06}");
        if view.personal_id(&number).map_err(Stop::View)?.is_none() {
            return Ok(number);
        }
    }
    let detail = api::PERSONAL_ID_EXHAUSTED;
    Stop::rejected(ErrorReason::IdSpaceExhausted, field, detail)
}

fn no_entropy() -> Rejection {
    reject(ErrorReason::FieldInvalid, "entropy", api::CommandEntropyRequired { count: ENTROPY_BYTES })
}

#[cfg(test)]
mod tests {
    use std::convert::Infallible;
    use std::sync::Arc;

    use dancu_proto::registry::Gender;
    use dancu_proto::store::reply::Reply;
    use dancu_proto::store::{AuditLogRow, NodeRow, PersonRow, PersonalIdRow, PolicyRow, ReceiptKeysRow};
    use dancu_testkit::fixtures::{context, plain_person};

    use super::*;
    use crate::command::decide;
    use crate::command::tests::model::Register;
    use crate::command::tests::{create, refused};
    use crate::command::view::{Alias, Counters};
    use crate::policy::{Policies, PolicyKey};

    /// A registry in which every number is taken.
    struct Full(Register);

    impl View for Full {
        type Error = Infallible;

        fn person(&self, uid: u64) -> Result<Option<Arc<PersonRow>>, Infallible> {
            self.0.person(uid)
        }

        fn version_before(&self, uid: u64, revision: u64) -> Result<Option<Arc<PersonRow>>, Infallible> {
            self.0.version_before(uid, revision)
        }

        fn personal_id(&self, _number: &str) -> Result<Option<PersonalIdRow>, Infallible> {
            Ok(Some(PersonalIdRow { person_uid: 99, ..PersonalIdRow::default() }))
        }

        fn holders(&self, alias: &Alias, limit: usize) -> Result<Vec<u64>, Infallible> {
            self.0.holders(alias, limit)
        }

        fn node(&self, id: u64) -> Result<Option<NodeRow>, Infallible> {
            self.0.node(id)
        }

        fn audit_log(&self, node_id: u64) -> Result<Option<AuditLogRow>, Infallible> {
            self.0.audit_log(node_id)
        }

        fn policy_row(&self, key: &PolicyKey) -> Result<Option<PolicyRow>, Infallible> {
            self.0.policy_row(key)
        }

        fn policies(&self) -> Arc<Policies> {
            self.0.policies()
        }

        fn receipt_keys(&self, node_id: u64) -> Result<Option<ReceiptKeysRow>, Infallible> {
            self.0.receipt_keys(node_id)
        }

        fn live_node_named(&self, name: &str) -> Result<Option<u64>, Infallible> {
            self.0.live_node_named(name)
        }
    }

    #[test]
    fn exhausted_numbers_are_reported() {
        let mut register = Register::default();
        let mut person = plain_person("Lan", "");
        person.set_gender(Gender::Female);
        register.write(create(person));
        let assign = AssignPersonalId {
            key: Some(Key::PersonUid(1).into()),
            new_personal_id: Some(NewPersonalId { place_code: "001".to_owned() }),
            replace: false,
        };
        let op = Op::Write(Write { write: Some(Kind::AssignPersonalId(assign)) });
        let command = Command {
            context: Some(context()),
            op: Some(op),
            entropy: vec![7; ENTROPY_BYTES].into(),
            ..Command::default()
        };
        let Ok(decision) = decide(&Full(register), Counters::default(), &command);
        let Some(Reply::Write(outcome)) = decision.reply.reply else { panic!("not a write's reply") };
        assert_eq!(refused(&outcome), (ErrorReason::IdSpaceExhausted, "new_personal_id"));
        assert!(decision.effects.is_empty());
    }
}
