//! `dancu stats`: prints population and event statistics as a table, CSV or JSON.
//!
//! This file validates the options and sends the requests, and `dancu_ui::figures` formats the results. `check.rs` implements
//! `--check`, which looks for inconsistencies between records instead.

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
use dancu_ui::connect::Connect;
use dancu_ui::figures::{Column, Figures};
use dancu_ui::language::{fill, tr};
use dancu_ui::output::{Output, grouped};
use dancu_ui::{Failure, time};

/// Options of the command.
#[derive(clap::Args)]
#[command(after_long_help = EXAMPLES)]
pub struct Args {
    #[command(flatten)]
    connect: Connect,
    /// Groups: province, gender (or sex), age in steps of five years, year-of-age; for events month
    #[arg(long, value_delimiter = ',', value_parser = group)]
    by: Vec<StatisticsGroup>,
    /// The first day of the month to count [default: of the present month]; with --exact any day, time or revision
    #[arg(long, value_name = "DAY", value_parser = parse_as_of)]
    as_of: Option<ReadOptions>,
    /// Count births, deaths, marriages and moves between provinces, by the month in which they were recorded
    #[arg(long, requires = "from", conflicts_with_all = ["as_of", "ages_on"])]
    events: bool,
    /// The first month of events, for example 2026-01
    #[arg(long, value_name = "MONTH", requires = "events")]
    from: Option<PartialDate>,
    /// The last month of events [default: the first one]
    #[arg(long, value_name = "MONTH", requires = "events")]
    until: Option<PartialDate>,
    /// Exact figures, small groups included; for agencies with a licence for statistics
    #[arg(long)]
    exact: bool,
    /// With --exact: the month on whose first day ages are counted [default: the month of --as-of]
    #[arg(long, value_name = "MONTH", requires = "exact")]
    ages_on: Option<PartialDate>,
    /// Edition of the provinces: v34 since July 2025, v63 before
    #[arg(long, default_value = "v34")]
    edition: UnitEdition,
    /// Print comma-separated values, for spreadsheets and statistical programs
    #[arg(long)]
    csv: bool,
    /// Instead of counting, read all records and list contradictions between them; exit code 1 if there are any
    #[arg(long, conflicts_with_all = ["by", "as_of", "events", "exact", "csv"])]
    check: bool,
}

const EXAMPLES: &str = "Examples:

  dancu stats --by province                                   # people in each province at the beginning of this month
  dancu stats --by gender,age --as-of 2026-12-01              # the pyramid of ages
  dancu stats --by province,gender,age --csv > people.csv
  dancu stats --events --from 2026-01 --until 2026-11 --by month
  dancu stats --check                                         # after a register was loaded: do the records agree?

Published figures are rounded, and a group of less than ten people of one province, gender and age counts as none. So they add up, \
and no comparison of them tells anything about a single person.";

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
    let (counts, ages_on, meta) = if args.events {
        let request = events(&args);
        let ask = async || client.count_events(request.clone()).await;
        let answer = poll_until_counted(ask, |answer| answer.still_counting).await?;
        (answer.counts, None, answer.meta)
    } else {
        let request = population(&args);
        let ask = async || client.count_population(request.clone()).await;
        let answer = poll_until_counted(ask, |answer| answer.still_counting).await?;
        (answer.counts, answer.ages_on, answer.meta)
    };
    let (figures, meta) = (Figures { columns, counts, ages_on }, meta.unwrap_or_default());
    if args.csv {
        figures.write_csv(std::io::stdout().lock())?;
        return Ok(ExitCode::SUCCESS);
    }
    let kind = match (args.exact, figures.counts.is_empty(), figures.ages_on) {
        (true, _, _) => tr("exact figures").to_owned(),
        (false, false, _) => tr("published: rounded, without groups under 10 people").to_owned(),
        (false, true, Some(day)) => fill(
            "no group had 10 people on {}; agencies with a licence for statistics can use --exact",
            &[&day],
        ),
        (false, true, None) => {
            tr("no group had 10 people at that time; agencies with a licence for statistics can use --exact")
                .to_owned()
        }
    };
    output.answer(
        || figures.json(&meta, args.exact),
        || figures.text(),
        || fill("{} · revision {} · by {}", &[&kind, &meta.revision, &meta.served_by]),
    )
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
    bar.set_message(fill("counting: {} records read", &[&grouped(records)]));
}

