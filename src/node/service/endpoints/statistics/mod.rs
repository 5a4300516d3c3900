//! The Statistics service, which counts people and events for agencies and operators. `domain::statistics` has the rules.
//!
//! | file | responsibility |
//! |---|---|
//! | `mod.rs` | the gRPC methods, which choose the revision to count at and decide whether the caller may get exact counts |
//! | `counting.rs` | runs counts in the background and caches their results |
//! | `scan.rs` | reads the records and changes for a count |

mod counting;
mod scan;

use dancu_messages::{Message, Text, api};
use tonic::Status;

pub(in crate::service) use self::counting::Counting;
use dancu_domain::date;
use dancu_domain::policy::Licence;
use dancu_domain::statistics::{EVENT_FIELDS, FIELDS, Figures, Grouping, Month, Subject, table_of};
use dancu_proto::error::reject;
use dancu_proto::registry::{
    Consistency, CountEventsRequest, CountEventsResponse, CountPopulationRequest, CountPopulationResponse,
    ErrorReason, Operation, PartialDate, PersonField, ReadOptions, Rejection,
};
use dancu_runtime::machine::{self, now_ms};

use crate::service::lookup::Lookup;
use crate::service::read::LicensedView;
use crate::service::status;
use crate::testing::defect::{self, Defect};

/// The maximum number of months in one request for events.
const MONTHS: u32 = 120;

/// The years that a request may specify.
const YEARS: std::ops::Range<u32> = 1970..2100;

service! {
    registry::statistics_server::Statistics;
    read count_population(CountPopulationRequest) -> CountPopulationResponse = population;
    read count_events(CountEventsRequest) -> CountEventsResponse = events;
}

async fn population(call: &Lookup, asked: CountPopulationRequest) -> Result<CountPopulationResponse, Status> {
    let options = asked.options.unwrap_or_default();
    let state = if asked.exact {
        exact_state(options, asked.ages_on)
    } else {
        published_state(options, asked.ages_on)
    };
    let (state, ages_on) = state?;
    let of_month = start_of_month(options, asked.ages_on);
    let question = CountQuery {
        exact: asked.exact,
        counted: &FIELDS,
        is_of_month: of_month.is_some(),
        field: "options",
    };
    let (mut view, figures) = question.view(call, &state).await?;
    let mut ages_on = ages_on;
    if let (Figures::Large(_), Some(month)) = (&figures, of_month) {
        (view, ages_on) = (view.at_instant(month.start_ms())?, month);
    }
    let by = Grouping::new(&asked.by, options.unit_edition(), Subject::Population, &figures);
    let by = by?;
    let meta = Some(call.meta_of_read(&view, 0));
    let ages_on_day = Some(PartialDate { day: 1, ..ages_on.date() });
    let answer = CountPopulationResponse { meta, ages_on: ages_on_day, ..CountPopulationResponse::default() };
    Ok(match call.shared.counting.population(view).await? {
        Ok(people) => {
            // This takes tens of milliseconds, so it must not block other calls.
            let counts = machine::blocking(move || people.table(ages_on, &by, &figures)).await;
            let counts = counts.map_err(|_| status::internal_bug("the thread of a table panicked"))?;
            CountPopulationResponse { counts, ..answer }
        }
        Err(still_counting) => CountPopulationResponse { still_counting, ..answer },
    })
}

async fn events(call: &Lookup, asked: CountEventsRequest) -> Result<CountEventsResponse, Status> {
    let present = Month::of_instant(now_ms());
    let (first, last) = period(&asked, present)?;
    let end = if last == present { ReadOptions::default() } else { state_at(last.next()) };
    let end = ReadOptions { unit_edition: asked.unit_edition, ..end };
    let question = CountQuery {
        exact: asked.exact,
        counted: &EVENT_FIELDS,
        is_of_month: last < present,
        field: "until",
    };
    let (view, figures) = question.view(call, &end).await?;
    let by = Grouping::new(&asked.by, end.unit_edition(), Subject::Events, &figures);
    let by = by?;
    let answer =
        CountEventsResponse { meta: Some(call.meta_of_read(&view, 0)), ..CountEventsResponse::default() };
    let answer = match call.shared.counting.events(view, first.until(last).collect(), present).await? {
        Ok(months) => CountEventsResponse { counts: table_of(&months, &by, &figures), ..answer },
        Err(still_counting) => CountEventsResponse { still_counting, ..answer },
    };
    call.sendable(answer, "until")
}

/// The properties of a request that determine which results the caller may get.
struct CountQuery {
    /// Whether the caller requested exact counts.
    exact: bool,
    /// The fields that are counted.
    counted: &'static [PersonField],
    /// Whether the count ends at the start of a month. This is required of callers who may not read the counted fields.
    is_of_month: bool,
    /// The request field that specifies where the count ends.
    field: &'static str,
}

