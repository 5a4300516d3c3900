//! `dancu audit history`, `find` and `disclose`: commands that query the audit trail.
//!
//! `history` and `find` ask a central (voting) node for recorded accesses, and list them newest first. With `disclose`, an
//! agency can answer a person's question "Who has accessed my data?".

use std::process::ExitCode;

use super::{filter, line};
use bytes::Bytes;
use dancu_client::{Client, ClientError};
use dancu_proto::registry::{AccessRecord, DisclosedAccess, LogCoverage, QueryAccessesRequest};
use dancu_ui::audit::words::{AccessInWords, Names, subscription};
use dancu_ui::audit::writes::{log_name, unrecorded};
use dancu_ui::audit::{deleted, gaps, lost};
use dancu_ui::connect::{Connect, PersonArgs};
use dancu_ui::json::{joined, whole};
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, table, table_that_fits};
use dancu_ui::{Failure, time};
use serde_json::{Value, json};

use crate::register::Ask;
use crate::{dates, m};

/// Selects the person.
#[derive(clap::Args)]
pub struct History {
    #[command(flatten)]
    ask: Ask,
    /// Maximum number of accesses to list
    #[arg(long, default_value_t = 100)]
    limit: usize,
}

/// Selects accesses.
#[derive(clap::Args)]
pub struct Find {
    #[command(flatten)]
    connect: Connect,
    /// Accesses by this agency (--agency and --officer identify the caller of this command)
    #[arg(long, default_value = "")]
    by_agency: String,
    /// Accesses by the officer with this staff ID
    #[arg(long, default_value = "")]
    by_officer: String,
    /// Accesses by this method, for example Verify or Verification/Verify
    #[arg(long, default_value = "")]
    method: String,
    /// Accesses with this request id
    #[arg(long, default_value = "")]
    request_id: String,
    /// Accesses from this time on, for example 31/01/2026, 2026-01-31 or 2026-01-31T10:00
    #[arg(long, value_parser = dates::since)]
    from: Option<u64>,
    /// Accesses before this time; with a date alone, that whole day is included
    #[arg(long, value_parser = dates::until)]
    until: Option<u64>,
    /// Accesses that came through the present or former node with this name or id; with --writes, every change that did
    #[arg(long, value_name = "NODE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    via: Option<String>,
    /// Only denied accesses
    #[arg(long)]
    refused: bool,
    /// Only applied writes
    #[arg(long, conflicts_with = "refused")]
    writes: bool,
    /// Only accesses that saw through a person's protection
    #[arg(long)]
    through_protection: bool,
    /// Maximum number of accesses to list
    #[arg(long, default_value_t = 100)]
    limit: usize,
}

/// Maximum number of accesses per request.
const PAGE_SIZE: usize = 500;
/// The position of the case number in a table of accesses, after the officer.
const CASE_COLUMN: usize = 5;

/// The results of a search.
struct SearchResults<T> {
    accesses: Vec<T>,
    coverage: Vec<LogCoverage>,
    /// Whether more accesses match than the limit allows.
    more: bool,
}

impl<T> SearchResults<T> {
    /// Fetches pages until there are `limit` accesses or no more pages. `page` takes the page size and the page token.
    async fn read(
        limit: usize,
        mut page: impl AsyncFnMut(u32, Bytes) -> Result<(Vec<T>, Bytes, Vec<LogCoverage>), ClientError>,
    ) -> Result<Self, Failure> {
        let (mut accesses, mut next, mut coverage) = (Vec::new(), Bytes::new(), Vec::new());
        while accesses.len() < limit {
            let size = u32::try_from((limit - accesses.len()).min(PAGE_SIZE)).expect("a page is small");
            let (more, covered);
            (more, next, covered) = page(size, next).await?;
            lost::next_page(&mut coverage, covered);
            accesses.extend(more);
            if next.is_empty() {
                break;
            }
        }
        Ok(Self { accesses, coverage, more: !next.is_empty() })
    }

    fn print(
        &self,
        output: &Output,
        (json, members): (fn(&T) -> Value, Value),
        text: impl FnOnce(&[T]) -> String,
    ) -> Result<ExitCode, Failure> {
        let Self { accesses, coverage, more } = self;
        let code = output.result(
            || {
                let found = json!({
                    "accesses": accesses.iter().map(json).collect::<Vec<_>>(),
                    "more": more,
                    "coverage": coverage.iter().map(whole).collect::<Vec<_>>(),
                });
                joined(found, members)
            },
            || text(accesses),
        )?;
        // Also with `--json`, where an incomplete list is easily taken for a complete one.
        for omission in omissions_text(coverage, *more).lines() {
            dancu_ui::errln!("{omission}");
        }
        Ok(code)
    }
}

impl SearchResults<AccessRecord> {
    async fn show(&self, output: &Output, client: &Client) -> Result<ExitCode, Failure> {
        let names = if output.is_json() { Names::default() } else { Names::known_to(client).await };
        self.print(output, (line::access, json!({})), |accesses| table_of(accesses, &names))
    }
}

