//! Issues receipts, which are signed records of the result of a verification, and implements VerifyReceipt, which checks a
//! receipt. A verification that returns a receipt has these steps:
//!
//! 1. The node checks that it has a signing key.
//! 2. It reads the person's record, compares the claims, and builds an unsigned receipt.
//! 3. It appends the audit record for the call.
//! 4. It signs the receipt. This comes last, because the receipt contains the position of the audit record.

use dancu_proto::registry::{
    AttestedAnswer, ReceiptVerdict, VerifyReceiptRequest, VerifyReceiptResponse, VerifyRequest,
    VerifyResponse,
};
use tonic::Status;

use crate::raft::ReadMode;
use crate::receipt::{Answered, Checked, Draft, Refused, attested, check};
use crate::service::lookup::Lookup;
use crate::service::status;

/// A response that may still need its receipt.
pub struct Unsigned {
    pub answer: VerifyResponse,
    pub draft: Option<Box<Draft>>,
    /// The cluster version in the state that was read.
    pub level: u32,
}

/// Prepares the receipt for the response to a request.
///
/// # Errors
/// `RECEIPT_UNAVAILABLE` when this node cannot sign now.
pub fn begin(call: &Lookup, request: &VerifyRequest) -> Result<Draft, Status> {
    let absent = Default::default();
    let agency = call.caller().agency(request.context.as_ref().unwrap_or(&absent))?;
    Ok(Draft::of(call.signer()?, request, agency))
}

impl Unsigned {
    /// Returns the response, with a signed receipt if one was requested. `position` is the position of the audit record.
    ///
    /// # Errors
    /// `RECEIPT_UNAVAILABLE` if there is no audit record for the receipt to refer to.
    pub fn with_signed_receipt(self, position: Option<u64>) -> Result<VerifyResponse, Status> {
        let Self { mut answer, draft, level } = self;
        let Some(draft) = draft else { return Ok(answer) };
        let position = position.ok_or_else(status::receipt_unavailable)?;
        let signed = draft.sign(&Answered { response: &answer, position, level });
        answer.receipt = Some(signed.ok_or_else(status::receipt_unavailable)?);
        Ok(answer)
    }
}

/// Checks whether a receipt is genuine.
pub async fn verify(call: &Lookup, request: VerifyReceiptRequest) -> Result<VerifyReceiptResponse, Status> {
    let node = &call.shared.node;
    let mut checked = check(&request.receipt, &call.within(node.receipt_keys()).await?);
    if checked == Err(Refused::UnknownKey) {
        // This node may not know another node's newest key yet.
        call.reading(ReadMode::Linearizable).await?;
        checked = check(&request.receipt, &call.within(node.receipt_keys()).await?);
    }
    let answer = match checked {
        Ok(checked) => valid(&checked),
        Err(refused) => VerifyReceiptResponse {
            verdict: refused.verdict().into(),
            detail: refused.to_string(),
            ..VerifyReceiptResponse::default()
        },
    };
    call.access_record.set_result(answer.verdict().as_str_name());
    Ok(answer)
}

fn valid(checked: &Checked) -> VerifyReceiptResponse {
    let attested: AttestedAnswer = attested(&checked.content);
    VerifyReceiptResponse {
        verdict: ReceiptVerdict::Valid.into(),
        detail: String::new(),
        attested: Some(attested),
        opened: u32::try_from(checked.opened.len()).unwrap_or(u32::MAX),
        missing: checked.missing(),
    }
}
