//! `dancu stats`: prints population and event statistics as a table, CSV or JSON.
//!
//! This file validates the options and sends the requests, and `dancu_ui::figures` formats the results. `check.rs` implements
//! `--check`, which looks for inconsistencies between records instead of printing statistics.

mod check;
use std::process::ExitCode;

use indicatif::ProgressBar;

use dancu_client::ClientError;
use dancu_domain::date;
use dancu_domain::statistics::Month;
use dancu_lists::import::progress_bar;
use dancu_proto::registry::{
    Consistency, CountEventsRequest, CountPopulationRequest, PartialDate, ReadOptions, StatisticsGroup,
    UnitEdition,
};
use dancu_runtime::machine::now_ms;
use dancu_ui::Failure;
use dancu_ui::connect::Connect;
use dancu_ui::figures::{Column, Figures, event_coverage};
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, grouped};

use crate::{dates, m};

/// Options of the command.
#[derive(clap::Args)]
#[command(after_long_help = tr(m::HELP_STATS_ROUNDING))]
pub struct Args {
    #[command(flatten)]
    connect: Connect,
    #[arg(long, value_delimiter = ',', value_parser = group, help = tr(m::HELP_STATS_BY))]
    by: Vec<StatisticsGroup>,
    #[arg(long, value_name = "DAY", value_parser = parse_as_of, help = tr(m::HELP_STATS_AS_OF))]
    as_of: Option<ReadOptions>,
    #[arg(long, requires = "from", conflicts_with = "ages_on", help = tr(m::HELP_STATS_EVENTS))]
    events: bool,
    #[arg(long, value_name = "MONTH", requires = "events", value_parser = dates::date, help = tr(m::HELP_STATS_FROM))]
    from: Option<PartialDate>,
    #[arg(long, value_name = "MONTH", requires = "events", value_parser = dates::date, help = tr(m::HELP_STATS_UNTIL))]
    until: Option<PartialDate>,
    #[arg(long, help = tr(m::HELP_STATS_EXACT))]
    exact: bool,
    #[arg(long, value_name = "MONTH", requires = "exact", value_parser = dates::date, help = tr(m::HELP_STATS_AGES_ON))]
    ages_on: Option<PartialDate>,
    #[arg(long, default_value = "v34", help = tr(m::HELP_STATS_EDITION))]
    edition: UnitEdition,
    #[arg(long, help = tr(m::HELP_STATS_CSV))]
    csv: bool,
    #[arg(long, conflicts_with_all = ["by", "as_of", "events", "exact", "csv"], help = tr(m::HELP_STATS_CHECK))]
    check: bool,
}

/// Prints the statistics.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    check(&args, now_ms())?;
    let client = args.connect.client()?;
    if args.check {
        return check::run(&client, output).await;
    }
    let columns = Column::of(&args.by, args.events);
    let mut is_of_book = false;
    let (counts, ages_on, registered_before_ms, meta) = if args.events {
        let request = events(&args);
        let ask = async || client.count_events(request.clone()).await;
        let answer = poll_until_counted(ask, |answer| answer.still_counting).await?;
        is_of_book = answer.from_register_book;
        (answer.counts, None, Some(answer.registered_before_ms), answer.meta)
    } else {
        let request = population(&args);
        let ask = async || client.count_population(request.clone()).await;
        let answer = poll_until_counted(ask, |answer| answer.still_counting).await?;
        (answer.counts, answer.ages_on, None, answer.meta)
    };
    let (figures, meta) = (Figures { columns, counts, ages_on }, meta.unwrap_or_default());
    let coverage = registered_before_ms.map(event_coverage);
    let coverage =
        coverage.map(|text| if is_of_book { format!("{text}\n{}", tr(m::STATS_OF_BOOK)) } else { text });
    let is_of_communes = async || {
        client
            .describe_caller()
            .await
            .is_ok_and(|it| it.agency.is_some_and(|agency| !agency.communes.is_empty()))
    };
    let coverage = if args.exact && !args.events && is_of_communes().await {
        Some(localize(m::STATS_DIVIDED_COMMUNES))
    } else {
        coverage
    };
    if args.csv {
        figures.write_csv(std::io::stdout().lock())?;
        if let Some(coverage) = coverage {
            dancu_ui::errln!("{coverage}");
        }
        return Ok(ExitCode::SUCCESS);
    }
    let kind = kind_of(&figures, args.exact, meta.revision);
    let json = || {
        let mut json = figures.json(&meta, args.exact);
        if let Some(ms) = registered_before_ms {
            json["registered_before_ms"] = (ms > 0).then_some(ms).into();
            json["from_register_book"] = is_of_book.into();
        }
        json
    };
    let source = localize(m::StatsSource { kind, revision: meta.revision, node: &meta.served_by });
    output.answer(
        json,
        || figures.text(),
        || coverage.into_iter().chain([source]).collect::<Vec<_>>().join("\n"),
    )
}