/// Lists the accesses to one person.
///
/// # Errors
/// See [`Failure`].
pub async fn of_person(args: History, output: &Output) -> Result<ExitCode, Failure> {
    let (client, key, options) = args.ask.parts()?;
    let page = async |size, next| {
        let answer = client.access_history(key.clone(), size, next, options).await?;
        Ok((answer.accesses, answer.next_page, answer.coverage))
    };
    SearchResults::read(args.limit, page).await?.show(output, &client).await
}

/// Lists the accesses that match the options.
///
/// # Errors
/// See [`Failure`].
pub async fn find(args: Find, output: &Output) -> Result<ExitCode, Failure> {
    let method = filter::method(&args.method)?;
    let client = args.connect.client()?;
    let mut asked = QueryAccessesRequest {
        agency_id: args.by_agency,
        officer_id: args.by_officer,
        method,
        request_id: args.request_id,
        from_ms: args.from.unwrap_or(0),
        until_ms: args.until.unwrap_or(0),
        refused: args.refused,
        writes: args.writes,
        via: args.via.unwrap_or_default(),
        through_protection: args.through_protection,
        ..QueryAccessesRequest::default()
    };
    let mut found = search(&client, &asked, args.limit).await?;
    let mut names = None;
    // The ID is first searched as typed, because the denied calls of an unknown agency are recorded too.
    if found.accesses.is_empty() && !asked.agency_id.is_empty() {
        names = client.read_policies().await.ok().map(|known| Names::of(&known));
        if let Some(agency) =
            names.as_ref().and_then(|names| filter::respelled_agency(&asked.agency_id, names))
        {
            agency.clone_into(&mut asked.agency_id);
            found = search(&client, &asked, args.limit).await?;
            dancu_ui::errln!("{}", localize(m::AuditAgencyRespelled { agency }));
        }
    }
    let code = found.show(output, &client).await?;
    if found.accesses.is_empty() {
        for doubt in filter::doubts(&asked, names.as_ref()) {
            dancu_ui::errln!("{doubt}");
        }
    }
    Ok(code)
}

async fn search(
    client: &Client,
    asked: &QueryAccessesRequest,
    limit: usize,
) -> Result<SearchResults<AccessRecord>, Failure> {
    let (mut unattributed, mut ignores_via, mut nodes) = (0, false, Vec::new());
    let page = async |limit, page| {
        let answer = client.query_accesses(QueryAccessesRequest { limit, page, ..asked.clone() }).await?;
        unattributed += answer.unattributed;
        ignores_via |= !asked.via.is_empty() && answer.via_node_ids.is_empty();
        nodes = answer.via_node_ids;
        Ok((answer.accesses, answer.next_page, answer.coverage))
    };
    let found = SearchResults::read(limit, page).await?;
    // An earlier release ignores these filters, and does not report a write log.
    let is_filtered = found.accesses.is_empty() || found.coverage.iter().any(|of| of.writes.is_some());
    if (asked.writes || asked.through_protection) && !is_filtered {
        return Err(Failure::Input(localize(m::AUDIT_FILTER_UNKNOWN)));
    }
    if ignores_via {
        return Err(Failure::Input(localize(m::AUDIT_VIA_UNKNOWN)));
    }
    if nodes.len() > 1 {
        dancu_ui::errln!("{}", localize(m::AuditViaSeveral { ids: format!("{nodes:?}") }));
    }
    if unattributed > 0 {
        dancu_ui::errln!("{}", localize(m::AuditUnattributed { count: unattributed }));
    }
    Ok(found)
}

/// Formats accesses as an aligned table. It has a column for the case number if any access states one.
pub fn table_of(accesses: &[AccessRecord], names: &Names) -> String {
    let has_cases = accesses.iter().filter_map(|it| it.context.as_ref()).any(|it| !it.case_id.is_empty());
    let row = |access: &AccessRecord| {
        let context = access.context.clone().unwrap_or_default();
        let (words, officer) = (AccessInWords::of(access, names), dancu_ui::officer::label(&context));
        let mut row = vec![
            words.time,
            format!("{}/{}", log_name(access.node_id), access.position),
            words.who,
            [words.basis, context.procedure_code].join(" ").trim().to_owned(),
            officer,
            access.method.clone(),
            words.purpose,
            [Some(words.what), words.withheld].into_iter().flatten().collect::<Vec<_>>().join("; "),
        ];
        if has_cases {
            row.insert(CASE_COLUMN, context.case_id);
        }
        row
    };
    let mut header = vec![
        (tr(time::TIME), 0),
        (tr(m::COLUMN_AUDIT_RECORD), 3),
        (tr(m::COLUMN_CALLER), 0),
        (tr(m::COLUMN_BASIS), 2),
        (tr(m::COLUMN_OFFICER), 1),
        (tr(m::COLUMN_METHOD), 4),
        (tr(m::COLUMN_PURPOSE), 0),
        (tr(m::COLUMN_SUBJECT), 0),
    ];
    if has_cases {
        header.insert(CASE_COLUMN, (tr(m::COLUMN_CASE), 1));
    }
    table_that_fits(&header, accesses.iter().map(row).collect())
}

