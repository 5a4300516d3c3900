//! Counts the births, deaths and marriages in a commune's register book, by the month in which they happened.

use std::collections::BTreeMap;
use std::ops::RangeInclusive;

use dancu_domain::book::Index;
use dancu_domain::level;
use dancu_domain::statistics::{Figures, Month};
use dancu_messages::api;
use dancu_proto::registry::{PopulationEvent, StatisticsCount, StatisticsGroup, WriteKind};
use tokio::time::Instant;
use tonic::Status;

use crate::service::lookup::Lookup;
use crate::service::read::AuthorizedView;
use crate::service::status;

/// The number of entries between two looks at the deadline.
const STEP: usize = 200;

/// Whether the caller gets exact counts of communes, and of nothing else.
pub(super) fn is_of_communes(figures: &Figures) -> bool {
    matches!(figures, Figures::Exact(codes) if !codes.is_empty() && codes.iter().all(|code| code.len() > 2))
}

pub(super) async fn count(
    call: &Lookup,
    view: AuthorizedView,
    by: &[i32],
    period: RangeInclusive<Month>,
) -> Result<Vec<StatisticsCount>, Status> {
    view.require_level(level::VERSION_6)?;
    let is_by_month = by == [StatisticsGroup::Month as i32];
    if !is_by_month && !by.is_empty() {
        return Err(status::invalid("by", api::BOOK_COUNTED_ONLY_BY_MONTH));
    }
    let (office, deadline) = (call.agency_id().to_owned(), call.deadline());
    let scan = move || {
        let (mut counts, mut after) = (BTreeMap::<_, u64>::new(), String::new());
        while Instant::now() < deadline {
            let mut stored = view.stored_acts(&[Index::Office(&office)], &after, STEP)?;
            // No event is recorded before it happens.
            stored.retain(|(_, act)| act.recorded_at_ms >= period.start().start_ms());
            let Some((last, _)) = stored.last() else { return Ok(counts) };
            after.clone_from(last);
            for (_, act) in stored {
                let (event, people) = match act.kind() {
                    WriteKind::Birth => (PopulationEvent::Birth, 1),
                    WriteKind::Death => (PopulationEvent::Death, 1),
                    WriteKind::Marriage => (PopulationEvent::Marriage, act.person_uids.len() as u64),
                    _ => continue,
                };
                let act = view.counted_act(&act)?;
                // As in other counts, an event without a month counts when it is recorded.
                let month = act
                    .on
                    .filter(|on| on.month > 0)
                    .map_or(Month::of_change(act.recorded_at_ms), |on| Month::of(&on));
                if !act.annulled && period.contains(&month) {
                    *counts.entry((event, is_by_month.then_some(month))).or_default() += people;
                }
            }
        }
        Err(status::deadline_exceeded())
    };
    let row = |((event, month), people): ((PopulationEvent, Option<Month>), u64)| StatisticsCount {
        people,
        event: event.into(),
        month: month.map(Month::date),
        ..StatisticsCount::default()
    };
    Ok(call.run_batch(scan).await?.into_iter().map(row).collect())
}
