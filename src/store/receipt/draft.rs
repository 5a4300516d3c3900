//! Issues a receipt for a `Verify` request in one step, for programs that use this module as a library. The service uses `issue`
//! directly.

use dancu_proto::registry::{Receipt, VerifyRequest, VerifyResponse};

use super::{Attestable as _, Issuer, Signer};

/// A receipt that has been prepared before its response exists.
pub struct Draft {
    issuer: Issuer,
    asked: VerifyRequest,
}

/// The parts of a response that a receipt needs.
pub struct Answered<'a> {
    /// The response.
    pub response: &'a VerifyResponse,
    /// The position of the audit record in the node's log.
    pub position: u64,
    /// The [cluster version](dancu_domain::level) at the read, which determines the version of the receipt.
    pub level: u32,
}

impl Draft {
    /// Prepares a receipt for a request by `agency`. The receipt's time is that of `signer`.
    pub fn of(signer: Signer, asked: &VerifyRequest, agency: &str) -> Self {
        let asked = VerifyRequest { receipt: false, ..asked.clone() };
        Self { issuer: Issuer::new(signer, &asked, agency), asked }
    }

    /// Signs the receipt for a response. Returns `None` if the system has no randomness, or if the receipt would be too large to
    /// verify.
    pub fn sign(self, answered: &Answered<'_>) -> Option<Receipt> {
        let unsigned = self.issuer.attest(self.asked.statement(answered.response), answered.level).ok()?;
        Some(unsigned.sign(answered.position))
    }
}
