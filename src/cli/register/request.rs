//! `dancu request`: reports suspected errors, and lists, shows and decides change requests. Writes are proposed with the options
//! `--propose` and `--corrects` of their own commands.

use std::process::ExitCode;

use dancu_client::Client;
use dancu_proto::registry::{
    ChangeRequest, ChangeRequestAction as Action, ChangeRequestResponse, ChangeRequestState,
    CheckWriteResponse, DecideChangeRequestRequest, Doubt, PersonField, RequestContext, WriteResponse,
};
use dancu_runtime::machine::now_ms;
use dancu_ui::connect::{Connect, PersonArgs};
use dancu_ui::language::{localize, tr};
use dancu_ui::output::{Output, table, wrapped_table};
use dancu_ui::{Failure, answer, json, requests, time, words};
use serde_json::{Value, json};

use super::{Sender, field};
use crate::m;

/// The most requests that one call returns.
const PAGE: u32 = 200;

/// The subcommands.
#[derive(clap::Subcommand)]
pub enum Command {
    #[command(about = tr(m::HELP_REQUEST_REPORT))]
    Report {
        #[command(flatten)]
        sender: Sender,
        #[command(flatten)]
        whom: PersonArgs,
        #[arg(long, required = true, value_delimiter = ',', value_parser = field, help = tr(m::HELP_REQUEST_FIELDS))]
        fields: Vec<PersonField>,
        #[arg(long, value_name = "TEXT", help = tr(m::HELP_REQUEST_EVIDENCE))]
        evidence: String,
    },
    #[command(about = tr(m::HELP_REQUEST_LIST))]
    List {
        #[command(flatten)]
        connect: Connect,
        #[arg(long, help = tr(m::HELP_REQUEST_SUBMITTED))]
        submitted: bool,
        #[arg(long, value_name = "DATE", value_parser = crate::dates::date, help = tr(m::HELP_REQUEST_SINCE))]
        since: Option<dancu_proto::registry::PartialDate>,
    },
    #[command(about = tr(m::HELP_REQUEST_SHOW))]
    Show {
        #[command(flatten)]
        connect: Connect,
        #[arg(help = tr(m::HELP_REQUEST_ID))]
        id: String,
    },
    #[command(about = tr(m::HELP_REQUEST_ACCEPT))]
    Accept(Step),
    #[command(about = tr(m::HELP_REQUEST_APPROVE))]
    Approve {
        #[command(flatten)]
        step: Step,
        #[arg(long, value_name = "WARNINGS", value_delimiter = ',', help = tr(m::HELP_WRITE_CONFIRM))]
        confirm: Vec<Doubt>,
    },
    #[command(about = tr(m::HELP_REQUEST_REJECT), mut_arg("note", |note| note.required(true)))]
    Reject(Step),
    #[command(about = tr(m::HELP_REQUEST_CLOSE))]
    Close(Step),
    #[command(about = tr(m::HELP_REQUEST_WITHDRAW))]
    Withdraw(Step),
}

/// The options of a step.
#[derive(clap::Args)]
pub struct Step {
    #[command(flatten)]
    sender: Sender,
    #[arg(help = tr(m::HELP_REQUEST_ID))]
    id: String,
    #[arg(long, value_name = "TEXT", help = tr(m::HELP_REQUEST_NOTE))]
    note: Option<String>,
    #[arg(long, value_name = "STEP", default_value_t = 0, hide_default_value = true, help = tr(m::HELP_REQUEST_SEEN))]
    seen: u64,
}

/// Runs the subcommand.
///
/// # Errors
/// See [`Failure`].
pub async fn run(command: Command, output: &Output) -> Result<ExitCode, Failure> {
    let response = match command {
        Command::List { connect, submitted, since } => {
            let day = since.map(|day| format!("{:04}{:02}{:02}", day.year, day.month, day.day));
            return list(&connect.client()?, submitted, day.unwrap_or_default(), output).await;
        }
        Command::Show { connect, id } => return show(&connect.client()?, &id, output).await,
        Command::Report { sender, whom, fields, evidence } => {
            let evidence = requests::one_line(&evidence);
            sender
                .send(async |client, context| {
                    client.report_error(context, whom.key(), &fields, evidence).await
                })
                .await
        }
        Command::Accept(step) => step.take(Action::Accept, &[]).await,
        Command::Approve { step, confirm } => step.take(Action::Approve, &confirm).await,
        Command::Reject(step) => step.take(Action::Reject, &[]).await,
        Command::Close(step) => step.take(Action::Correct, &[]).await,
        Command::Withdraw(step) => step.take(Action::Withdraw, &[]).await,
    };
    print(output, response?)
}

impl Step {
    async fn take(self, action: Action, confirmed: &[Doubt]) -> Result<ChangeRequestResponse, Failure> {
        let step = requests::step(&self.id, action, &self.note.unwrap_or_default());
        let step = DecideChangeRequestRequest { seen_step_ms: self.seen, ..step };
        let confirmed = confirmed.iter().copied().map(i32::from).collect();
        let send = async |client: &Client, context| {
            client.decide_change_request(RequestContext { confirmed, ..context }, step).await
        };
        self.sender.send(send).await
    }
}

