//! VerifyReceipt, which checks whether a receipt is genuine and reports what it attests.

use dancu_proto::registry::{AttestedAnswer, ReceiptVerdict, VerifyReceiptRequest, VerifyReceiptResponse};
use tonic::Status;

use crate::service::lookup::Lookup;
use dancu_store::receipt::{Checked, attested, check};

/// Checks whether a receipt is genuine.
pub async fn verify(call: &Lookup, request: VerifyReceiptRequest) -> Result<VerifyReceiptResponse, Status> {
    if request.context.is_some() {
        call.identify_reader(request.context.as_ref())?;
    }
    let keys = call.within(call.shared.node.receipt_keys()).await?;
    let answer = match check(&request.receipt, &keys) {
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