impl CountQuery {
    /// Returns the state to count, and the kind of results that the caller may get.
    async fn view(&self, call: &Lookup, options: &ReadOptions) -> Result<(LicensedView, Figures), Status> {
        if self.exact && call.caller().is_operator() {
            return Err(reject(
                ErrorReason::OperationNotPermitted,
                "exact",
                api::COUNT_EXACT_NOT_FOR_OPERATORS,
            )
            .into());
        }
        let view = call.read(Some(options), |licence| self.authorize(licence)).await?;
        call.access_record.set_fields(self.counted);
        call.access_record.set_result(if self.exact { "EXACT" } else { "PUBLISHED" });
        let provinces = || view.licence().provinces().map(str::to_owned).collect();
        let figures = match (self.exact, view.licence().may_read(self.counted, "")) {
            (false, _) => Figures::Published,
            (true, Ok(())) => Figures::Exact(provinces()),
            (true, Err(_)) => Figures::Large(provinces()),
        };
        Ok((view, figures))
    }

    /// Two exact counts on either side of a single change reveal what changed, and for whom. A caller may therefore choose an
    /// arbitrary point in time only if it may also read the counted fields in the records.
    fn authorize(&self, licence: &Licence) -> Result<(), Rejection> {
        if !self.exact {
            return Ok(());
        }
        licence.may(Operation::Statistics, "exact")?;
        if self.is_of_month || defect::has(Defect::FiguresOfAnyMoment) {
            return Ok(());
        }
        licence.may_read(self.counted, self.field).map_err(|refused| {
            let why = api::CountExactOnlyByMonth { cause: refused.message() };
            reject(refused.reason(), refused.field, why)
        })
    }
}

/// Returns the month at whose start the request counts both people and their ages, which defaults to the current month. Returns
/// `None` if the request is not for the start of a month, or wants the ages for a different month.
fn start_of_month(options: ReadOptions, ages_on: Option<PartialDate>) -> Option<Month> {
    let (_, start) = published_state(options, None).ok()?;
    let ages_on = ages_on.map(|date| month(Some(date), "ages_on")).transpose().ok()?;
    ages_on.is_none_or(|ages_on| ages_on == start).then_some(start)
}

/// The read options for the state at the start of a month.
fn state_at(month: Month) -> ReadOptions {
    ReadOptions {
        consistency: Consistency::AsOf.into(),
        as_of_ms: month.start_ms(),
        ..ReadOptions::default()
    }
}

/// Returns the read options for published statistics, and the month for which ages are computed.
fn published_state(
    options: ReadOptions,
    ages_on: Option<PartialDate>,
) -> Result<(ReadOptions, Month), Rejection> {
    let refuse = |field, detail: Text| Err(reject(ErrorReason::FieldInvalid, field, detail));
    if ages_on.is_some() {
        return refuse("ages_on", api::COUNT_AGES_ON_NEEDS_EXACT);
    }
    let month = Month::of_instant(if options.as_of_ms == 0 { now_ms() } else { options.as_of_ms });
    let published = ReadOptions { unit_edition: options.unit_edition, ..state_at(month) };
    let is_absent = options == ReadOptions { unit_edition: options.unit_edition, ..ReadOptions::default() };
    if !is_absent && options != published {
        return refuse("options", api::COUNT_PUBLISHED_ONLY_BY_MONTH);
    }
    Ok((published, month))
}

/// Returns the read options for exact statistics, and the month for which ages are computed.
fn exact_state(
    options: ReadOptions,
    ages_on: Option<PartialDate>,
) -> Result<(ReadOptions, Month), Rejection> {
    let now = || Month::of_instant(if options.as_of_ms == 0 { now_ms() } else { options.as_of_ms });
    let ages_on = ages_on.map(|date| month(Some(date), "ages_on")).transpose()?;
    Ok((options, ages_on.unwrap_or_else(now)))
}

/// The first and the last month of a request for events.
fn period(asked: &CountEventsRequest, present: Month) -> Result<(Month, Month), Rejection> {
    let first = month(asked.from, "from")?;
    let last = asked.until.map_or(Ok(first), |until| month(Some(until), "until"))?;
    let refuse = |detail: Message| Err(reject(ErrorReason::FieldInvalid, "until", detail));
    if last < first || last.since(first) >= MONTHS {
        return refuse(api::CountPeriodInvalid { max_months: MONTHS }.into());
    }
    if last > present || (last == present && !asked.exact) {
        return refuse(api::COUNT_MONTH_NOT_OVER.into());
    }
    Ok((first, last))
}

/// Validates a month in a request.
fn month(date: Option<PartialDate>, field: &str) -> Result<Month, Rejection> {
    let is_month = |date: &PartialDate| {
        date::check(date).is_ok() && date.month > 0 && date.day <= 1 && YEARS.contains(&date.year)
    };
    let expected = || reject(ErrorReason::FieldInvalid, field, api::COUNT_MONTH_REQUIRED);
    date.filter(is_month).map(|date| Month::of(&date)).ok_or_else(expected)
}
