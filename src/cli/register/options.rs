//! Options that the commands for verifications and reads share: `--require` and `--receipt`.

use std::path::PathBuf;
use std::process::ExitCode;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use dancu_proto::registry::claim::Value;
use dancu_proto::registry::{Attribute, Claim, MatchStrength, Receipt, VerificationOutcome};
use dancu_ui::Failure;
use dancu_ui::json::{named, word};
use dancu_ui::language::{localize, tr};
use dancu_ui::outcome::Conclusion;
use dancu_ui::output::yes_or_no;

use crate::{m, receipt};

/// How closely the text of a claim must match the record.
#[derive(clap::Args, Clone, Copy)]
pub struct Require {
    #[arg(long, value_name = "STRENGTH", value_parser = strength(), help = tr(m::HELP_VERIFY_REQUIRE))]
    require: Option<MatchStrength>,
}

impl Require {
    /// Builds a claim with the required strength. By default, the claim accepts whatever the agency's policies accept.
    pub fn claim(self, attribute: Attribute, value: Value) -> Claim {
        Claim {
            attribute: attribute.into(),
            value: Some(value),
            required_strength: self.require.map_or(0, Into::into),
            weakest_permitted: self.require.is_none(),
            on: None,
        }
    }
}

/// Returns the parser for `--require`, which accepts only the match strengths that can be required.
fn strength() -> impl TypedValueParser<Value = MatchStrength> {
    use MatchStrength::{Canonical, Exact, Folded, Variant};
    PossibleValuesParser::new([Exact, Canonical, Variant, Folded].map(word))
        .map(|text| named(&text).unwrap_or_default())
}

/// Which verifications exit with 0.
#[derive(clap::Args, Clone, Copy)]
pub struct Strict {
    #[arg(long, help = tr(m::HELP_VERIFY_STRICT))]
    pub strict: bool,
}

impl Strict {
    /// The exit code of a verification that would otherwise have `code`.
    pub fn code(self, code: ExitCode, conclusion: &Conclusion) -> ExitCode {
        if self.strict { yes_or_no(conclusion.outcome == VerificationOutcome::Confirmed) } else { code }
    }
}

/// The file for a signed receipt of the response.
#[derive(clap::Args)]
pub struct ReceiptFile {
    #[arg(long, value_name = "FILE", help = tr(m::HELP_VERIFY_RECEIPT))]
    receipt: Option<PathBuf>,
}

impl ReceiptFile {
    /// Whether the request must ask for a receipt.
    pub fn is_wanted(&self) -> bool {
        self.receipt.is_some()
    }

    /// Writes the receipt of a response to the file, if the user specified one.
    ///
    /// # Errors
    /// If the file cannot be written, or the response has no receipt because the node runs an earlier release.
    pub fn save(&self, received: Option<&Receipt>) -> Result<(), Failure> {
        let Some(path) = &self.receipt else { return Ok(()) };
        receipt::write(path, received.ok_or_else(|| Failure::Input(localize(m::VERIFY_NO_RECEIPT)))?)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn response_without_the_requested_receipt_is_an_error() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("receipt.jws");
        let wanted = ReceiptFile { receipt: Some(path.clone()) };
        assert!(wanted.save(None).is_err() && !path.exists());
        assert!(ReceiptFile { receipt: None }.save(None).is_ok());
        assert!(wanted.save(Some(&Receipt::default())).is_ok() && path.exists());
    }
}