/// Says whether the figures are exact or published, and why published figures are empty.
fn kind_of(figures: &Figures, exact: bool, revision: u64) -> String {
    match (exact, figures.counts.is_empty(), figures.ages_on) {
        (true, _, _) => localize(m::STATS_EXACT),
        (false, false, _) => localize(m::STATS_PUBLISHED),
        (false, true, Some(day)) if revision == 0 => localize(m::StatsBeforeFirstRecord { date: day }),
        (false, true, Some(day)) => localize(m::StatsEmptyOnDate { date: day }),
        (false, true, None) => localize(m::STATS_EMPTY),
    }
}

fn population(args: &Args) -> CountPopulationRequest {
    let options = args.as_of.unwrap_or_default();
    CountPopulationRequest {
        options: Some(ReadOptions { unit_edition: args.edition.into(), ..options }),
        by: args.by.iter().map(|group| (*group).into()).collect(),
        exact: args.exact,
        ages_on: args.ages_on,
        ..CountPopulationRequest::default()
    }
}

fn events(args: &Args) -> CountEventsRequest {
    CountEventsRequest {
        from: args.from,
        until: args.until,
        as_of: args.as_of.map(|options| Month::of_instant(options.as_of_ms).date()),
        by: args.by.iter().map(|group| (*group).into()).collect(),
        exact: args.exact,
        unit_edition: args.edition.into(),
        ..CountEventsRequest::default()
    }
}

/// Repeats the request until the node has finished counting. Until then, each response reports the number of records read so far.
async fn poll_until_counted<A>(
    ask: impl AsyncFn() -> Result<A, ClientError>,
    records: fn(&A) -> u64,
) -> Result<A, Failure> {
    let bar = progress_bar(None);
    loop {
        let answer = ask().await?;
        match records(&answer) {
            0 => return Ok(answer),
            records => show_progress(&bar, records),
        }
    }
}

/// Shows the progress of a long count. A node responds after one second, which paces the updates.
fn show_progress(bar: &ProgressBar, records: u64) {
    bar.set_message(localize(m::StatsProgress { records: grouped(records) }));
}

fn group(text: &str) -> Result<StatisticsGroup, String> {
    Ok(match text {
        "province" => StatisticsGroup::Province,
        "commune" => StatisticsGroup::Commune,
        "gender" | "sex" => StatisticsGroup::Gender,
        "age" => StatisticsGroup::Age,
        "year-of-age" => StatisticsGroup::YearOfAge,
        "month" => StatisticsGroup::Month,
        _ => return Err(localize(m::STATS_UNKNOWN_GROUP)),
    })
}

/// Parses `--as-of`: a day, a month (meaning its first day), a time or a revision.
fn parse_as_of(text: &str) -> Result<ReadOptions, String> {
    let as_of = ReadOptions { consistency: Consistency::AsOf.into(), ..ReadOptions::default() };
    if let Ok(revision) = text.parse() {
        return Ok(ReadOptions { revision, ..as_of });
    }
    let month = dates::date(text).ok().filter(|date| date.month != 0 && date.day == 0);
    let day = month.map_or_else(|| text.to_owned(), |month| format!("{month}-01"));
    Ok(ReadOptions { as_of_ms: dates::since(&day)?, ..as_of })
}

/// Validates the combination of options; clap has already parsed each one. The server would reject the same requests, but these
/// messages refer to the options instead of the API fields, and are translated.
///
/// # Errors
/// The first problem found, with a suggested correction.
pub fn check(args: &Args, now_ms: u64) -> Result<(), Failure> {
    let mistake = groups(args).or_else(|| day(args, now_ms)).or_else(|| months(args, now_ms));
    mistake.map_or(Ok(()), |text| Err(Failure::Input(text)))
}

fn groups(args: &Args) -> Option<String> {
    use StatisticsGroup::{Age, Month, YearOfAge};
    let has = |group: StatisticsGroup| args.by.contains(&group);
    let has_age = has(Age) || has(YearOfAge);
    let is_repeated = |(place, group): (usize, &StatisticsGroup)| args.by[..place].contains(group);
    let text = if args.events && has_age {
        m::STATS_EVENTS_BY_AGE
    } else if !args.events && has(Month) {
        m::STATS_MONTH_NEEDS_EVENTS
    } else if has(YearOfAge) && !args.exact {
        m::STATS_YEAR_OF_AGE_NEEDS_EXACT
    } else if has(Age) && has(YearOfAge) {
        m::STATS_TWO_AGE_GROUPS
    } else if args.by.iter().enumerate().any(is_repeated) {
        m::STATS_REPEATED_GROUP
    } else {
        return None;
    };
    Some(localize(text))
}

