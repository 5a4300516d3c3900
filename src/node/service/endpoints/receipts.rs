//! Serves the methods that can return a *receipt*, a signed record of the response (see [`dancu_store::receipt`]). If the request
//! asks for one, the node takes these steps:
//!
//! 1. It checks that it can sign a receipt for this method, so that a request that must fail costs no guess.
//! 2. It runs the method, and builds the receipt from the request and the response.
//! 3. It appends the audit record for the call.
//! 4. It signs the receipt. This comes last, because the receipt contains the position of the audit record.
//!
//! A method may rewrite its request, for example to replace a card's QR code with the claims in it. The receipt then discloses
//! the claims that were compared, but has the hash of the request as it was sent.

use dancu_domain::level;
use dancu_messages::api;
use dancu_proto::error::reject;
use dancu_proto::registry::{ErrorReason, RequestContext};
use tonic::Status;

use crate::service::lookup::Lookup;
use crate::service::status;
use dancu_store::receipt::{Attestable, Issuer, NotIssued, Unsigned, version_for};

/// A response that may still need its receipt.
pub struct Pending<Q: Attestable> {
    response: Q::Response,
    /// Boxed, because few requests ask for a receipt.
    receipt: Option<Box<Unsigned>>,
}

/// Identifies the caller, runs a method, and prepares a receipt if the request asks for one.
///
/// # Errors
/// The errors of the method, `RECEIPT_UNAVAILABLE`, or `TOO_LARGE` if the receipt could not be verified because of its size.
pub fn serve<Q: Attestable>(
    call: &Lookup,
    mut request: Q,
    method: impl AsyncFnOnce(&Lookup, &mut Q) -> Result<Q::Response, Status>,
) -> impl Future<Output = Result<Pending<Q>, Status>> {
    let wants_receipt = request.take_receipt_flag();
    // The future of an `async fn` would hold the request twice.
    async move {
        call.identify_reader(request.context())?;
        let issuer = if wants_receipt { Some(Box::new(begin(call, &request)?)) } else { None };
        let response = method(call, &mut request).await?;
        let Some(issuer) = issuer else { return Ok(Pending { response, receipt: None }) };
        let unsigned =
            issuer.attest(request.statement(&response), cluster_version(call)?).map_err(rejection)?;
        Ok(Pending { response, receipt: Some(Box::new(unsigned)) })
    }
}

fn begin<Q: Attestable>(call: &Lookup, request: &Q) -> Result<Issuer, Status> {
    let signer = call.signer()?;
    version_for(Q::METHOD, cluster_version(call)?).map_err(rejection)?;
    let absent = RequestContext::default();
    let agency = call.caller().agency(request.context().unwrap_or(&absent))?;
    Ok(Issuer::new(signer, request, agency))
}

/// The cluster version as far as this node knows it. The version never decreases, so a stale value is safe.
fn cluster_version(call: &Lookup) -> Result<u32, Status> {
    Ok(call.shared.node.replica()?.state.level())
}

fn rejection(cause: NotIssued) -> Status {
    match cause {
        NotIssued::ClusterVersion { current } => {
            let detail = api::ReceiptNeedsClusterVersion { needed: level::VERSION_4, current };
            reject(ErrorReason::ReceiptUnavailable, "receipt", detail).into()
        }
        NotIssued::TooLarge { max_bytes } => {
            reject(ErrorReason::TooLarge, "receipt", api::ReceiptTooLarge { max_bytes }).into()
        }
        NotIssued::NoRandomness => status::receipt_unavailable(),
    }
}

impl<Q: Attestable> Pending<Q> {
    /// Returns the response, with a signed receipt if one was requested. `position` is the position of the audit record.
    ///
    /// # Errors
    /// `RECEIPT_UNAVAILABLE` if there is no audit record for the receipt to refer to.
    pub fn finish(self, position: Option<u64>) -> Result<Q::Response, Status> {
        let Self { mut response, receipt } = self;
        if let Some(unsigned) = receipt {
            Q::attach(&mut response, unsigned.sign(position.ok_or_else(status::receipt_unavailable)?));
        }
        Ok(response)
    }
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    #[test]
    fn rejection_names_both_cluster_versions() {
        let status = rejection(version_for("ReadHousehold", 3).unwrap_err());
        assert_eq!(status.code(), Code::Unavailable);
        let message = status.message();
        assert!(message.contains("cluster version 4") && message.contains("at version 3"), "{message}");
    }
}