fn group(text: &str) -> Result<StatisticsGroup, String> {
    Ok(match text {
        "province" => StatisticsGroup::Province,
        "gender" | "sex" => StatisticsGroup::Gender,
        "age" => StatisticsGroup::Age,
        "year-of-age" => StatisticsGroup::YearOfAge,
        "month" => StatisticsGroup::Month,
        _ => return Err("expected province, gender, age, year-of-age or month".to_owned()),
    })
}

/// Parses `--as-of`: a day, a month (meaning its first day), a time or a revision.
fn parse_as_of(text: &str) -> Result<ReadOptions, String> {
    let as_of = ReadOptions { consistency: Consistency::AsOf.into(), ..ReadOptions::default() };
    if let Ok(revision) = text.parse() {
        return Ok(ReadOptions { revision, ..as_of });
    }
    let is_month = text.parse::<PartialDate>().is_ok_and(|date| date.month != 0 && date.day == 0);
    let day = if is_month { format!("{text}-01") } else { text.to_owned() };
    Ok(ReadOptions { as_of_ms: time::since(&day)?, ..as_of })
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
        "events have no ages: with --events, --by takes province, gender and month"
    } else if !args.events && has(Month) {
        "--by month goes with --events"
    } else if has(YearOfAge) && !args.exact {
        "published figures have ages in steps of five years: use --by age; agencies with a licence for statistics can add --exact"
    } else if has(Age) && has(YearOfAge) {
        "--by takes age or year-of-age, not both"
    } else if args.by.iter().enumerate().any(is_repeated) {
        "--by names a group twice"
    } else {
        return None;
    };
    Some(tr(text).to_owned())
}

fn day(args: &Args, now_ms: u64) -> Option<String> {
    let options = args.as_of?;
    let at = options.as_of_ms;
    if options.revision == 0 && at > now_ms {
        return Some(tr("--as-of is in the future").to_owned());
    }
    let is_published = options.revision == 0 && Month::of_instant(at).start_ms() == at;
    let text = "published figures are those of the first day of a month, as in --as-of 2026-12; agencies with a licence for statistics can add --exact for any other day";
    (!args.exact && !is_published).then(|| tr(text).to_owned())
}

fn months(args: &Args, now_ms: u64) -> Option<String> {
    let is_month = |date: &PartialDate| date::check(date).is_ok() && date.month > 0 && date.day <= 1;
    let mut given = [args.from, args.until, args.ages_on].into_iter().flatten();
    if let Some(date) = given.find(|date| !is_month(date)) {
        return Some(fill("{} is not a month: write it as 2026-01", &[&date]));
    }
    let month = |date: PartialDate| Month::of(&date);
    let first = month(args.from?);
    let last = args.until.map_or(first, month);
    if last < first {
        return Some(tr("--until is before --from").to_owned());
    }
    let present = Month::of_instant(now_ms);
    let is_early = last > present || (last == present && !args.exact);
    let text = "{} is not over: events of a month are published after its end";
    is_early.then(|| fill(text, &[&last.date()]))
}

#[cfg(test)]
mod tests {
    use clap::Parser;
    use dancu_ui::language::{Language, within};
    use dancu_ui::time;

    use super::*;

    #[test]
    fn month_stands_for_its_first_day() {
        assert_eq!(parse_as_of("2026-12"), parse_as_of("2026-12-01"));
        assert_eq!(parse_as_of("2026-12").map(|options| options.as_of_ms), time::since("2026-12-01"));
        assert_eq!(parse_as_of("17").map(|options| (options.revision, options.as_of_ms)), Ok((17, 0)));
        for bad in ["2026-13", "2026-1", "december", "2026-12-32", ""] {
            assert!(parse_as_of(bad).is_err(), "accepted {bad:?}");
        }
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
            ("--by month", "--by month goes with --events"),
            ("--by year-of-age", "published figures have ages"),
            ("--by age,year-of-age --exact", "not both"),
            ("--by gender,sex", "twice"),
            ("--as-of 2026-12-02", "published figures are those"),
            ("--as-of 17", "published figures are those"),
            ("--as-of 2027-01 --exact", "in the future"),
            ("--events --from 2026", "2026 is not a month"),
            ("--events --from 2026-13", "2026-13 is not a month"),
            ("--events --from 2026-01 --until 2026-02-14", "2026-02-14 is not a month"),
            ("--exact --ages-on 2026", "2026 is not a month"),
            ("--events --from 2026-03 --until 2026-01", "--until is before --from"),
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
        ] {
            assert_eq!(mistake(line), "", "{line}");
        }
    }
}
