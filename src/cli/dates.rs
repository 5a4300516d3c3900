//! Parsers for the dates and times in command-line options. They accept the API's format, `1990-05-17`, and formats that clerks
//! use, such as `17/05/1990`. `dancu event` uses the same underlying parser, so it accepts the same formats.

use clap::Arg;
pub use dancu_lists::import::typed_date as date;
use dancu_proto::registry::ReadOptions;
use dancu_ui::{connect, time};

/// Parses a point in time, or the start of a period: see [`time::since`].
pub fn since(text: &str) -> Result<u64, String> {
    time::since(&with_iso_date(text))
}

/// Parses the end of a period: see [`time::until`].
pub fn until(text: &str) -> Result<u64, String> {
    time::until(&with_iso_date(text))
}

/// Makes `--consistency as-of=TIME` accept the same dates. `dancu-ui` defines that option, and cannot depend on the date parser.
pub fn extend_consistency(arg: Arg) -> Arg {
    if arg.get_id() == "consistency" { arg.value_parser(consistency) } else { arg }
}

fn consistency(text: &str) -> Result<ReadOptions, String> {
    match text.strip_prefix("as-of=") {
        Some(time) => connect::read_options(&format!("as-of={}", with_iso_date(time))),
        None => connect::read_options(text),
    }
}

/// Rewrites `31/01/2026` or `31/01/2026 10:00` with the date as `2026-01-31`. Returns any other text unchanged.
fn with_iso_date(text: &str) -> String {
    let clock = text.trim().split_once([' ', 'T']).filter(|(_, clock)| clock.contains(':'));
    match (date(clock.map_or(text, |(day, _)| day)), clock) {
        (Ok(day), None) if day.day != 0 => day.to_string(),
        (Ok(day), Some((_, clock))) if day.day != 0 => format!("{day}T{}", clock.trim()),
        _ => text.to_owned(),
    }
}

#[cfg(test)]
mod tests {
    use std::any::TypeId;

    use clap::Command;
    use dancu_proto::registry::PartialDate;

    use super::*;

    #[test]
    fn dates_may_start_with_the_day_or_the_year() {
        for (local, iso) in [("17/05/1990", "1990-05-17"), ("7/5/1990", "1990-05-07"), ("05/1990", "1990-05")]
        {
            let expected = Ok(iso.parse::<PartialDate>().unwrap());
            assert_eq!([date(local), date(iso)], [expected.clone(), expected]);
        }
        for bad in ["", "31/02/1990", "05/17/1990", "17/05/90", "yesterday"] {
            assert!(date(bad).is_err(), "accepted {bad:?}");
        }
    }

    #[test]
    fn times_may_start_with_the_day_or_the_year() {
        for (local, iso) in [
            ("31/01/2026", "2026-01-31"),
            ("31/01/2026 10:00:07", "2026-01-31 10:00:07"),
            ("31/01/2026T03:00:00Z", "2026-01-31T03:00:00Z"),
        ] {
            let expected = (time::since(iso), time::until(iso));
            assert!(expected.0.is_ok(), "{iso}");
            for text in [local, iso] {
                assert_eq!((since(text), until(text)), expected, "{text}");
                assert_eq!(consistency(&format!("as-of={text}")).map(|options| options.as_of_ms), expected.0);
            }
        }
        for bad in ["2026", "01/2026", "31/02/2026", "31/01/2026 25:00"] {
            assert!(since(bad).is_err() && until(bad).is_err(), "accepted {bad:?}");
        }
        assert_eq!(consistency("as-of=2026").map(|options| options.revision), Ok(2026));
    }

    /// Finds the options by trying the API's form on all that produce a date, a time or read options.
    #[test]
    fn every_date_option_accepts_the_day_first() {
        fn check(command: &Command) -> usize {
            let types = [TypeId::of::<PartialDate>(), TypeId::of::<u64>(), TypeId::of::<ReadOptions>()];
            let mut found = command.get_subcommands().map(check).sum();
            for arg in command.get_arguments() {
                let parser = arg.get_value_parser();
                let accepts = |value: &str| {
                    let alone = Command::new("x").arg(Arg::new("value").value_parser(parser.clone()));
                    alone.try_get_matches_from(["x", value]).is_ok()
                };
                let prefix = if arg.get_id() == "consistency" { "as-of=" } else { "" };
                if types.iter().any(|id| parser.type_id() == *id) && accepts(&format!("{prefix}1990-05-17")) {
                    assert!(accepts(&format!("{prefix}17/05/1990")), "{command} {}", arg.get_id());
                    found += 1;
                }
            }
            found
        }
        assert!(check(&crate::command()) > 25, "the options are found");
    }
}
