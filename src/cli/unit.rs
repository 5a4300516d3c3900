//! `dancu unit`: looks up administrative units (provinces, districts and communes) by code, name or address.
//!
//! Viet Nam reorganized its units in July 2025, so there are two sets of codes, called editions: one from before the
//! reorganization, and one from after it. A lookup by code can also list the corresponding units of the other edition.

use std::process::ExitCode;

use dancu_domain::text;
use dancu_domain::units::{self, FormerName};
use dancu_proto::registry::{Unit, UnitEdition};
use dancu_ui::connect::Connect;
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, table};
use dancu_ui::{Failure, json, places};
use serde_json::{Value, json};

use crate::m;

/// Options of the command.
#[derive(clap::Args)]
pub struct Args {
    #[command(flatten)]
    connect: Connect,
    #[arg(help = tr(m::HELP_UNIT_ARGUMENT))]
    unit: String,
    #[arg(long, help = tr(m::HELP_UNIT_EDITION))]
    edition: Option<UnitEdition>,
    #[arg(long, help = tr(m::HELP_UNIT_TO))]
    to: Option<UnitEdition>,
}

/// Finds the unit; 0 if the edition has it, 1 if not.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Args, output: &Output) -> Result<ExitCode, Failure> {
    let edition = args.edition;
    if !args.unit.bytes().all(|byte| byte.is_ascii_digit()) {
        return find_by_name(&args.unit, edition, output);
    }
    let needed = || Failure::Input(localize(m::UNIT_EDITION_REQUIRED));
    let (client, edition) = (args.connect.client()?, edition.ok_or_else(needed)?);
    let (from, units) = match args.to {
        None => (client.unit(args.unit, edition).await?.unit, Vec::new()),
        Some(to) => {
            let answer = client.convert_unit(args.unit, edition, to).await?;
            (answer.from, answer.units)
        }
    };
    let from = from.unwrap_or_default();
    output.result(
        || {
            let to = args.to.map(|_| units.iter().map(unit_json).collect::<Vec<_>>());
            json!({ "unit": unit_json(&from), "to": to })
        },
        // The unit, followed by those of the other edition.
        || rows(std::iter::once(&from).chain(&units)),
    )
}

/// Lists the units whose names contain `name`. If there are none, interprets `name` as an address. Without a cluster, it
/// uses the built-in tables alone.
fn find_by_name(name: &str, edition: Option<UnitEdition>, output: &Output) -> Result<ExitCode, Failure> {
    let wanted = text::folded(name);
    let is_named = |unit: &&units::Unit| {
        edition.is_none_or(|edition| unit.edition == edition)
            && unit.names().any(|name| text::folded(name).contains(&wanted))
    };
    let mut found: Vec<Unit> = places::map().all().filter(is_named).map(Into::into).collect();
    if found.is_empty() {
        let addressed = places::map().addressed(name, edition.unwrap_or_default());
        found = addressed
            .map_or_else(|several| several, |one| vec![one.unit])
            .into_iter()
            .map(Into::into)
            .collect();
    }
    if wanted.is_empty() || found.is_empty() {
        return Err(Failure::Negative(localize(m::UnitNotFound { name })));
    }
    output.result(|| json!({ "units": found.iter().map(unit_json).collect::<Vec<_>>() }), || rows(&found))
}

/// Returns the former names of a unit.
fn former_names(unit: &Unit) -> &'static [FormerName] {
    places::map().find(unit.edition(), &unit.code).map_or(&[], |unit| &unit.former_names)
}

fn rows<'a>(units: impl IntoIterator<Item = &'a Unit>) -> String {
    let row = |unit: &Unit| {
        let province = format!("{} {}", unit.province_code, unit.province_name);
        let former = former_names(unit)
            .iter()
            .map(|former| localize(m::UnitFormerName { name: &former.name, date: &former.until }));
        let names: Vec<String> = std::iter::once(unit.name.clone()).chain(former).collect();
        let edition = json::word(unit.edition()).to_owned();
        vec![edition, unit.code.clone(), names.join(" "), unit.parent_code.clone(), province]
    };
    table(
        &[
            tr(m::COLUMN_EDITION),
            tr(m::COLUMN_CODE),
            tr(m::COLUMN_UNIT),
            tr(m::COLUMN_PARENT_UNIT),
            tr(m::COLUMN_PROVINCE),
        ],
        units.into_iter().map(row).collect(),
    )
}

fn unit_json(unit: &Unit) -> Value {
    let former =
        former_names(unit).iter().map(|former| json!({ "name": former.name, "until": former.until }));
    json::joined(json::whole(unit), json!({ "former_names": former.collect::<Vec<_>>() }))
}