/// Prints the outcome of a write or of a step.
pub fn print(output: &Output, response: ChangeRequestResponse) -> Result<ExitCode, Failure> {
    let ChangeRequestResponse { meta, request, written } = response;
    let Some(request) = request else { return answer::written(output, WriteResponse { meta, written }) };
    let as_json =
        || json!({ "request": request_json(&request), "written": written.as_ref().map(json::whole) });
    answer::print(output, meta, "", as_json, || {
        let state = localize(m::RequestInState { id: &request.id, state: words::in_words(request.state()) });
        let next = match &written {
            Some(written) => answer::written_text(written),
            None if request.closed_at_ms != 0 => return state,
            None if request.state() != ChangeRequestState::AwaitingApproval => {
                localize(m::RequestDueOn { date: time::local_date(request.due_ms) })
            }
            None => localize(m::RequestStillOpen { date: time::local_date(request.due_ms) }),
        };
        format!("{state}\n{next}")
    })
}

fn request_json(request: &ChangeRequest) -> Value {
    // A write has a field for each of its kinds, which `whole` would all fill in.
    let rest = json::whole(&ChangeRequest { write: None, ..request.clone() });
    json::joined(rest, json!({ "write": request.write, "overdue": requests::is_overdue(request, now_ms()) }))
}

async fn list(
    client: &Client,
    submitted: bool,
    mut after: String,
    output: &Output,
) -> Result<ExitCode, Failure> {
    let mut all = Vec::new();
    let meta = loop {
        let page = client.list_change_requests(submitted, after, PAGE).await?;
        all.extend(page.requests);
        if page.next_after.is_empty() {
            break page.meta;
        }
        after = page.next_after;
    };
    let row = |request: &ChangeRequest| {
        let due = match time::local_date(request.due_ms) {
            _ if request.closed_at_ms != 0 => String::new(),
            date if requests::is_overdue(request, now_ms()) => localize(m::RequestDueOverdue { date }),
            date => date,
        };
        let uid =
            Some(request.person_uid).filter(|uid| *uid != 0).map(|uid| uid.to_string()).unwrap_or_default();
        let from = request.steps.first().map(|step| step.agency_id.clone()).unwrap_or_default();
        vec![request.id.clone(), words::in_words(request.state()), due, uid, requests::subject(request), from]
    };
    let header = [
        m::COLUMN_REQUEST,
        m::COLUMN_STATE,
        m::COLUMN_DUE,
        m::COLUMN_UID,
        m::COLUMN_SUBJECT,
        m::COLUMN_SUBMITTER,
    ];
    let text = || {
        if all.is_empty() {
            localize(m::REQUEST_NONE)
        } else {
            table(&header.map(tr), all.iter().map(row).collect())
        }
    };
    answer::print(
        output,
        meta,
        "",
        || json!({ "requests": all.iter().map(request_json).collect::<Vec<_>>() }),
        text,
    )
}

async fn show(client: &Client, id: &str, output: &Output) -> Result<ExitCode, Failure> {
    let response = client.change_request(requests::typed_id(id)).await?;
    let request = response.request.unwrap_or_default();
    let preview = match request.write.clone() {
        Some(write) => Some(client.preview_write(requests::preview_context(client, &request), write).await),
        None => None,
    };
    let unusual: Vec<Doubt> = preview.iter().flatten().flat_map(CheckWriteResponse::unusual).collect();
    let as_json = || {
        let changes = preview.as_ref().and_then(|it| it.as_ref().ok()).map(|it| &it.changes);
        let problem = preview.as_ref().and_then(|it| it.as_ref().err()).map(ToString::to_string);
        let unusual: Vec<_> = unusual.iter().copied().map(json::word).collect();
        json!({ "request": request_json(&request), "changes": changes, "preview_error": problem, "unusual": unusual })
    };
    answer::print(output, response.meta, "", as_json, || {
        let mut facts = requests::facts(&request, now_ms());
        facts.extend((request.person_uid != 0).then(|| (tr(m::COLUMN_UID), request.person_uid.to_string())));
        let width = facts.iter().map(|(label, _)| label.chars().count()).max().unwrap_or(0);
        let mut parts = vec![
            facts
                .iter()
                .map(|(label, value)| format!("{label:width$}  {value}"))
                .collect::<Vec<_>>()
                .join("\n"),
        ];
        let steps = request.steps.iter().map(|step| requests::step_row(step).into()).collect();
        parts.push(wrapped_table(&requests::STEP_COLUMNS.map(tr), steps));
        parts.extend(preview.as_ref().map(|preview| match preview {
            Ok(preview) if !preview.changes.is_empty() => requests::preview_text(&preview.changes),
            Ok(_) => json!(request.write).to_string(),
            Err(error) => format!(
                "{}\n{}",
                json!(request.write),
                localize(m::RequestWriteFails { cause: localize(error.localizable()) })
            ),
        }));
        parts.extend(unusual.iter().copied().map(answer::notice));
        let step = request.steps.last().map_or(0, |step| step.time_ms).to_string();
        parts.extend(
            preview
                .as_ref()
                .is_some_and(Result::is_ok)
                .then(|| localize(m::RequestApproveHint { id: &request.id, step })),
        );
        parts.join("\n\n")
    })
}