fn day(args: &Args, now_ms: u64) -> Option<String> {
    let options = args.as_of?;
    let at = options.as_of_ms;
    if options.revision == 0 && at > now_ms {
        return Some(localize(m::STATS_FUTURE));
    }
    let is_published = options.revision == 0 && Month::of_instant(at).start_ms() == at;
    if args.events {
        let last = args.until.or(args.from).map(|date| Month::of(&date));
        let is_valid = is_published && last < Some(Month::of_instant(at));
        return (!is_valid).then(|| localize(m::STATS_EVENTS_AS_OF));
    }
    (!args.exact && !is_published).then(|| localize(m::STATS_DAY_NEEDS_EXACT))
}

fn months(args: &Args, now_ms: u64) -> Option<String> {
    let is_month = |date: &PartialDate| date::check(date).is_ok() && date.month > 0 && date.day <= 1;
    let mut given = [args.from, args.until, args.ages_on].into_iter().flatten();
    if let Some(date) = given.find(|date| !is_month(date)) {
        return Some(localize(m::StatsInvalidMonth { date }));
    }
    let month = |date: PartialDate| Month::of(&date);
    let first = month(args.from?);
    let last = args.until.map_or(first, month);
    if last < first {
        return Some(localize(m::STATS_REVERSED_PERIOD));
    }
    let present = Month::of_instant(now_ms);
    let is_early = last > present || (last == present && !args.exact);
    is_early.then(|| localize(m::StatsMonthNotOver { month: last.date() }))
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use dancu_ui::language::{Language, within};
    use dancu_ui::time;

    use super::*;

    #[test]
    fn month_stands_for_its_first_day() {
        for text in ["2026-12", "12/2026", "01/12/2026"] {
            assert_eq!(parse_as_of(text), parse_as_of("2026-12-01"));
        }
        assert_eq!(parse_as_of("2026-12").map(|options| options.as_of_ms), time::since("2026-12-01"));
        assert_eq!(parse_as_of("17").map(|options| (options.revision, options.as_of_ms)), Ok((17, 0)));
        for bad in ["2026-13", "2026-1", "december", "2026-12-32", ""] {
            assert!(parse_as_of(bad).is_err(), "accepted {bad:?}");
        }
    }

    #[test]
    fn empty_published_figures_are_explained() {
        let ages_on = dates::date("2026-12-01").ok();
        let empty = Figures { columns: Vec::new(), counts: Vec::new(), ages_on };
        assert!(kind_of(&empty, false, 0).contains("2026-12-01, when the registry was still empty"));
        assert!(kind_of(&empty, false, 7).contains("no group had 10 people on 2026-12-01"));
        assert_eq!(kind_of(&empty, true, 0), "exact counts");
    }

    #[derive(Parser)]
    struct Line {
        #[command(flatten)]
        args: Args,
    }

    /// Returns the validation error for a command line that is run on 21 December 2026, or an empty string.
    fn mistake(line: &str) -> String {
        let line = Line::try_parse_from(format!("stats {line}").split_whitespace())
            .unwrap_or_else(|e| panic!("{e}"));
        check(&line.args, time::since("2026-12-21").unwrap())
            .err()
            .map(|error| error.to_string())
            .unwrap_or_default()
    }

    #[test]
    fn errors_refer_to_the_options() {
        let cases = [
            ("--events --from 2026-01 --by age", "events have no ages"),
            ("--by month", "--by month requires --events"),
            ("--by year-of-age", "published statistics have ages"),
            ("--by age,year-of-age --exact", "not both"),
            ("--by gender,sex", "twice"),
            ("--as-of 2026-12-02", "published statistics are those"),
            ("--as-of 17", "published statistics are those"),
            ("--as-of 2027-01 --exact", "in the future"),
            ("--events --from 2026", "2026 is not a month"),
            ("--events --from 2026-13", "2026-13 is not a month"),
            ("--events --from 2026-01 --until 2026-02-14", "2026-02-14 is not a month"),
            ("--exact --ages-on 2026", "2026 is not a month"),
            ("--events --from 2026-03 --until 2026-01", "--until is before --from"),
            ("--events --from 2026-03 --as-of 2026-03", "a month after the period"),
            ("--events --exact --from 2026-03 --as-of 2026-05-02", "a month after the period"),
            ("--events --exact --from 2026-03 --as-of 17", "a month after the period"),
            ("--events --from 2026-12", "2026-12 is not over"),
            ("--events --exact --from 2027-01", "2027-01 is not over"),
        ];
        for (line, text) in cases {
            let english = mistake(line);
            assert!(english.contains(text), "{line}: {english:?}");
            let vietnamese = within(Language::Vi, || mistake(line));
            assert_ne!(vietnamese, english, "{line} has no Vietnamese text");
        }
    }

    #[test]
    fn valid_command_lines_are_accepted() {
        for line in [
            "",
            "--by province,gender,age --as-of 2026-12",
            "--as-of 2026-12-01 --edition v63 --csv",
            "--exact --as-of 17 --by year-of-age --ages-on 2026-05",
            "--events --from 2026-01 --until 2026-11 --by month,province",
            "--events --exact --from 2026-12",
            "--events --from 2026-03 --as-of 2026-04",
        ] {
            assert_eq!(mistake(line), "", "{line}");
        }
    }
}
