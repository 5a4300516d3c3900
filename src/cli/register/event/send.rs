//! Sends an event to the registry, either to record it or, with `--check`, only to apply the rules to it.

use std::process::ExitCode;

use dancu_client::ClientError;
use dancu_forms::{Change, Inherited, cannot_check};
use dancu_proto::registry::CheckWriteResponse;
use dancu_ui::answer::meta_json;
use dancu_ui::language::{localize, tr};
use dancu_ui::options::SHARED;
use dancu_ui::output::Output;
use dancu_ui::{Failure, json, words};
use serde_json::json;

use crate::m;
use crate::register::Submit;

/// The options that determine how an event is sent.
#[derive(clap::Args)]
pub struct SendOptions {
    #[command(flatten)]
    submit: Submit,
    #[arg(long, display_order = SHARED, help = tr(m::HELP_EVENT_CHECK))]
    check: bool,
}

impl SendOptions {
    /// Records or checks the change, and prints the result. With `explains`, also prints what a newborn inherited.
    ///
    /// # Errors
    /// See [`Failure`].
    pub async fn run(self, change: &Change, explains: bool, output: &Output) -> Result<ExitCode, Failure> {
        if self.check {
            return check(self.submit, change, output).await;
        }
        let mut inherited = None;
        let recorded = self.submit.run(output, async |client, context| {
            let response = change.send(client, context).await?;
            if explains && !output.is_json() {
                inherited = Inherited::read(client, change, &response).await;
            }
            Ok(response)
        });
        let code = recorded.await?;
        if let Some(inherited) = inherited {
            dancu_ui::errln!("{}", inherited.title());
            inherited.lines().iter().for_each(|(name, value)| dancu_ui::errln!("  {name}: {value}"));
        }
        Ok(code)
    }
}

/// Checks the change. The check has its own request id, so that `--request-id` remains usable for the write.
async fn check(submit: Submit, change: &Change, output: &Output) -> Result<ExitCode, Failure> {
    let client = submit.connect.client()?;
    let mut context = client.context();
    context.confirmed = submit.confirm.into_iter().map(Into::into).collect();
    context.seen_revision = submit.seen;
    let response = client.check_write(context, change.write()).await.map_err(failure)?;
    let as_json = || {
        let unusual: Vec<&str> = response.unusual().map(json::word).collect();
        let meta = response.meta.as_ref().map(meta_json);
        json!({ "recorded": false, "would_change": response.changed, "unusual": unusual, "meta": meta })
    };
    output.result(as_json, || accepted(&response))
}

fn failure(error: ClientError) -> Failure {
    if cannot_check(&error) {
        return Failure::Unavailable(localize(m::EventCheckImpossible {
            cause: localize(error.localizable()),
        }));
    }
    error.into()
}

fn accepted(response: &CheckWriteResponse) -> String {
    let outcome = localize(if response.changed { m::EVENT_CHECK_ACCEPTED } else { m::EVENT_CHECK_UNCHANGED });
    let warnings =
        response.unusual().map(|doubt| localize(m::EventCheckWarning { warning: words::doubt(doubt) }));
    std::iter::once(outcome).chain(warnings).collect::<Vec<_>>().join("\n")
}
