//! Bounds what a restricted node can do outside its assignment.
//!
//! A node serves reads for every agency, and therefore uses up quotas, guess budgets and officers' limits in every agency's name.
//! Its own agencies may also move anybody into its provinces. The node gets a daily share of each of these. A command that exceeds
//! the share is rejected with `NOT_READY`, and the client repeats its request at a central node.

use dancu_messages::api;
use dancu_proto::registry::{ErrorReason, Person};
use dancu_proto::store::Command;
use dancu_proto::store::command::Op;
use dancu_proto::store::reply::Reply;

use crate::command::transaction::context::CommandContext;
use crate::command::view::RowAccess as _;
use crate::command::view::{Decision, Effect, Step, Stop, View};
use crate::policy::Policies;
use crate::policy::budget::{self, ShareKey};

/// A node gets an agency's daily quota divided by this number.
const QUOTA_DIVISOR: u64 = 4;
/// For how many people a node may count failed verification attempts or officers' reads, per agency and day.
pub(crate) const CHARGED_PEOPLE: u64 = 10_000;
/// How many records of people from other provinces a node's agencies may create or change per day.
pub(crate) const OUTSIDERS: u64 = 1_000;

/// What a command takes from a share.
struct Cost {
    share: String,
    amount: u64,
    limit: u64,
}

/// Adds the use of a share to the decision on a command, if a restricted node has forwarded it.
pub(crate) fn charge<V: View>(
    at: &CommandContext<'_, V>,
    command: &Command,
    mut decision: Decision,
) -> Step<V, Decision> {
    let Some(sender) = command.sender.as_ref().filter(|sender| !sender.learner.is_empty()) else {
        return Ok(decision);
    };
    let policies = at.view.policies();
    if !policies.restriction().enabled {
        return Ok(decision);
    }
    let Some(Cost { share, amount, limit }) = cost(at, &policies, &sender.learner, command, &decision) else {
        return Ok(decision);
    };
    let key = ShareKey { node_id: sender.node_id, share: &share };
    let used = key.read(at.view).map_err(Stop::View)?;
    let (used, granted, _) = budget::reserve(used, amount, limit, at.counters.time_ms);
    if granted < amount {
        return Stop::rejected(ErrorReason::NotReady, "", api::NODE_SHARE_USED);
    }
    decision.effects.push(key.put(used));
    Ok(decision)
}

fn cost<V>(
    at: &CommandContext<'_, V>,
    policies: &Policies,
    node: &str,
    command: &Command,
    decision: &Decision,
) -> Option<Cost> {
    let agency = &at.origin.context.agency_id;
    let (kind, amount, limit) = match (&command.op, &decision.reply.reply) {
        _ if policies.is_assigned(node, agency) => {
            let amount = outsiders(at, &policies.assignment(node)?.provinces, &decision.effects);
            return (amount > 0).then(|| Cost { share: "outsiders".to_owned(), amount, limit: OUTSIDERS });
        }
        (_, Some(Reply::Reserved(reserved))) => {
            ("calls", reserved.calls, policies.agency(agency)?.calls_per_day.div_ceil(QUOTA_DIVISOR))
        }
        (Some(Op::ChargeGuesses(charge)), _) => ("people", charge.people.len() as u64, CHARGED_PEOPLE),
        (Some(Op::CountReads(reads)), _) => ("people", reads.people.len() as u64, CHARGED_PEOPLE),
        _ => return None,
    };
    (amount > 0).then(|| Cost { share: format!("{kind} {agency}"), amount, limit })
}

/// The number of new or changed records that were neither within the agency's reach nor at home in one of the provinces.
fn outsiders<V>(at: &CommandContext<'_, V>, provinces: &[String], effects: &[Effect]) -> u64 {
    let is_outsider = |person: &Person| {
        let mut homes =
            person.permanent_residence.iter().flat_map(|home| at.origin.permissions.map().communes_of(home));
        !at.origin.permissions.covers(person)
            && !homes.any(|home| provinces.iter().any(|own| own == home.province_code))
    };
    let changed = effects.iter().filter_map(|effect| match effect {
        Effect::PutPerson { previous: Some(previous), .. } => previous.person.as_ref(),
        Effect::PutPerson { row, .. } => row.person.as_ref(),
        _ => None,
    });
    changed.filter(|person| is_outsider(person)).count() as u64
}