/// Describes what the result omits: further matches, audit records that were not searched, and writes that have no record.
pub fn omissions_text(coverage: &[LogCoverage], more: bool) -> String {
    let more = more.then(|| localize(m::AUDIT_MORE));
    let notes = deleted(coverage).into_iter().chain(unrecorded(coverage));
    more.into_iter().chain(gaps(coverage)).chain(notes).collect::<Vec<_>>().join("\n")
}

/// Selects the person.
#[derive(clap::Args)]
pub struct Disclose {
    #[command(flatten)]
    connect: Connect,
    #[command(flatten)]
    whom: PersonArgs,
    /// Maximum number of accesses to list
    #[arg(long, default_value_t = 100)]
    limit: usize,
}

/// Lists the accesses that may be disclosed to the person.
///
/// # Errors
/// See [`Failure`].
pub async fn run(args: Disclose, output: &Output) -> Result<ExitCode, Failure> {
    let (client, mut subscriptions) = (args.connect.client()?, Vec::new());
    let page = async |size, next| {
        let answer = client.disclose_accesses(args.whom.key(), size, next).await?;
        subscriptions.extend(answer.subscriptions);
        Ok((answer.accesses, answer.next_page, answer.coverage))
    };
    let found = SearchResults::read(args.limit, page).await?;
    let members = json!({ "subscriptions": subscriptions.iter().map(whole).collect::<Vec<_>>() });
    found.print(output, (disclosed_json, members), |accesses| {
        subscriptions.iter().map(|it| subscription(it) + "\n").chain([text(accesses)]).collect()
    })
}

fn disclosed_json(of: &DisclosedAccess) -> serde_json::Value {
    json!({
        "agency_name": of.agency_name,
        "procedure_purpose": of.procedure_purpose,
        "access": of.access.as_ref().map(line::access),
    })
}

fn text(accesses: &[DisclosedAccess]) -> String {
    let names = Names::disclosed(accesses);
    let row = |of: &DisclosedAccess| {
        let access = AccessInWords::of(&of.access.clone().unwrap_or_default(), &names);
        vec![access.time, access.who, access.purpose, access.basis, access.procedure, access.what]
    };
    let header = [
        tr(time::TIME),
        tr(m::COLUMN_CALLER),
        tr(m::COLUMN_PURPOSE),
        tr(m::COLUMN_BASIS),
        tr(m::COLUMN_PROCEDURE),
        tr(m::COLUMN_SUBJECT),
    ];
    table(&header, accesses.iter().map(row).collect())
}

#[cfg(test)]
mod tests {
    use dancu_proto::registry::{Agency, LegalBasis, ReadPoliciesResponse, RequestContext};

    use super::*;

    #[test]
    fn table_shows_case_numbers_if_there_are_any() {
        let access = |case: &str| AccessRecord {
            context: Some(RequestContext { case_id: case.into(), ..RequestContext::default() }),
            ..AccessRecord::default()
        };
        let shown = table_of(&[access("HS-17"), access("")], &Names::default());
        let lines: Vec<&str> = shown.lines().collect();
        assert!(lines[0].contains(" case ") && lines[1].contains("HS-17"), "{shown}");
        assert!(!table_of(&[access("")], &Names::default()).contains(" case "));
    }

    #[test]
    fn access_names_the_agency_and_its_basis() {
        let context = RequestContext {
            agency_id: "BANK01".into(),
            purpose: "credit".into(),
            legal_basis: LegalBasis::Consent.into(),
            consent_id: "c-1".into(),
            ..RequestContext::default()
        };
        let access =
            AccessRecord { time_ms: 1_769_792_407_000, context: Some(context), ..AccessRecord::default() };
        let by = |caller: &str| AccessRecord { caller: caller.into(), ..access.clone() };
        let bank =
            Agency { agency_id: "BANK01".into(), name: "Ngân hàng Một".into(), ..Agency::default() };
        let known = ReadPoliciesResponse { agencies: vec![bank], ..ReadPoliciesResponse::default() };
        let shown = table_of(
            &[by("agency BANK01"), by(""), by("operator lan (auditor)"), by("agency G12")],
            &Names::of(&known),
        );
        let rows: Vec<&str> = shown.lines().skip(1).collect();
        for (row, who) in rows.iter().zip([
            "Ngân hàng Một (BANK01)",
            "Ngân hàng Một (BANK01)",
            "operator lan",
            "agency G12",
        ]) {
            assert!(
                row.contains("2026-01-31 00:00:07") && row.contains("consent c-1") && row.contains(who),
                "{shown}"
            );
        }
    }
}
